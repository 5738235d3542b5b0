/** Which faults local boards support fully, partly or not at all, and why. */
import type { BoardsOptions, FaultSupport } from '../boards.ts';
import type { Fault, FaultKind, Program } from '../faults.ts';
import { deviceUnavailableReason } from '../virtual/requirements.ts';
import { apacheUnavailableReason } from './apache-server.ts';
import { CAN_FREEZE } from './server-service.ts';

const PROCESS_BOARD_LIMITATIONS: Partial<Record<FaultKind, string>> = {
  power: 'killing a process does not lose unflushed writes, as a real power cut would',
  readOnlyCard: "the server's writes fail, but the file system itself stays intact",
  busyCard: "the server's flushes wait, but its other file operations do not",
  cardRate: "the server's flushes are slow, but its other file operations are not",
  linkRate: 'a proxy limits the bandwidth, so senders can buffer more than on a real link',
  jitter: 'a proxy delays the data, but not TCP handshakes and acknowledgments',
};
const SIGNAL_FAULTS: readonly FaultKind[] = ['hang', 'stop', 'forgetfulCard'];
const PRELOAD_FAULTS: readonly FaultKind[] = ['heat', 'clock'];
const CARD_SPEED_FAULTS: readonly FaultKind[] = ['slowCard', 'cardRate', 'busyCard'];

export function checkFaultSupport(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): FaultSupport {
  const reason = unsupportedReason(fault, programs, options);
  if (reason !== undefined) return { level: 'none', reason };
  const limitation =
    options.kind === 'processes' ? PROCESS_BOARD_LIMITATIONS[fault.kind] : undefined;
  return limitation === undefined ? { level: 'full' } : { level: 'partial', reason: limitation };
}

export function programUnavailableReason(
  program: Program | undefined,
  { other, apacheCommand }: BoardsOptions,
): string | undefined {
  if (program === 'apache') return apacheCommand ? undefined : apacheUnavailableReason();
  if (program !== 'other' || other !== undefined) return undefined;
  return 'another version of Picket is required: specify its directory or tarball with --other';
}

function unsupportedReason(
  fault: Fault,
  programs: readonly Program[],
  options: BoardsOptions,
): string | undefined {
  const { kind } = fault;
  if (!CAN_FREEZE && SIGNAL_FAULTS.includes(kind)) return 'Windows lacks the required signals';
  if (kind === 'stop') return programUnavailableReason(fault.change?.program, options);
  if (kind === 'damage' && programs.includes('apache'))
    return "the lab cannot damage data in ZooKeeper's format";
  const isVirtual = options.kind === 'virtual';
  if (kind === 'jitter' && isVirtual) return deviceUnavailableReason('tun');
  if (!programs.includes('apache')) return undefined;
  const reason = 'the lab injects this fault inside Node.js, but Apache ZooKeeper runs on Java';
  if (PRELOAD_FAULTS.includes(kind)) return reason;
  const lacksCard = CARD_SPEED_FAULTS.includes(kind)
    ? !(isVirtual && options.layout.hasTimedCards)
    : kind === 'readOnlyCard' && !isVirtual;
  return lacksCard ? `${reason}: use --boards virtual` : undefined;
}
