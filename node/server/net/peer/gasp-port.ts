/**
 * The dying gasp: a failure notice that a stopping server sends to all peers as a UDP datagram on
 * the election port number, bypassing any TCP queues. It only speeds up failure detection, so
 * losing it is harmless.
 *
 * Layout: CBOR `[1, sid, boot, count, reason]`, followed by its 32-byte HMAC-SHA256 under the
 * cluster key. Any holder of the key can send a gasp for any server; without a key, none is sent or
 * accepted. Replay has no effect, because `boot` identifies one incarnation, which has already
 * stopped.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { decodeCbor, encodeCbor } from '../../../common/formats/cbor.ts';
import { acceptedKeys, type ClusterKey } from '../../../core/boards/key-forms.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { type Bindable, Listener, type ListenPolicy } from '../listener.ts';
import { countPeerRefusal, LogLimiter } from '../log-limiter.ts';
import type { DatagramPort, Network } from '../network.ts';
import type { NetAddress } from '../sockets.ts';

export interface Gasp {
  readonly sid: number;
  /** The incarnation that is stopping, as carried in FOLLOWERINFO and LEADERINFO. */
  readonly boot: string;
  readonly reason: string;
}

export interface GaspPortOptions {
  readonly sid: number;
  readonly boot: string;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  readonly peers: ReadonlyMap<number, NetAddress>;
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
/** Datagrams can be lost, and there is no time for retransmission. */
const COPIES = 3;
/** The copies of one gasp arrive within this time of each other. */
const COPIES_SPREAD_MS = 50;

export class GaspPort {
  readonly listener: Listener;
  private readonly options: GaspPortOptions;
  private readonly logLimiter: LogLimiter;
  private port: DatagramPort | null = null;
  /** The latest accepted gasp of each sid. */
  private readonly accepted = new Map<number, { from: string; atMs: number }>();
  private cancelWarning: Cancel | null = null;

  constructor(options: GaspPortOptions) {
    this.options = options;
    this.logLimiter = new LogLimiter(options.timers);
    const socket: Bindable = {
      open: async (at) => {
        const peers = [...options.peers.values()];
        this.port = await options.network.bindDatagrams(at, peers, (bytes, from) => {
          this.receive(bytes, from);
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

  async start(): Promise<void> {
    await this.listener.start();
    // Warm up the codec and HMAC, whose first use takes milliseconds.
    const { sid, boot, key } = this.options;
    decodeGasp(encodeGasp({ sid, boot, reason: '' }, 0, key.first), key);
  }

  /** Sends the gasp to all peers at cached addresses: a failing board has no time for DNS. */
  broadcast(reason: string): void {
    const { sid, boot, key, peers } = this.options;
    for (let count = 0; count < COPIES; count += 1) {
      const bytes = encodeGasp({ sid, boot, reason }, count, key.first);
      for (const to of peers.values()) this.port?.send(bytes, to);
    }
  }

  close(): void {
    this.cancelWarning?.();
    void this.listener.close();
  }

  private receive(bytes: Uint8Array, from: string): void {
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
   * Warns about a rejected datagram unless it is a copy of an accepted gasp. A 0.8.0 peer also
   * signs copies with its second key and its untrimmed key, which may fail verification here,
   * before or after a valid copy arrives.
   */
  private warnUnlessCopy(from: string, atMs: number): void {
    for (const accepted of this.accepted.values()) {
      if (accepted.from === from && accepted.atMs >= atMs - COPIES_SPREAD_MS) return;
    }
    const reason = 'not a dying gasp signed with the cluster key';
    const log = countPeerRefusal(this.options.log, from, reason);
    this.logLimiter.warn(log, 'refused', `ignored a datagram from ${from}: ${reason}`);
  }
}

export function encodeGasp(gasp: Gasp, count: number, key: Uint8Array): Uint8Array {
  const reason = gasp.reason.slice(0, REASON_CHARS_MAX);
  const body = encodeCbor([VERSION, gasp.sid, gasp.boot, count, reason]);
  return Buffer.concat([body, computeMac(body, key)]);
}

/** Null unless the bytes are a well-formed gasp signed with this key. */
export function decodeGasp(bytes: Uint8Array, key: ClusterKey): Gasp | null {
  if (bytes.length <= MAC_BYTES || bytes.length > DATAGRAM_BYTES_MAX) return null;
  const body = bytes.subarray(0, bytes.length - MAC_BYTES);
  const mac = bytes.subarray(bytes.length - MAC_BYTES);
  // Authenticate before decoding anything.
  if (!acceptedKeys(key).some((it) => timingSafeEqual(computeMac(body, it), mac))) return null;
  let item: unknown;
  try {
    item = decodeCbor(body);
  } catch {
    return null;
  }
  if (!Array.isArray(item) || item.length !== 5 || item[0] !== VERSION) return null;
  const [, sid, boot, , reason] = item;
  if (typeof sid !== 'number' || typeof boot !== 'string' || typeof reason !== 'string')
    return null;
  return { sid, boot, reason };
}

function computeMac(body: Uint8Array, key: Uint8Array): Buffer {
  return createHmac('sha256', key).update(body).digest();
}
