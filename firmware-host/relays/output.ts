/**
 * A device switches an output on or off. Whether the board then has power depends on the contact
 * that it is wired to. Each driver implements RelayOutput, which `createRelay` adapts to a Relay.
 */
import type { Contact } from '../../node/common/config/keys/power-line.ts';
import { type Relay, RelayError } from './relay.ts';

export interface RelayOutput {
  readonly name: string;
  readonly hasTimer: boolean;
  /** Null if the device cannot report its state. */
  read(): Promise<boolean | null>;
  /** See `Relay.checkOff`. */
  checkOff?(): Promise<void>;
  /** If `forMs` is given, a device with a timer reverts after that time. */
  set(isOn: boolean, forMs: number | null): Promise<void>;
}

export function createRelay(output: RelayOutput, contact: Contact): Relay {
  /** The output state that powers the board: on, for a normally open (`no`) contact. */
  const poweredState = contact === 'no';
  return {
    name: output.name,
    hasTimer: output.hasTimer,
    isOn: async () => {
      const isOn = await output.read();
      return isOn === null ? null : isOn === poweredState;
    },
    checkOff: async () => await output.checkOff?.(),
    on: () => output.set(poweredState, null),
    off: async (forMs) => {
      if (!(forMs > 0)) throw new RelayError(`${output.name}: the off time must be positive`);
      await output.set(!poweredState, output.hasTimer ? forMs : null);
    },
    // No connection stays open between commands.
    close: async () => undefined,
  };
}
