/** Fake LCUS, Numato and Devantech devices that follow their data sheets, each with four relays. */
import { SerialCable } from '../boards/serial-cable.ts';
import type { RelayDevice } from './relay-device.ts';

export type UsbKind = 'lcus' | 'numato' | 'devantech';

export class UsbDevice implements RelayDevice {
  readonly cable = new SerialCable();
  /** The commands for the second relay, which the contract tests switch. */
  readonly commands: boolean[] = [];
  readonly states = [true, true, true, true];
  private received = Buffer.alloc(0);

  static async start(kind: UsbKind): Promise<UsbDevice> {
    const device = new UsbDevice(kind);
    await device.cable.plug();
    return device;
  }

  private constructor(kind: UsbKind) {
    const execute = { lcus: this.lcus, numato: this.numato, devantech: this.devantech }[kind];
    this.cable.onData = (bytes) => {
      this.received = Buffer.concat([this.received, bytes]);
      execute.call(this);
    };
  }

  get isOn(): boolean {
    return this.states[1] === true;
  }

  disconnect(): Promise<void> {
    this.received = Buffer.alloc(0);
    return this.cable.unplug();
  }

  reconnect(): Promise<void> {
    return this.cable.plug();
  }

  stop(): Promise<void> {
    return this.cable.dispose();
  }

  private set(index: number, isOn: boolean): void {
    if (index >= this.states.length) return;
    this.states[index] = isOn;
    if (index === 1) this.commands.push(isOn);
  }

  private consume(bytes: number): Buffer {
    const consumed = this.received.subarray(0, bytes);
    this.received = this.received.subarray(bytes);
    return consumed;
  }

  private lcus(): void {
    while (this.received.length >= 4) {
      const [start = 0, relay = 0, operation = 0, sum] = this.consume(4);
      const isValid = start === 0xa0 && sum === ((start + relay + operation) & 0xff);
      if (isValid) this.set(relay - 1, operation === 1);
    }
  }

  private devantech(): void {
    for (const byte of this.consume(this.received.length)) {
      if (byte >= 0x65 && byte <= 0x6c) this.set(byte - 0x65, true);
      if (byte >= 0x6f && byte <= 0x76) this.set(byte - 0x6f, false);
      if (byte !== 0x5b) continue;
      const mask = this.states.reduce((sum, isOn, index) => sum + (isOn ? 1 << index : 0), 0);
      this.cable.send(Uint8Array.of(mask));
    }
  }

  private numato(): void {
    for (let end = this.received.indexOf(13); end !== -1; end = this.received.indexOf(13)) {
      const line = this.consume(end + 1)
        .toString()
        .trim();
      const [, verb, digit = ''] = /^relay (on|off|read) ([0-3])$/.exec(line) ?? [];
      if (verb === 'on' || verb === 'off') this.set(Number(digit), verb === 'on');
      const state = this.states[Number(digit)] ? 'on' : 'off';
      const response = verb === 'read' ? `${state}\n\r` : '';
      this.cable.send(Buffer.from(`${line}\n\r${response}>`));
    }
  }
}
