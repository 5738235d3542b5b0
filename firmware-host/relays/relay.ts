/**
 * The interface of the relay drivers for `picket.power.N`. A driver must never switch unless asked
 * to: it never toggles, and never queues a command for an unreachable device.
 */

export { RelayError } from '../serial/relay-error.ts';

/** The device that switches one board's power. */
export interface Relay {
  /** Display name, such as `the supervisor at /dev/serial0, board 2`. */
  readonly name: string;
  /** Whether the device restores power by itself after the time given to `off`. */
  readonly hasTimer: boolean;
  /** It switches the input of the board's power supply, which takes time to discharge. */
  readonly isMains?: boolean;
  /** Null if the device cannot report its state. Rejects with a RelayError on a timeout. */
  isOn(): Promise<boolean | null>;
  /** Rejects with a RelayError if the device responds but would refuse `off`. Does not switch. */
  checkOff?(): Promise<void>;
  /** Resolves when the device has confirmed the switch, if it can confirm. */
  on(): Promise<void>;
  /** If the device has no timer, the caller must restore power after `forMs`. */
  off(forMs: number): Promise<void>;
  close(): Promise<void>;
}
