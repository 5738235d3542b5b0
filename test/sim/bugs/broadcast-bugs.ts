/** Bugs in broadcast: acknowledgments and commits. */
import type { Plan } from '../plan.ts';
import type { Bug } from './bug.ts';
import { withBoards } from './narrow.ts';

/** As many observers as voters. */
const smallWithObservers = (plan: Plan): Plan => withBoards(plan, 3, 3);

export const BROADCAST_BUGS: readonly Bug[] = [
  {
    name: 'acknowledged-on-arrival',
    description: 'a follower acknowledges a proposal before it is on disk',
    file: 'core/zab/learner/learner',
    from: 'return this.acks.append(entries);',
    to:
      'this.acks.append(entries); if (!this.ctx.config.isObserver) ' +
      "this.ctx.send(this.link, { type: 'ack', zxid: last }); return;",
    seedsMax: 200,
  },
  {
    name: 'applied-when-proposed',
    description: 'the leader applies its proposals without waiting for a quorum',
    file: 'core/zab/leader/leader',
    from: 'const held = this.acks.lastHeldByQuorum(history.committed);',
    to: 'const held = history.last;',
    seedsMax: 60,
  },
  {
    name: 'observers-counted',
    description: 'observers count toward a quorum',
    file: 'core/zab/quorum-verifier',
    from: 'if (this.participants.has(sid)) votes++;',
    to: 'votes++;',
    // Observers affect a commit only if they receive proposals and acknowledge them.
    extraPatch: [
      {
        file: 'core/zab/leader/learner-handler',
        from: 'this.isObserver = this.claimsObserver || ',
        to: 'this.isObserver = false && ',
      },
      {
        file: 'core/zab/learner/learner-acks',
        from: 'if (config.isObserver) return;',
        to: '',
      },
    ],
    seedsMax: 10,
    narrow: smallWithObservers,
  },
  {
    name: 'observers-miss-transactions',
    description: 'one INFORM in eight does not reach the observers',
    file: 'core/zab/leader/learner-handler',
    from: "ctx.send(link, { type: 'inform', zxid, txn });",
    to: "if (zxid % 8 !== 0) ctx.send(link, { type: 'inform', zxid, txn });",
    seedsMax: 60,
  },
];
