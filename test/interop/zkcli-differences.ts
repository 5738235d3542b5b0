/**
 * Intended differences between `picket cli` and zkCli 3.8, with reasons. They are removed from both
 * outputs before the comparison; all other lines must be equal.
 *
 * These cases are not compared at all:
 * - zkCli 3.8 exits with a stack trace on `addWatch bad`, `redo x`, `setAcl -v x` and `delete -v
 *   x`; Picket prints an error and continues. zkCli ignores `redo` without a number.
 * - `delete path version`, the form before 3.5: zkCli ignores the version, Picket uses it.
 * - `setAcl -R`: zkCli prints the errors of individual znodes without line ends.
 * - A rejected `addauth`: zkCli prints only the event; Picket reports an error and sets the status.
 * - zkCli ignores the arguments of `whoami -x`, and needs a connection for `version`.
 * - `deleteall /`: zkCli fails on /zookeeper; Picket deletes everything else.
 * - With a chroot, zkCli prints `Created ` for `create /`, and includes the chroot in
 *   getEphemerals.
 * - `config -c`: zkCli lists the servers in hash-table order.
 * - zkCli ignores unknown options before the command; Picket rejects them.
 */

export interface Difference {
  readonly reason: string;
  readonly pattern: RegExp;
  readonly replacement: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    reason: 'Java class names mean nothing to a user',
    pattern: /org\.apache\.commons\.cli\.\w+Exception: /g,
    replacement: '',
  },
  {
    reason: 'each prints its own name and version',
    pattern: /^(ZooKeeper|Picket) CLI version: .*$/gm,
    replacement: 'CLI version',
  },
  {
    reason: 'each prints its own usage',
    pattern: /^(ZooKeeper|.*picket\S* cli) -server .*$/gm,
    replacement: 'usage',
  },
  {
    reason: '`help`, `exit` and `room` are Picket commands that 3.8 lacks',
    pattern: /^\t(exit|help|room) \n/gm,
    replacement: '',
  },
  {
    reason: 'Picket prints a hint for unquoted data with spaces',
    pattern: /^.* Put data with spaces in straight quotes: .*\n/gm,
    replacement: '',
  },
  {
    reason: 'get -b and -x added in 3.9',
    pattern: /get \[-s\] \[-w\] \[-b\] \[-x\] path/g,
    replacement: 'get [-s] [-w] path',
  },
  {
    reason: 'set -b added in 3.9',
    pattern: /set \[-s\] \[-v version\] \[-b\] path data/g,
    replacement: 'set [-s] [-v version] path data',
  },
  {
    reason: 'removewatches -p and -r added in 3.9',
    pattern: /removewatches path \[-c\|-d\|-p\|-r\|-a\]/g,
    replacement: 'removewatches path [-c|-d|-a]',
  },
];

export function withoutDifferences(text: string): string {
  return DIFFERENCES.reduce((rest, { pattern, replacement }) => {
    return rest.replaceAll(pattern, replacement);
  }, text);
}
