/** The tests of released versions that fail with today's package, and why they may. */
import type { ExpectedFailure } from './results.ts';

interface Difference extends ExpectedFailure {
  readonly versions: readonly string[];
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    versions: ['0.3.0', '0.4.0', '0.5.0', '0.6.0'],
    test: 'contains no server code and no other package',
    failure: /node\/library\/client\.ts/,
    reason: "The test reads the paths of the sources from the bundle's comments. They have moved.",
  },
  {
    versions: ['0.4.0'],
    test: 'releases a lock in doubt after a grace period, unless a callback runs',
    failure: /waited \d+ ms for 0 children of \/s\/leases/,
    reason:
      'The test never looks at its permit. Such a holder cannot know of the loss, so the permit ' +
      'stays, as in 0.3.0. Releasing it let the next holder overlap.',
  },
  {
    versions: ['0.3.0', '0.4.0', '0.5.0'],
    test: 'sends a write once, and reports a lost reply as unknown',
    failure: /Missing expected rejection/,
    reason: 'The client learns the result on its next connection, so the call succeeds.',
  },
  {
    versions: ['0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0'],
    test: 'probes with a write only if the leader does not confirm a sync',
    failure: /true !== false/,
    reason:
      "The test takes any multi for a probe. One now creates the lock's parent and contender.",
  },
  ...[
    'waits for the reply to a write, unless its caller has given up',
    'waits for a write that was sent while it probed',
    'gives up an unanswered write with failoverDuringWrites',
    'does not abandon a request to resume its session',
  ].map((test) => ({
    versions: ['0.5.0'],
    test,
    failure: /Missing expected rejection/,
    reason: 'The test expects a call to fail on a silent server. It succeeds on another one.',
  })),
];
