/**
 * Voter lists that change between starts, as `zoo.cfg` files do. However outdated a returning
 * board's file is, all committed transactions form one history.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import type { Input } from '../../../../node/core/zab/inputs.ts';
import { zabConfig } from '../../../helpers/zab/zab-config.ts';
import { ZabLab } from '../../../helpers/zab/zab-lab.ts';
import type { LabNode } from '../../../helpers/zab/zab-lab-node.ts';

const { PICKET_MEMBERS_SEEDS, PICKET_MEMBERS_FIRST } = process.env;
const SEEDS = Number(PICKET_MEMBERS_SEEDS ?? 8);
const FIRST = Number(PICKET_MEMBERS_FIRST ?? 1);
const BOARDS = 5;

class Ensemble extends ZabLab {
  /** Every list that has been in force, the current one last. */
  readonly lists: (readonly number[])[];
  readonly log: string[] = [];
  readonly prng: Prng;
  /** The sid of a server that runs ZooKeeper; -1 for none. */
  readonly legacy: number;
  private readonly seed: number;
  private writes = 0;

  constructor(seed: number, voters: readonly number[], legacy = -1) {
    const prng = new Prng(seed);
    super({ participants: BOARDS, prng });
    this.prng = prng;
    this.seed = seed;
    this.legacy = legacy;
    this.lists = [voters];
    this.onOutput = (sid, output) => {
      if (output.type === 'log') this.log.push(`${sid} ${output.text}`);
      if (output.type === 'halt') this.fail(`${sid} halts: ${output.text}`);
    };
    for (const node of this.nodes.values()) node.remembered = [];
    this.restartAll();
    this.runUntilCommitted();
  }

  get list(): readonly number[] {
    return this.lists.at(-1) ?? [];
  }

  /** ZooKeeper does not see the voter lists in FOLLOWERINFO. */
  override input(node: LabNode, input: Input): void {
    if (node.sid !== this.legacy || input.type !== 'message') return super.input(node, input);
    if (input.message.type !== 'learnerInfo') return super.input(node, input);
    const { voters: _voters, rememberedVoters: _remembered, ...message } = input.message;
    super.input(node, { ...input, message });
  }

  /** Restarts with a zoo.cfg that has these voters and omits all sids above `highestListedSid`. */
  restart(sid: number, voters: readonly number[], highestListedSid = BOARDS): void {
    this.crash(sid);
    const config = zabConfig({ sid, voters, participants: highestListedSid });
    this.start(sid, { ...config, isStandalone: sid === this.legacy });
  }

  restartAll(): void {
    for (const sid of this.nodes.keys()) this.restart(sid, this.list);
  }

  /** Proposes a write, and leaves it at a random step. */
  propose(): void {
    this.writes += 1;
    for (const sid of this.leaders) this.write(sid, `w${this.writes}@${sid}`);
    for (let events = this.prng.below(20); events > 0; events -= 1) this.next();
  }

  /** Runs until a write is committed and every board in `expectedSids` has it. */
  runUntilCommitted(expectedSids: readonly number[] = [...this.nodes.keys()]): void {
    const lastLength = (): number =>
      Math.max(...[...this.nodes.values()].map(({ tree }) => tree.length));
    const before = this.acknowledged.length;
    const isCommitted = (): boolean => {
      if (this.acknowledged.length === before) this.propose();
      if (this.acknowledged.length === before) return false;
      return expectedSids.every((sid) => this.node(sid).tree.length === lastLength());
    };
    const hasCommitted = this.waitUntil(isCommitted);
    for (const violation of this.violations) this.fail(violation);
    if (!hasCommitted) this.fail('no write was committed');
  }

  /** Changes to this list with a rolling restart, as an operator or a playbook would. */
  change(voters: readonly number[], offline: readonly number[] = []): void {
    const onlineSids = [...this.nodes.keys()].filter((sid) => !offline.includes(sid));
    const before = this.list;
    this.replaceLeader(voters, onlineSids);
    const isNew = (sid: number): boolean => voters.includes(sid) && !before.includes(sid);
    const leader = this.leaders[0];
    const rank = (sid: number): number => (isNew(sid) ? 0 : sid === leader ? 2 : 1);
    this.lists.push(voters);
    for (const sid of onlineSids.sort((a, b) => rank(a) - rank(b))) {
      this.restart(sid, voters);
      this.runUntilCommitted(onlineSids);
    }
  }

  /**
   * Replaces a leader that is about to become an observer: ZooKeeper could not find it.
   */
  private replaceLeader(voters: readonly number[], onlineSids: readonly number[]): void {
    const leader = this.leaders[0];
    if (leader === undefined || voters.includes(leader)) return;
    this.crash(leader);
    this.runUntilCommitted(without(onlineSids, leader));
    this.restart(leader, this.list);
    this.runUntilCommitted(onlineSids);
  }

  private fail(reason: string): never {
    const states = [...this.nodes.values()].map(({ sid, role, remembered }) => {
      return `${sid} is ${role} and remembers ${remembered?.join(' and ')}`;
    });
    const summary = `seed ${this.seed}: ${reason}; lists: ${this.lists.join(' | ')}`;
    assert.fail([summary, ...states, ...this.trace.slice(-80)].join('\n'));
  }
}

function without(list: readonly number[], sid: number): number[] {
  return list.filter((other) => other !== sid);
}

/** The list with one voter added or removed. */
function randomAdjacentList({ prng }: Ensemble, list: readonly number[]): number[] {
  const others = [1, 2, 3, 4, 5].filter((sid) => !list.includes(sid));
  const shouldGrow = others.length > 0 && (list.length <= 3 || prng.oneIn(2));
  return shouldGrow ? [...list, prng.pick(others)].sort() : without(list, prng.pick([...list]));
}

/** Crashes, partitions and restarts boards with current or outdated lists, while clients write. */
function injectFaults(ensemble: Ensemble): void {
  const { prng, lists } = ensemble;
  const sids = [...ensemble.nodes.keys()];
  for (let step = 0; step < 25; step += 1) {
    ensemble.propose();
    const sid = prng.pick(sids);
    const faultKind = prng.below(4);
    if (faultKind === 0) ensemble.crash(sid);
    else if (faultKind === 1) {
      // ZooKeeper always gets the current list: with an outdated one, it would be unsafe.
      const list = sid === ensemble.legacy ? ensemble.list : prng.pick(lists);
      const last = Math.max(sid, ...list);
      ensemble.restart(sid, list, prng.oneIn(2) ? last : BOARDS);
    } else if (faultKind === 2) ensemble.cutPairs([[sid, prng.pick(sids)]]);
    else ensemble.heal();
    ensemble.wait(prng.below(1500));
  }
}

/** Makes some changes, possibly with a board offline; then injects faults, and finally recovers. */
function runScenario(ensemble: Ensemble): void {
  const { prng } = ensemble;
  for (let change = 1 + prng.below(4); change > 0; change -= 1) {
    const voters = randomAdjacentList(ensemble, ensemble.list);
    const commonVoters = ensemble.list.filter((sid) => voters.includes(sid));
    // ZooKeeper only joins the others if all of them are online.
    const canTakeOneOffline =
      ensemble.list.length > 3 && voters.length > 3 && ensemble.legacy === -1;
    const offline = canTakeOneOffline && prng.oneIn(2) ? [prng.pick(commonVoters)] : [];
    for (const sid of offline) ensemble.crash(sid);
    ensemble.change(voters, offline);
    for (const sid of offline) ensemble.restart(sid, voters);
    ensemble.runUntilCommitted();
  }
  injectFaults(ensemble);
  ensemble.heal();
  ensemble.restartAll();
  ensemble.runUntilCommitted();
}

describe('voter lists', () => {
  test('boards that return with an old list never form a second ensemble', () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1)
      runScenario(new Ensemble(seed, [1, 2, 3]));
  });

  test('a server that does not remember lists does not cause a second ensemble either', () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
      runScenario(new Ensemble(seed, [1, 2, 3], 1 + (seed % BOARDS)));
    }
  });

  test('a voter with an older, longer list can join a leader that has a shorter one', () => {
    const ensemble = new Ensemble(1, [1, 2, 3, 4]);
    ensemble.crash(3);
    for (const sid of [1, 2, 4]) ensemble.restart(sid, [1, 3, 4]);
    ensemble.runUntilCommitted([1, 4]);
    ensemble.restart(3, [1, 2, 3, 4]);
    ensemble.runUntilCommitted([1, 3, 4]);
  });

  test('two boards with the old list of three cannot outvote the other three of five', () => {
    const ensemble = new Ensemble(1, [1, 2, 3]);
    ensemble.change([1, 2, 3, 4]);
    ensemble.change([1, 2, 3, 4, 5]);
    for (const sid of [1, 2]) ensemble.restart(sid, [1, 2, 3], 3);
    ensemble.runUntilCommitted([3, 4, 5]);
    ensemble.wait(1000);
    const before = ensemble.acknowledged.length;
    ensemble.wait(20_000);
    assert.equal(ensemble.acknowledged.length, before);
    for (const sid of [1, 2]) assert.notEqual(ensemble.node(sid).role, 'leading');
    const warnings = ensemble.log.filter((line) => line.includes('waiting for a majority of both'));
    assert.match(warnings.join('\n'), /voters 1, 2, 3, 4, 5, but its zoo\.cfg lists 1, 2, 3/);
  });

  for (const [from, to] of [
    [
      [1, 2, 3],
      [1, 2, 3, 4, 5],
    ],
    [
      [1, 2, 3, 4, 5],
      [1, 2, 3],
    ],
    [
      [1, 2, 3, 4],
      [1, 2, 3],
    ],
    [
      [1, 2, 3],
      [2, 3, 4],
    ],
  ] as const) {
    test(`an ensemble of ${from} restarts as ${to} after a full shutdown`, () => {
      const ensemble = new Ensemble(2, from);
      for (const sid of ensemble.nodes.keys()) ensemble.crash(sid);
      ensemble.lists.push(to);
      ensemble.restartAll();
      ensemble.runUntilCommitted();
      // From now on the old list does not matter.
      const removedSids = [1, 2, 3, 4, 5].filter((sid) => !to.some((voter) => voter === sid));
      const crashedSids = [...removedSids, to[0]];
      for (const sid of crashedSids) ensemble.crash(sid);
      ensemble.runUntilCommitted([1, 2, 3, 4, 5].filter((sid) => !crashedSids.includes(sid)));
    });
  }

  test('a list that never served is not remembered', () => {
    const ensemble = new Ensemble(3, [1, 2, 3]);
    ensemble.restart(3, [3, 4, 5]);
    ensemble.wait(10_000);
    ensemble.restart(3, [1, 2, 3]);
    ensemble.runUntilCommitted();
  });
});

describe('a new voter with the highest sid does not block an election', () => {
  test('when two voters become three and one zoo.cfg is still outdated', () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
      const ensemble = new Ensemble(seed, [1, 2]);
      ensemble.restart(3, [1, 2, 3]);
      ensemble.runUntilCommitted();
      ensemble.wait(1000);
      // Server 1 receives the new voter's vote first.
      ensemble.cutPairs([[1, 2]]);
      ensemble.restart(1, [1, 2, 3]);
      ensemble.wait(ensemble.prng.below(20_000));
      ensemble.heal();
      ensemble.runUntilCommitted([1, 2, 3]);
    }
  });

  test('when three voters become four and the leader fails halfway', () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
      const ensemble = new Ensemble(seed, [1, 2, 3]);
      const leader = ensemble.leaders[0] ?? 0;
      for (const sid of [4, ensemble.prng.pick(without([1, 2, 3], leader))]) {
        ensemble.restart(sid, [1, 2, 3, 4]);
        ensemble.runUntilCommitted();
      }
      ensemble.propose();
      ensemble.crash(leader);
      ensemble.runUntilCommitted(without([1, 2, 3, 4], leader));
    }
  });
});

test('a voter joins its leader although most of its remembered list are observers by now', () => {
  const ensemble = new Ensemble(1, [1, 2, 3, 4]);
  ensemble.crash(5);
  ensemble.change([1, 2, 3], [5]);
  ensemble.change([2, 3, 5], [5]);
  ensemble.restart(5, [2, 3, 5]);
  ensemble.runUntilCommitted();
  assert.deepEqual(ensemble.node(5).remembered, ensemble.node(2).remembered);
});
