/**
 * Where `picket cli` is meant to print something else than zkCli 3.8, each with its reason. What is
 * here is taken out of both outputs before they are compared; all other lines must be equal.
 *
 * Not compared at all, because there is nothing to be equal to:
 * - zkCli 3.8 ends with a stack trace on `addWatch bad`, `redo x`, `setAcl -v x`, `delete -v x`;
 *   here the error is told and the shell goes on. `redo` without a number does nothing there.
 * - `delete path version`, the form before 3.5: zkCli ignores the version, here it counts.
 * - `setAcl -R` prints what single znodes refuse without line ends there.
 * - `addauth` that is refused says nothing but the event there; here it is an error with a status.
 * - `whoami -x` ignores its words there. `version` wants a connection there.
 * - `deleteall /` fails on /zookeeper there; here it empties the rest.
 * - Behind a chroot zkCli prints `create /` as `Created ` and getEphemerals with the chroot.
 * - `config -c` of several servers comes in the order of a hash table there.
 * - zkCli ignores options before the command that it does not know; here they are refused.
 */

export interface Difference {
  readonly why: string;
  readonly pattern: RegExp;
  readonly replacement: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    why: "the names of Java's classes say nothing to a user",
    pattern: /org\.apache\.commons\.cli\.\w+Exception: /g,
    replacement: '',
  },
  {
    why: 'each says who it is',
    pattern: /^(ZooKeeper|Picket) CLI version: .*$/gm,
    replacement: 'CLI version',
  },
  {
    why: 'each says how it is called',
    pattern: /^(ZooKeeper|.*picket\S* cli) -server .*$/gm,
    replacement: 'usage',
  },
  {
    why: '`help`, `exit` and `room` are commands here; 3.8 knows none of them',
    pattern: /^\t(exit|help|room) \n/gm,
    replacement: '',
  },
  {
    why: 'data of several words without quotes gets a hint here; zkCli leaves the user guessing',
    pattern: /^.* Put data with spaces in straight quotes: .*\n/gm,
    replacement: '',
  },
  {
    why: 'get -b and -x came with 3.9',
    pattern: /get \[-s\] \[-w\] \[-b\] \[-x\] path/g,
    replacement: 'get [-s] [-w] path',
  },
  {
    why: 'set -b came with 3.9',
    pattern: /set \[-s\] \[-v version\] \[-b\] path data/g,
    replacement: 'set [-s] [-v version] path data',
  },
  {
    why: 'removewatches -p and -r came with 3.9',
    pattern: /removewatches path \[-c\|-d\|-p\|-r\|-a\]/g,
    replacement: 'removewatches path [-c|-d|-a]',
  },
];

export function withoutDifferences(text: string): string {
  return DIFFERENCES.reduce((rest, { pattern, replacement }) => {
    return rest.replaceAll(pattern, replacement);
  }, text);
}
