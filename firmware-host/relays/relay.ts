/**
 * Entry of the room `relays`, the switches in front of boards. What `picket.power.N` says comes in;
 * the power of server N goes on and off. One kind of device a file, all behind this interface.
 *
 * Must never switch anything that was not asked for: no toggling, and no command that is sent later
 * because the device could not be reached.
 */

export { RelayError } from '../serial/relay-error.ts';

/** The power of one board, as one device switches it. */
export interface Relay {
  /** For people: `the supervisor at /dev/serial0, board 2`. */
  readonly name: string;
  /** Whether the device itself switches the power on again when the time of `off` is over. */
  readonly hasTimer: boolean;
  /** Null where the device cannot say. Rejects with a RelayError when it does not answer. */
  isOn(): Promise<boolean | null>;
  /** Rejects with a RelayError if the device answers but would refuse `off`. Switches nothing. */
  checkOff?(): Promise<void>;
  /** Resolves when the device has done it, as far as it can say so. */
  on(): Promise<void>;
  /** Without a timer, the caller has to switch the power on again after `forMs`. */
  off(forMs: number): Promise<void>;
  close(): Promise<void>;
}
