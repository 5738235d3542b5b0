/** Types for board signals: the readings from sensors, and the fault policy's findings. */

export const SIGNALS = [
  /** Processor temperature in °C. */
  'heat',
  /** The Raspberry Pi's undervoltage detector. */
  'voltage',
  /** Input voltage of a Raspberry Pi 5. */
  'inputVoltage',
  /** Whether the firmware throttles the processor. */
  'throttling',
  /** Remaining UPS charge in percent, while the board runs on battery. */
  'battery',
  /** Whether the UPS has mains power. */
  'mains',
  /** Power over Ethernet. */
  'poe',
  /** Errors counted by ext4, or a disk that has become read-only. */
  'fileSystem',
  /** Used lifetime of an eMMC, in percent. */
  'wear',
  /** Jumps of the wall clock. */
  'clock',
  /** Whether a network interface has a link. */
  'link',
  /** Memory pressure: the percentage of time in which all processes are stalled. */
  'memory',
  /** The server's event-loop pauses, in milliseconds. */
  'pauses',
  /** Journal flush latency, in milliseconds. */
  'flushes',
] as const;
export type SignalName = (typeof SIGNALS)[number];

export type Reading =
  /** There is no such sensor, or it needs a program such as `vcgencmd`, which servers never run. */
  | { readonly state: 'unsupported'; readonly why: string }
  /** The sensor exists but does not respond. */
  | { readonly state: 'unknown'; readonly why: string }
  /** `text` is the value for display, such as `71 °C`. */
  | { readonly state: 'known'; readonly value: number; readonly text: string };

/** How long a reading stays current when no newer one arrives. */
export const READING_EXPIRES_MS = 30_000;

/** The UPS itself reports that it is about to cut the power, whatever its charge. */
export interface UpsAlarm {
  readonly reason: string;
  /** The number of consecutive responses that reported it. */
  readonly count: number;
}

/** An alarm halts a running server after this many consecutive responses. */
export const ALARM_CONFIRM_COUNT = 2;

/**
 * - `observe`: log and display the fault.
 * - `degrade`: transfer leadership to a healthier board, if there is one.
 * - `halt`: send a dying gasp and stop.
 */
export type FaultAction = 'observe' | 'degrade' | 'halt';

/** A confirmed fault: a signal that has been beyond its limit for longer than the policy allows. */
export interface Finding {
  readonly signal: SignalName;
  readonly action: FaultAction;
  /**
   * For `halt`: the server must first get the leader's permission, and stays degraded until then.
   * The name is a key in the output of `picket board --json`.
   */
  readonly asksFirst: boolean;
  /** A sentence without a final period: `the processor was at 86 °C, over its limit of 80 °C`. */
  readonly reason: string;
  /** When it started, on the monotonic clock. */
  readonly sinceMs: number;
  /** Whether the last reading was still bad. A finding lasts for a while after recovery. */
  readonly isBadNow: boolean;
  /** The time until the finding clears; absent unless the signal is good now. */
  readonly endsInMs?: number;
}

/** A signal that this board had or should have, but that has had no reading for some time. */
export interface LostSignal {
  readonly signal: SignalName;
  readonly why: string;
}

export interface BoardState {
  readonly readings: ReadonlyMap<SignalName, Reading>;
  /** The most severe first. */
  readonly findings: readonly Finding[];
  readonly lost?: readonly LostSignal[];
  /** A current reading so bad that the server must not join, even to restore a quorum. */
  readonly critical?: Finding | undefined;
  /** A power supply is configured, and the host agent has not reported on it yet. */
  readonly isHostReportPending?: boolean;
}
