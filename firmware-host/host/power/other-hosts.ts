/** Gives orders to the hosts of other boards. Only a host with the cluster key has any. */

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
  /** Of all other boards, by sid. */
  readonly places: ReadonlyMap<number, HostPort>;
  readonly timers: Timers;
}

/** For what is only looked up: a board that is off must not hold the others up. */
export const LOOK_MS_MAX = 2000;

/** How often one order is resumed on a new connection. */
const REDIALS_MAX = 3;

const REFUSES =
  'refuses orders from this board: the file of picket.cluster.keyFile has to hold the same on both';

/** No answer, or none any more. */
export class HostSilentError extends Error {
  override readonly name = 'HostSilentError';
  /** It may have begun: nobody knows how far it came. */
  readonly hasBegun: boolean;
  /** It runs, and has closed the connection on the order. */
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

  /** The board that host agent `sid` is switching; null if none, or if it is silent. */
  async switchingAt(sid: number): Promise<number | null> {
    try {
      return (await this.ask(sid, plainOrder('busy'), undefined, LOOK_MS_MAX)).switching;
    } catch (error) {
      if (error instanceof HostSilentError) return null;
      throw error;
    }
  }

  /**
   * As `ask`, for an order that switches a board. If the connection falls silent, it dials again
   * and resumes the order, which is never sent twice.
   */
  async command(sid: number, order: Order, say: Say): Promise<Outcome> {
    const id = randomInt(2 ** 32);
    try {
      return await this.ask(sid, { ...order, id }, say);
    } catch (error) {
      if (!(error instanceof HostSilentError && error.hasBegun)) throw error;
      for (let redial = 0; redial < REDIALS_MAX; redial += 1) {
        say(`${error.message} Dialling it again.`, true);
        await new Promise<void>((resolve) => this.options.timers.after(BEAT_MS, resolve));
        const resumed = await this.ask(sid, { ...plainOrder('busy'), id }, say).catch(() => null);
        // No text: it has restarted, never got the order, or is of version 0.2.0.
        if (resumed?.text === '') break;
        if (resumed !== null) return resumed;
      }
      throw error;
    }
  }

  /**
   * Rejects with a HostSilentError, when the host has not begun after `patienceMs` or hangs
   * later: one that works says so every second.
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
      return Promise.reject(new HostSilentError(`The host of board ${sid} is not known.`));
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
        // An order that was sent may have arrived although no answer did.
        hasBegun ||= answer.isAsked && !isRefused;
        const what = isRefused ? REFUSES : `does not answer${hasBegun ? ' any more' : ''}`;
        const message = `The host of board ${sid} ${what}.`;
        reject(new HostSilentError(message, { hasBegun, isRefused }));
      });
    });
  }
}

/** One conversation: a challenge comes, the order goes, words come. */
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

  /** The order was sent. */
  get isAsked(): boolean {
    return this.mac !== null;
  }

  /** Null when this is not the host that was asked, or has another key. */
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
