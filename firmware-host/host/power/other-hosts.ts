/** Sends commands to the host agents of other boards. Requires the cluster key. */

import { randomInt } from 'node:crypto';
import type { Timers } from '../../../node/core/clock.ts';
import { dial } from '../../../node/net/names.ts';
import type { HostPort } from '../../../node/net/sockets.ts';
import {
  BEAT_MS,
  forward,
  type Order,
  type Outcome,
  plainOrder,
  type Say,
  SILENCE_MS,
} from './orders.ts';
import { CHALLENGE_BYTES, FrameCutter, openWord, sealOrder, WORD_BYTES_MAX } from './sealed.ts';

export interface OtherHostsOptions {
  readonly sid: number;
  readonly key: Uint8Array | undefined;
  /** Addresses of all other host agents, by sid. */
  readonly places: ReadonlyMap<number, HostPort>;
  readonly timers: Timers;
}

/** Timeout for read-only queries, so that a board that is off does not delay the others. */
export const LOOK_MS_MAX = 2000;

/** Maximum number of reconnections for one command. */
const REDIALS_MAX = 3;

const REFUSES =
  'rejects commands from this board: the file in picket.cluster.keyFile must be identical on both';

/** The host agent did not respond, or stopped responding. */
export class HostSilentError extends Error {
  override readonly name = 'HostSilentError';
  /** The command may have started, and its progress is unknown. */
  readonly hasBegun: boolean;
  /** The host agent is running, but closed the connection on receiving the command. */
  readonly isRefused: boolean;

  constructor(message: string, { hasBegun = false, isRefused = false } = {}) {
    super(message);
    this.hasBegun = hasBegun;
    this.isRefused = isRefused;
  }
}

export class OtherHosts {
  private readonly options: OtherHostsOptions;

  constructor(options: OtherHostsOptions) {
    this.options = options;
  }

  /** Empty without a key. */
  get sids(): readonly number[] {
    return this.options.key === undefined ? [] : [...this.options.places.keys()];
  }

  /** Returns the board that host agent `sid` is switching; null if none or unreachable. */
  async switchingAt(sid: number): Promise<number | null> {
    try {
      return (await this.ask(sid, plainOrder('busy'), undefined, LOOK_MS_MAX)).switching;
    } catch (error) {
      if (error instanceof HostSilentError) return null;
      throw error;
    }
  }

  /**
   * Like `ask`, for a command that switches a board. If the connection times out, it reconnects and
   * resumes the command, which is never sent twice.
   */
  async command(sid: number, order: Order, say: Say): Promise<Outcome> {
    const id = randomInt(2 ** 32);
    try {
      return await this.ask(sid, { ...order, id }, say);
    } catch (error) {
      if (!(error instanceof HostSilentError && error.hasBegun)) throw error;
      for (let redial = 0; redial < REDIALS_MAX; redial += 1) {
        say(`${error.message} Reconnecting.`, true);
        await new Promise<void>((resolve) => this.options.timers.after(BEAT_MS, resolve));
        const resumed = await this.ask(sid, { ...plainOrder('busy'), id }, say).catch(() => null);
        // An empty text means that it restarted, never received the command, or runs version 0.2.0.
        if (resumed?.text === '') break;
        if (resumed !== null) return resumed;
      }
      throw error;
    }
  }

  /**
   * Rejects with a HostSilentError if the host agent does not respond within `patienceMs`, or later
   * stops sending its heartbeat.
   */
  ask(
    sid: number,
    order: Order,
    say: Say = () => undefined,
    patienceMs = SILENCE_MS,
  ): Promise<Outcome> {
    const { sid: ownSid, key, places, timers } = this.options;
    const place = places.get(sid);
    if (key === undefined || place === undefined) {
      return Promise.reject(new HostSilentError(`The host agent of board ${sid} is unknown.`));
    }
    return new Promise((resolve, reject) => {
      const socket = dial(place);
      let hasBegun = false;
      let isGivenUp = false;
      const giveUp = (): void => {
        isGivenUp = true;
        socket.destroy();
      };
      let cancel = timers.after(patienceMs, giveUp);
      const answer = new Answer([ownSid, sid], order, key);
      socket.on('data', (chunk) => {
        const words = answer.read(chunk, (frame) => socket.write(frame));
        if (words === null) return giveUp();
        for (const word of words) {
          hasBegun = true;
          cancel();
          cancel = timers.after(SILENCE_MS, giveUp);
          forward(word, say);
          if (word.type !== 'outcome') continue;
          resolve(word.outcome);
          return giveUp();
        }
      });
      // `close` follows.
      socket.on('error', () => undefined);
      socket.on('close', () => {
        cancel();
        const isRefused = answer.isAsked && !hasBegun && !isGivenUp;
        // A command that was sent may have arrived even if no response did.
        hasBegun ||= answer.isAsked && !isRefused;
        const what = isRefused
          ? REFUSES
          : `${hasBegun ? 'has stopped responding' : 'does not respond'}`;
        const message = `The host agent of board ${sid} ${what}.`;
        reject(new HostSilentError(message, { hasBegun, isRefused }));
      });
    });
  }
}

/** One exchange: receives the challenge, sends the command, and reads the responses. */
class Answer {
  private readonly route: readonly [number, number];
  private readonly order: Order;
  private readonly key: Uint8Array;
  private readonly cutter = new FrameCutter(WORD_BYTES_MAX);
  private challenge: Buffer = Buffer.alloc(0);
  private mac: Buffer | null = null;
  private count = 0;

  constructor(route: readonly [number, number], order: Order, key: Uint8Array) {
    this.route = route;
    this.order = order;
    this.key = key;
  }

  /** The command was sent. */
  get isAsked(): boolean {
    return this.mac !== null;
  }

  /** Returns null if the remote end is not the intended host agent or has a different key. */
  read(
    chunk: Buffer,
    send: (frame: Buffer) => void,
  ): NonNullable<ReturnType<typeof openWord>>[] | null {
    let rest = chunk;
    if (this.mac === null) {
      const lacking = CHALLENGE_BYTES - this.challenge.length;
      this.challenge = Buffer.concat([this.challenge, chunk.subarray(0, lacking)]);
      if (this.challenge.length < CHALLENGE_BYTES) return [];
      const { frame, mac } = sealOrder(this.order, this.route, this.challenge, this.key);
      this.mac = mac;
      send(frame);
      rest = chunk.subarray(lacking);
    }
    const words = [];
    for (const content of this.cutter.cut(rest) ?? [null]) {
      const word = content && openWord(content, this.count++, this.mac, this.key);
      if (word === null) return null;
      words.push(word);
    }
    return words;
  }
}
