/**
 * A fake relay for a server process: switching off kills it immediately, and switching on starts
 * it. It can simulate inverted wiring.
 */
import type { Relay } from '../../../firmware-host/relays/relay.ts';

/** The load connected to the relay. */
export interface Plug {
  pull(): Promise<void>;
  putIn(): Promise<void>;
}

export interface PlugRelayOptions {
  readonly hasTimer?: boolean;
  /** The board is wired to the other contact, so it has power while the relay is off. */
  readonly isExchanged?: boolean;
  /** If false, the relay cannot report its state, like an LCUS. */
  readonly canSay?: boolean;
}

export class PlugRelay implements Relay {
  readonly name = 'the relay of the test';
  readonly hasTimer: boolean;
  /** The commands received, in order. */
  readonly told: string[] = [];
  private readonly plug: Plug;
  private readonly isExchanged: boolean;
  private readonly canSay: boolean;
  private isClosed: boolean;

  constructor(plug: Plug, options: PlugRelayOptions = {}) {
    this.plug = plug;
    this.hasTimer = options.hasTimer ?? false;
    this.isExchanged = options.isExchanged ?? false;
    this.canSay = options.canSay ?? true;
    // The board has power.
    this.isClosed = !this.isExchanged;
  }

  async isOn(): Promise<boolean | null> {
    return this.canSay ? this.isClosed : null;
  }

  async on(): Promise<void> {
    this.told.push('on');
    await this.set(true);
  }

  async off(forMs: number): Promise<void> {
    this.told.push(`off ${forMs}`);
    await this.set(false);
  }

  async close(): Promise<void> {
    this.told.push('close');
  }

  private async set(isClosed: boolean): Promise<void> {
    if (isClosed === this.isClosed) return;
    this.isClosed = isClosed;
    const hasPower = isClosed !== this.isExchanged;
    await (hasPower ? this.plug.putIn() : this.plug.pull());
  }
}
