/**
 * What a device switches is an output, which is on or off; whether the board behind it then has
 * power is up to the contact that the board hangs on. Each driver is an Output, and `relayOf` makes
 * a Relay of it.
 */
import type { Contact } from '../../node/config/keys/power-line.ts';
import { type Relay, RelayError } from './relay.ts';

export interface Output {
  readonly name: string;
  readonly hasTimer: boolean;
  /** Null where the device cannot say. */
  read(): Promise<boolean | null>;
  /** See `Relay.checkOff`. */
  checkOff?(): Promise<void>;
  /** With a time, a device that has a timer goes back to the other state after it. */
  set(isOn: boolean, forMs: number | null): Promise<void>;
}

export function relayOf(output: Output, contact: Contact): Relay {
  /** The output that gives power to the board. */
  const powered = contact === 'no';
  return {
    name: output.name,
    hasTimer: output.hasTimer,
    isOn: async () => {
      const isOn = await output.read();
      return isOn === null ? null : isOn === powered;
    },
    checkOff: async () => await output.checkOff?.(),
    on: () => output.set(powered, null),
    off: async (forMs) => {
      if (!(forMs > 0)) throw new RelayError(`${output.name}: say for how long it shall be off`);
      await output.set(!powered, output.hasTimer ? forMs : null);
    },
    // Nothing stays open between two commands.
    close: async () => undefined,
  };
}
