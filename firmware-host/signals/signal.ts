/**
 * The words in which a board speaks of itself: what a source has read, and what the fault policy
 * makes of it over time.
 */

export const SIGNALS = [
  /** The processor, in °C. */
  'heat',
  /** Low voltage, as a Raspberry Pi's own detector sees it. */
  'voltage',
  /** Volts at the input of a Raspberry Pi 5. */
  'inputVoltage',
  /** The firmware holds the processor back. */
  'throttling',
  /** What a UPS has left, in percent, while it carries the board. */
  'battery',
  /** The mains behind a UPS. */
  'mains',
  /** A supply through the network cable. */
  'poe',
  /** Errors that ext4 has counted, and a medium that has turned read-only. */
  'fileSystem',
  /** How much of its life an eMMC reports as used, in percent. */
  'wear',
  /** Jumps of the wall clock. */
  'clock',
  /** The network card has a link. */
  'link',
  /** How long everything waits for memory, in percent of the time. */
  'memory',
  /** How long this peer could not run, in milliseconds. */
  'pauses',
  /** How long the journal waits for its medium, in milliseconds. */
  'flushes',
] as const;
export type SignalName = (typeof SIGNALS)[number];

export type Reading =
  /** This board has no such sensor, or cannot be asked without a program: it says nothing. */
  | { readonly state: 'unsupported'; readonly why: string }
  /** There is a sensor, and it does not answer. */
  | { readonly state: 'unknown'; readonly why: string }
  /** `text` is the value for people: `71 °C`. */
  | { readonly state: 'known'; readonly value: number; readonly text: string };

/** How long a reading stays current when no newer one arrives. */
export const READING_EXPIRES_MS = 30_000;

/** The UPS itself reports that it is about to cut the power, whatever its charge. */
export interface UpsAlarm {
  readonly reason: string;
  /** The number of consecutive answers that have reported it. */
  readonly count: number;
}

/** An alarm stops a running server once this many consecutive answers have reported it. */
export const ALARM_CONFIRMED = 2;

/**
 * What follows from a signal. observe: it is logged and shown. degrade: another board leads, if
 * one is better. halt: the peer tells the others and stops.
 */
export type FaultAction = 'observe' | 'degrade' | 'halt';

/** A signal that has been beyond its limit for as long as the policy allows. */
export interface Finding {
  readonly signal: SignalName;
  readonly action: FaultAction;
  /** For halt: the leader has to allow it. Without permission the board degrades. */
  readonly asksFirst: boolean;
  /** A snapshot would make it worse. */
  readonly holdsSnapshots: boolean;
  /** A sentence without a full stop: `the processor was at 86 °C, over its limit of 80 °C`. */
  readonly reason: string;
  /** When it began, monotonic. */
  readonly sinceMs: number;
  /** The last reading was still beyond the limit; a finding lasts until it has long been good. */
  readonly isBadNow: boolean;
  /** The time until the finding ends; absent unless the signal is good now. */
  readonly endsInMs?: number;
}

export interface BoardState {
  readonly readings: ReadonlyMap<SignalName, Reading>;
  /** The gravest first. */
  readonly findings: readonly Finding[];
  /** A current reading with which no server may join, even to restore a quorum. */
  readonly critical?: Finding | undefined;
  /** A power supply is configured, and the host agent has not reported on it yet. */
  readonly awaitsHost?: boolean;
}
