"""Changes of members: the sequences themselves, and what holds wherever a run is cut off."""
import itertools
import random
import unittest
from dataclasses import replace

from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import voters_of
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal
from ansible_collections.picket.cluster.plugins.plugin_utils.rounds import State, after, all_rounds


def voters(*sids):
    return dict.fromkeys(sids, True)


def state_of(now, wanted, leader, lost=()):
    living = frozenset(now) - set(lost)
    return State({sid: now for sid in living}, leader, wanted, living | set(wanted), living)


def steps(state, may_pause=False):
    return [(each.what, each.sids) for each in all_rounds(state, may_pause)]


class Rounds(unittest.TestCase):
    def test_a_server_comes(self):
        self.assertEqual(steps(state_of(voters(1, 2, 3), voters(1, 2, 3, 4), 2)), [
            ('add server 4 as non-voting', [1, 3, 2]),
            ('start server 4', [4]),
            ('promote server 4 to voter', [4, 1, 3, 2]),
        ])

    def test_server_0_takes_its_turn_like_any_other(self):
        self.assertEqual(steps(state_of(voters(1, 2, 3), voters(0, 1, 2, 3), 2))[-1],
                         ('promote server 0 to voter', [0, 1, 3, 2]))

    def test_the_leader_goes(self):
        self.assertEqual(steps(state_of(voters(1, 2, 3, 4), voters(1, 3, 4), 2)), [
            ('transfer leadership away from server 2', [2]),
            ('demote server 2 to observer', [3, 4, 2, 1]),
            ('retire server 2', [2]),
            ('set the members to 1, 3 and 4', [3, 4, 1]),
        ])

    def test_a_newcomer_brings_no_data(self):
        state = state_of(voters(1, 2, 3), voters(1, 2, 3, 4), 2)
        first = steps(replace(state, configured=state.present))[0]
        self.assertEqual(first, ('move the old data of server 4 aside', [4]))

    def test_no_ensemble_shrinks_to_one_voter(self):
        with self.assertRaisesRegex(Refusal, 'restore a backup'):
            steps(state_of(voters(1, 2, 3), voters(1), 1), may_pause=True)

    def test_a_pause_has_to_be_accepted(self):
        for state, remedy in (
            (state_of(voters(1, 2, 3), voters(1, 2, 4), 1, lost=[3]), 'id of the lost server 3'),
            (state_of(voters(1, 2, 3), voters(1, 2), 1), 'at least three voters'),
        ):
            with self.assertRaisesRegex(Refusal, remedy):
                steps(state)
            self.assertTrue(steps(state, may_pause=True))

    def test_runs_that_are_cut_off_anywhere_end_without_two_majorities(self):
        for seed in range(300):
            with self.subTest(seed=seed):
                self.run_with_cuts(random.Random(seed))

    def run_with_cuts(self, dice):
        def some_members():
            sids = dice.sample(range(1, 8), dice.randint(3, 6))
            return {sid: at < 3 or dice.random() < 0.7 for at, sid in enumerate(sids)}

        now = some_members()
        state = state_of(now, some_members(), min(voters_of(now)))
        state = replace(state, present=frozenset(range(1, 8)))
        for run in range(400):
            rounds = all_rounds(state, False)
            if not rounds:
                break
            done = rounds[0].sids[:dice.randint(1, 4)]
            state = after(state, replace(rounds[0], sids=done))
            lists = [voters_of(each) for each in state.lists.values()]
            for one, other in itertools.combinations(lists, 2):
                self.assertLessEqual(len(one ^ other), 1)
            if run < 20 and dice.random() < 0.3:
                state = replace(state, leader=dice.choice(sorted(set.intersection(*lists))))
            if run < 20 and dice.random() < 0.1:
                state = replace(state, wanted=some_members())
        self.assertEqual(state.lists, dict.fromkeys(state.wanted, state.wanted))
