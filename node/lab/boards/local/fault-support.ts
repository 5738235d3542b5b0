/** Which faults local boards support fully, partly or not at all, and why. */
import type { BoardsOptions, FaultSupport } from '../boards.ts';
import type { Fault, FaultKind, Program } from '../faults.ts';
import { apacheMissing } from './apache-server.ts';
import { CAN_FREEZE } from './server-service.ts';

const PARTLY_AS_PROCESS: Partial<Record<FaultKind, string>> = {
  power: 'killing a process does not lose unflushed writes, as a real power cut would',
  readOnlyCard: "the server's writes fail, but the file system itself stays intact",
};
const NEED_SIGNALS: readonly FaultKind[] = ['hang', 'stop', 'forgetfulCard'];
const NEED_PRELOAD: readonly FaultKind[] = ['heat', 'clock', 'slowCard'];

export function faultSupportOf(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): FaultSupport {
  const why = unsupportedReason(fault, programs, options);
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
  return 'another version of Picket is required: specify its directory or tarball with --other';
}

function unsupportedReason(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): string | undefined {
  const { kind } = fault;
  if (!CAN_FREEZE && NEED_SIGNALS.includes(kind)) return 'Windows lacks the required signals';
  if (kind === 'stop') return programMissing(fault.change?.program, options);
  const needsPreload =
    NEED_PRELOAD.includes(kind) || (kind === 'readOnlyCard' && options.kind === 'processes');
  if (!needsPreload || !programs.includes('apache')) return undefined;
  return 'the lab injects this fault inside Node.js, but Apache ZooKeeper runs on Java';
}
