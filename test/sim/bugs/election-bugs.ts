/** Bugs in election and discovery. */
import type { Bug } from './bug.ts';

export const ELECTION_BUGS: readonly Bug[] = [
  {
    name: 'quorum-minus-one',
    description: 'half of the voters count as a majority',
    file: 'core/zab/quorum-verifier',
    from: 'return votes * 2 > this.participants.size;',
    to: 'return votes * 2 + 1 >= this.participants.size;',
    seedsMax: 60,
  },
  {
    name: 'votes-ignore-the-history',
    description: 'the election ignores zxids, so the highest sid wins',
    file: 'core/zab/election/vote',
    from: 'if (a.zxid !== b.zxid) return a.zxid > b.zxid;',
    to: '',
    seedsMax: 60,
  },
  {
    name: 'promise-forgotten',
    description: 'a learner sends ACKEPOCH without updating acceptedEpoch',
    file: 'core/zab/learner/learner',
    from: 'this.ctx.promise(epoch, () => {',
    to: 'this.ackEpoch(this.ctx.history.currentEpoch); void (() => {',
    seedsMax: 60,
  },
  {
    name: 'epoch-reused',
    description: 'a leader reuses its last accepted epoch',
    file: 'core/zab/leader/epoch-choice',
    from: 'configEpoch) + 1;',
    to: 'configEpoch);',
    seedsMax: 60,
  },
  {
    name: 'leader-without-touch-goes-on',
    description: 'a leader keeps leading without heartbeats from a quorum',
    file: 'core/zab/leader/leader-heartbeat',
    from: 'if (this.ctx.nowMs < this.graceEndMs) return true;',
    to: 'return true;',
    seedsMax: 100,
  },
];
