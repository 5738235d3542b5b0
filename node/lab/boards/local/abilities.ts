/** What boards on this machine cannot do, or do only in part, and why. */
import type { Ability, BoardsOptions } from '../boards.ts';
import type { Fault, FaultKind, Program } from '../faults.ts';
import { apacheMissing } from './apache-server.ts';
import { CAN_FREEZE } from './peer-service.ts';

const PARTLY_AS_PROCESS: Partial<Record<FaultKind, string>> = {
  power: 'a killed process keeps what it had written and not flushed; an unplugged board does not',
  readOnlyCard: "the peer's writes are refused, but no file system fails",
};
const NEED_SIGNALS: readonly FaultKind[] = ['hang', 'stop', 'forgetfulCard'];
const NEED_PRELOAD: readonly FaultKind[] = ['heat', 'clock', 'slowCard'];

/** `programs` are those that run on the boards of the fault. */
export function abilityOf(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): Ability {
  const why = obstacleTo(fault, programs, options);
  if (why !== undefined) return { can: 'not', why };
  const gap = options.kind === 'processes' ? PARTLY_AS_PROCESS[fault.kind] : undefined;
  return gap === undefined ? { can: 'fully' } : { can: 'partly', why: gap };
}

export function programMissing(
  program: Program | undefined,
  { other }: BoardsOptions,
): string | undefined {
  if (program === 'apache') return apacheMissing();
  if (program !== 'other' || other !== undefined) return undefined;
  return 'another version of Picket is needed: name its folder or tarball with --other';
}

function obstacleTo(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): string | undefined {
  const { kind } = fault;
  if (!CAN_FREEZE && NEED_SIGNALS.includes(kind)) return 'Windows can only kill a process';
  if (kind === 'stop') return programMissing(fault.change?.program, options);
  const needsPreload =
    NEED_PRELOAD.includes(kind) || (kind === 'readOnlyCard' && options.kind === 'processes');
  if (!needsPreload || !programs.includes('apache')) return undefined;
  return "the lab makes this fault within Node.js, and Apache's server runs on Java";
}
