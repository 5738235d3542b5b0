/**
 * A relay in front of a peer: without power the process is gone at once, as with a pulled plug, and
 * with power it starts. It can be wired wrongly.
 */
import type { Relay } from '../../../firmware-host/relays/relay.ts';

/** What hangs on the relay. */
export interface Plug {
  pull(): Promise<void>;
  putIn(): Promise<void>;
}

export interface PlugRelayOptions {
  readonly hasTimer?: boolean;
  /** The board hangs on the other contact: it has power while the relay says off. */
  readonly isExchanged?: boolean;
  /** False: as LCUS relays that never say how they are. */
  readonly canSay?: boolean;
}

export class PlugRelay implements Relay {
  readonly name = 'the relay of the test';
  readonly hasTimer: boolean;
  /** What it was told, in order. */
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
