/**
 * The dying gasp: a UDP datagram on the election port's number by which a peer that is about to
 * stop tells all others at once, past every queue that TCP may have. It only makes the others look
 * for a leader sooner: nothing is lost when it does not arrive.
 *
 * Layout: CBOR `[1, sid, boot, count, reason]`, then 32 bytes HMAC-SHA256 of it under the cluster
 * key. A holder of the key may announce any peer's end; without a key nothing is sent or accepted.
 * A recorded datagram cannot be used again: `boot` names one run of one peer, and that run is over.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { Encoder } from 'cbor-x/encode';
import { type ClusterKey, formsOf } from '../../core/boards/key-forms.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { type Bindable, Listener, type ListenPolicy } from '../listener.ts';
import { LogBurst } from '../log-burst.ts';
import type { DatagramPort, Network } from '../network.ts';
import type { HostPort } from '../sockets.ts';

export interface Gasp {
  readonly sid: number;
  /** The run of that peer which ends, as FOLLOWERINFO and LEADERINFO name it. */
  readonly boot: string;
  readonly reason: string;
}

export interface GaspPortOptions {
  readonly sid: number;
  readonly boot: string;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  readonly peers: ReadonlyMap<number, HostPort>;
  readonly key: ClusterKey;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Log;
  readonly onGasp: (gasp: Gasp) => void;
}

const VERSION = 1;
const MAC_BYTES = 32;
const REASON_CHARS_MAX = 200;
const DATAGRAM_BYTES_MAX = 1024;
/** A datagram may get lost; there is no time to ask for it again. */
const COPIES = 3;
/** The copies of one announcement arrive within this time of each other. */
const COPIES_SPREAD_MS = 50;

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

export class GaspPort {
  readonly listener: Listener;
  private readonly options: GaspPortOptions;
  private readonly bursts: LogBurst;
  private port: DatagramPort | null = null;
  /** The latest accepted announcement of each sid. */
  private readonly accepted = new Map<number, { from: string; atMs: number }>();
  private cancelWarning: Cancel | null = null;

  constructor(options: GaspPortOptions) {
    this.options = options;
    this.bursts = new LogBurst(options.timers);
    const socket: Bindable = {
      open: async (at) => {
        const peers = [...options.peers.values()];
        this.port = await options.network.bindDatagrams(at, peers, (bytes, from) => {
          this.hear(bytes, from);
        });
        return at.port;
      },
      close: async () => {
        this.port?.close();
        this.port = null;
      },
    };
    this.listener = new Listener(socket, {
      ...options.listenPolicy,
      host: options.listenHost,
      port: options.listenPort,
      purpose: 'UDP election',
      setting: `server.${options.sid}`,
      log: options.log,
      timers: options.timers,
      names: options.network,
    });
  }

  /** See `Listener.start`. */
  async start(): Promise<void> {
    await this.listener.start();
    this.rehearse();
  }

  /** Tells every peer. Addresses were resolved before: a failing board has no time for names. */
  announce(reason: string): void {
    const { sid, boot, key, peers } = this.options;
    for (let count = 0; count < COPIES; count += 1) {
      for (const form of formsOf(key)) {
        const bytes = encodeGasp({ sid, boot, reason }, count, form);
        for (const to of peers.values()) this.port?.send(bytes, to);
      }
    }
  }

  close(): void {
    this.cancelWarning?.();
    void this.listener.close();
  }

  /** The first code of this kind in a process takes milliseconds: now, and not when all wait. */
  private rehearse(): void {
    const { sid, boot, key } = this.options;
    decodeGasp(encodeGasp({ sid, boot, reason: '' }, 0, key), key);
  }

  private hear(bytes: Uint8Array, from: string): void {
    const { key, timers } = this.options;
    const atMs = timers.nowMs();
    const gasp = decodeGasp(bytes, key);
    if (gasp !== null && this.options.peers.has(gasp.sid)) {
      this.accepted.set(gasp.sid, { from, atMs });
      this.options.onGasp(gasp);
      return;
    }
    this.cancelWarning ??= timers.after(COPIES_SPREAD_MS, () => {
      this.cancelWarning = null;
      this.warnUnlessCopy(from, atMs);
    });
  }

  /**
   * A peer whose key file is saved differently also sends copies under a form of the key that this
   * peer does not have. They may arrive before or after the copy that is accepted.
   */
  private warnUnlessCopy(from: string, atMs: number): void {
    for (const accepted of this.accepted.values()) {
      if (accepted.from === from && accepted.atMs >= atMs - COPIES_SPREAD_MS) return;
    }
    const hidden = this.bursts.open('refused');
    if (hidden === null) return;
    this.options.log.warn(`a datagram from ${from} is no announcement under this cluster's key`, {
      hidden,
    });
  }
}

export function encodeGasp(gasp: Gasp, count: number, key: Uint8Array): Uint8Array {
  const reason = gasp.reason.slice(0, REASON_CHARS_MAX);
  const body = codec.encode([VERSION, gasp.sid, gasp.boot, count, reason]);
  return Buffer.concat([body, macOf(body, key)]);
}

/** Null for everything that is not exactly an announcement made with this key. */
export function decodeGasp(bytes: Uint8Array, key: ClusterKey): Gasp | null {
  if (bytes.length <= MAC_BYTES || bytes.length > DATAGRAM_BYTES_MAX) return null;
  const body = bytes.subarray(0, bytes.length - MAC_BYTES);
  const mac = bytes.subarray(bytes.length - MAC_BYTES);
  // Nothing is decoded before it is known to come from a holder of the key.
  if (!formsOf(key).some((form) => timingSafeEqual(macOf(body, form), mac))) return null;
  let item: unknown;
  try {
    item = codec.decode(body);
  } catch {
    return null;
  }
  if (!Array.isArray(item) || item.length !== 5 || item[0] !== VERSION) return null;
  const [, sid, boot, , reason] = item;
  if (typeof sid !== 'number' || typeof boot !== 'string' || typeof reason !== 'string')
    return null;
  return { sid, boot, reason };
}

function macOf(body: Uint8Array, key: Uint8Array): Buffer {
  return createHmac('sha256', key).update(body).digest();
}
