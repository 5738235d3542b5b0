/** The tests of released versions that fail with today's package, and why they may. */
import type { ExpectedFailure } from './results.ts';

interface Difference extends ExpectedFailure {
  readonly versions: readonly string[];
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    versions: ['0.3.0', '0.4.0'],
    test: 'contains no server code and no other package',
    // The diff may list only these modules.
    failure: /\+ \[\n(\+ +'node\/(names\/.*|core\/zab\/membership\/client-address\.ts)',?\n)+\+ \]/,
    reason:
      'The test lists the modules of the bundle. The client now also has the name resolver, and ' +
      "shares the function that finds a member's client address with the server.",
  },
  {
    versions: ['0.4.0'],
    test: 'releases a lock in doubt after a grace period, unless a callback runs',
    failure: /waited \d+ ms for 0 children of \/s\/leases/,
    reason:
      'The test never looks at its permit. Such a holder cannot know of the loss, so the permit ' +
      'stays, as in 0.3.0. Releasing it let the next holder overlap.',
  },
];
