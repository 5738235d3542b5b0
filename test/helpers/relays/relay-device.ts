/** The interface of a fake relay device, as the relay contract tests need it. */

export interface RelayDevice {
  /** Whether its output is currently on. */
  readonly isOn: boolean;
  /** The state after each executed command, including commands that changed nothing. */
  readonly commands: readonly boolean[];
  /** Disconnects the device from the network or its USB port. */
  disconnect(): Promise<void>;
  reconnect(): Promise<void>;
  stop(): Promise<void>;
}

/** An output with a timer that reverts its state. */
export class TimedOutput {
  isOn = true;
  readonly commands: boolean[] = [];
  private timer: NodeJS.Timeout | undefined;

  set(isOn: boolean, forMs = 0): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.isOn = isOn;
    this.commands.push(isOn);
    if (forMs > 0) this.timer = setTimeout(() => this.revert(!isOn), forMs);
  }

  get hasTimer(): boolean {
    return this.timer !== undefined;
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  private revert(isOn: boolean): void {
    this.timer = undefined;
    this.isOn = isOn;
  }
}
