/**
 * A fake relay for a server process: switching off kills it immediately, and switching on starts
 * it. It can simulate inverted wiring.
 */
import type { Relay } from '../../../firmware-host/relays/relay.ts';

/** The load connected to the relay. */
export interface Plug {
  unplug(): Promise<void>;
  plugIn(): Promise<void>;
}

export interface PlugRelayOptions {
  readonly hasTimer?: boolean;
  /** The board is wired to the other contact, so it has power while the relay is off. */
  readonly isInverted?: boolean;
  /** If false, the relay cannot report its state, like an LCUS. */
  readonly reportsState?: boolean;
}

export class PlugRelay implements Relay {
  readonly name = 'the relay of the test';
  readonly hasTimer: boolean;
  /** The commands received, in order. */
  readonly commands: string[] = [];
  private readonly plug: Plug;
  private readonly isInverted: boolean;
  private readonly reportsState: boolean;
  private isClosed: boolean;

  constructor(plug: Plug, options: PlugRelayOptions = {}) {
    this.plug = plug;
    this.hasTimer = options.hasTimer ?? false;
    this.isInverted = options.isInverted ?? false;
    this.reportsState = options.reportsState ?? true;
    // Start with the board powered.
    this.isClosed = !this.isInverted;
  }

  async isOn(): Promise<boolean | null> {
    return this.reportsState ? this.isClosed : null;
  }

  async on(): Promise<void> {
    this.commands.push('on');
    await this.set(true);
  }

  async off(forMs: number): Promise<void> {
    this.commands.push(`off ${forMs}`);
    await this.set(false);
  }

  async close(): Promise<void> {
    this.commands.push('close');
  }

  private async set(isClosed: boolean): Promise<void> {
    if (isClosed === this.isClosed) return;
    this.isClosed = isClosed;
    const hasPower = isClosed !== this.isInverted;
    await (hasPower ? this.plug.plugIn() : this.plug.unplug());
  }
}
