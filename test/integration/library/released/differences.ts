/** The tests of the last release that fail with today's package, and why they may. */
import type { ExpectedFailure } from './results.ts';

interface Difference extends ExpectedFailure {
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    test: "gives parents and recipe znodes the nearest ancestor's ACL",
    failure: /\+ +id: 'ann:[^']+',\n- +id: 'anyone'/,
    reason: "a plain create gives a znode its parent's ACL, instead of the open one",
  },
  {
    test: 'never copies a masked password hash into an ACL',
    failure: /Missing expected rejection/,
    reason: 'the leader copies the real hash, so inheriting needs no admin permission',
  },
  {
    test: 'names the bad argument and sends nothing',
    failure: /servers must be a string/,
    reason: 'connect without servers uses the same default as the commands',
  },
  {
    test: 'contains no server code and no other package',
    failure:
      /\+ \[\n(\+ +'node\/common\/config\/(local-names|secret-\w+|text-file)\.ts',?\n)+\+ \]/,
    reason: 'the library reads the same variables and login files as the commands',
  },
];
