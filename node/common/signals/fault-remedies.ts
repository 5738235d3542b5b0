/** What to do about each fault of a board. */
import { SIGNALS, type SignalName } from './signal.ts';

const POWER_REMEDY = 'use a stronger power supply, and a short, thick cable';
export const UPS_REMEDY = 'restore mains power, and check the UPS';
export const DISK_REMEDY = 'replace the disk: see picket help operate/recovery#replacing-a-disk';

export const FAULT_REMEDIES: Readonly<Partial<Record<SignalName, string>>> = {
  heat: 'improve the cooling: check the fan, the heat sink and the airflow',
  voltage: POWER_REMEDY,
  inputVoltage: POWER_REMEDY,
  throttling: 'check the cooling and the power supply',
  mains: UPS_REMEDY,
  battery: UPS_REMEDY,
  fileSystem: `look for disk errors in dmesg, and ${DISK_REMEDY}`,
  wear: DISK_REMEDY,
  link: 'check the cable, the switch port or the Wi-Fi connection',
  memory: 'stop other programs, or lower picket.tree.bytesMax',
  pauses: 'stop other programs, and check that the board does not swap',
  flushes: 'see picket help troubleshooting#a-disk-is-slow-or-worn',
};

/**
 * Dying gasps, and the reports of a 0.8.0 server, carry only a fault's reason. These patterns match
 * the reasons in `fault-table.ts`, and those for a UPS alarm and the rejoin backoff.
 */
const REASONS: ReadonlyArray<readonly [SignalName, RegExp]> = [
  ['heat', /the processor was (?:at|too hot)|signal "heat"/],
  ['voltage', /voltage was|signal "(?:voltage|inputVoltage)"/],
  ['throttling', /the firmware throttled/],
  ['mains', /mains power|the UPS|^SIGPWR/],
  ['fileSystem', /file system has errors/],
  ['wear', /disk is worn out/],
  ['memory', /stalled on memory|^memory was low/],
  ['pauses', /repeatedly paused/],
  ['flushes', /journal flush/],
];

/** The remedy for the fault that a server reports; undefined unless a board signal caused it. */
export function remedyForFault(fault: {
  reason: string;
  faultSignal?: string;
}): string | undefined {
  const signal =
    SIGNALS.find((it) => it === fault.faultSignal) ??
    REASONS.find(([, pattern]) => pattern.test(fault.reason))?.[0];
  return signal && FAULT_REMEDIES[signal];
}
