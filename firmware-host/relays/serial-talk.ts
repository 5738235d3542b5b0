/**
 * One exchange with a USB relay. The port is opened for each exchange, so no unsent bytes survive,
 * a reconnected device is found again, and other programs can share the device.
 */
import type { Timers } from '../../node/core/clock.ts';
import { type OpenPort, openPort } from '../serial/open-port.ts';
import { inTurn } from '../serial/turns.ts';
import { reasonOf } from './fields.ts';
import { RelayError } from './relay.ts';

const ANSWER_MS = 2000;

export interface SerialDevice {
  readonly port: string;
  readonly baudRate: number;
  readonly timers: Timers;
}

export interface Talk {
  /** Resolves when the bytes have been transmitted. */
  say(bytes: Uint8Array): Promise<void>;
  /** Sends a request. `read` parses the bytes so far, and returns undefined if it needs more. */
  ask<Answer>(bytes: Uint8Array, read: (answer: Buffer) => Answer | undefined): Promise<Answer>;
}

/** Rejects with a RelayError. */
export function talkTo<Result>(
  device: SerialDevice,
  talk: (to: Talk) => Promise<Result>,
): Promise<Result> {
  return inTurn(device.port, device.timers, async () => {
    const ears = new Ears(device);
    const port = await opened(device, ears);
    let isDone = false;
    try {
      const result = await talk({
        say: (bytes) => ears.within(sayTo(port, bytes)),
        ask: async (bytes, read) => {
          const answer = ears.hear(read);
          await ears.within(sayTo(port, bytes));
          return await ears.within(answer);
        },
      });
      isDone = true;
      return result;
    } finally {
      await port.close(!isDone);
    }
  });
}

async function opened({ port, baudRate }: SerialDevice, ears: Ears): Promise<OpenPort> {
  try {
    return await openPort(port, baudRate, ears);
  } catch (error) {
    const remedy =
      'check that it is plugged in, not in use, and accessible to this user (group dialout)';
    throw new RelayError(`cannot open ${port} (${reasonOf(error)}); ${remedy}`);
  }
}

async function sayTo(port: OpenPort, bytes: Uint8Array): Promise<void> {
  if (!port.send(bytes)) throw new Error('the port is closed');
  await port.sent();
}

/** Buffers the device's response, and detects disconnects and timeouts. */
class Ears {
  private readonly device: SerialDevice;
  private heard = Buffer.alloc(0);
  private look: () => void = () => undefined;
  private readonly gone: Promise<never>;
  private leave: (error: Error) => void = () => undefined;

  constructor(device: SerialDevice) {
    this.device = device;
    this.gone = new Promise((_, reject) => {
      this.leave = reject;
    });
    this.gone.catch(() => undefined);
  }

  onData(bytes: Uint8Array): void {
    this.heard = Buffer.concat([this.heard, bytes]);
    this.look();
  }

  onClose(reason: string): void {
    this.leave(new Error(reason));
  }

  hear<Answer>(read: (answer: Buffer) => Answer | undefined): Promise<Answer> {
    this.heard = Buffer.alloc(0);
    return new Promise((resolve) => {
      this.look = () => {
        const answer = read(this.heard);
        if (answer !== undefined) resolve(answer);
      };
    });
  }

  async within<Result>(step: Promise<Result>): Promise<Result> {
    const { port, timers } = this.device;
    let cancel = (): void => undefined;
    const limit = new Promise<never>((_, reject) => {
      cancel = timers.after(ANSWER_MS, () => reject(new Error('timed out')));
    });
    try {
      return await Promise.race([step, limit, this.gone]);
    } catch (error) {
      const remedy = 'check whether it switched, and that it is the device configured in zoo.cfg';
      throw new RelayError(`${port} does not respond (${reasonOf(error)}); ${remedy}`);
    } finally {
      cancel();
    }
  }
}
