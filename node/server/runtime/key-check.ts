/**
 * Compares cluster keys during the learner handshake. Otherwise a wrong key would go unnoticed
 * until a board fails and its dying gasp is ignored.
 *
 * The learner sends a short HMAC of its incarnation (the random id of this run of the process), and
 * the leader responds only with whether it matches. Connecting to a server therefore reveals
 * nothing derived from the key, and the short HMAC reveals less to an eavesdropper than a dying
 * gasp does. ZooKeeper servers neither send nor read these fields.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { acceptedKeys, type ClusterKey } from '../../core/boards/key-forms.ts';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import { LogLimiter } from '../net/log-limiter.ts';

export interface KeyCheckOptions {
  readonly clusterKey: ClusterKey | undefined;
  /** The other servers in zoo.cfg. The keys of unlisted learners are not checked. */
  readonly sids: ReadonlySet<number>;
  /** The servers that refused this server's key when it dialed them. */
  readonly refusingSids?: () => readonly number[];
  readonly timers: Timers;
  readonly log: Log;
}

const MAC_CHARS = 8;
const NO_KEY = '';

export class KeyCheck {
  private readonly options: KeyCheckOptions;
  private readonly logLimiter: LogLimiter;
  private readonly links = new Map<number, { readonly sid: number; readonly differs: boolean }>();

  constructor(options: KeyCheckOptions) {
    this.options = options;
    this.logLimiter = new LogLimiter(options.timers);
  }

  /** The connected servers whose key differs from this server's. */
  get mismatchedSids(): readonly number[] {
    const links = [...this.links.values()].filter(({ differs }) => differs);
    const sids = [...links.map(({ sid }) => sid), ...(this.options.refusingSids?.() ?? [])];
    return [...new Set(sids)].sort((a, b) => a - b);
  }

  onDialed(link: number, sid: number): void {
    this.links.set(link, { sid, differs: false });
  }

  onClosed(link: number): void {
    this.links.delete(link);
  }

  /** Adds the key check fields to an outgoing message. */
  annotateOutgoing(link: number, message: ZabMessage): ZabMessage {
    if (message.type === 'learnerInfo')
      return { ...message, keyProof: computeProof(this.options.clusterKey?.first, message.boot) };
    if (message.type !== 'leaderInfo' || this.links.get(link)?.differs !== true) return message;
    return { ...message, keyDiffers: true };
  }

  checkIncoming(link: number, message: ZabMessage): void {
    if (message.type === 'leaderInfo' && message.keyDiffers === true) {
      const sid = this.links.get(link)?.sid;
      if (sid !== undefined) this.recordMismatch(link, sid, false);
    } else if (message.type === 'learnerInfo' && message.keyProof !== undefined) {
      const { sid, boot, keyProof } = message;
      if (!this.options.sids.has(sid) || this.accepts(keyProof, boot)) return;
      this.recordMismatch(link, sid, keyProof === NO_KEY);
    }
  }

  /** During a key rotation, the learner's key may be this server's second key. */
  private accepts(keyProof: string, boot: string | undefined): boolean {
    const { clusterKey } = this.options;
    const keys = clusterKey === undefined ? [undefined] : acceptedKeys(clusterKey);
    return keys.some((key) => areEqual(keyProof, computeProof(key, boot)));
  }

  private recordMismatch(link: number, sid: number, lacksKey: boolean): void {
    const { clusterKey, log } = this.options;
    this.links.set(link, { sid, differs: true });
    if (this.logLimiter.admit(String(sid)) === null) return;
    const peerDetail = lacksKey ? ` (server ${sid} has none)` : '';
    const detail = clusterKey === undefined ? ' (this server has none)' : peerDetail;
    log.warn(
      `the cluster key differs between this server and server ${sid}${detail}, so they ignore ` +
        "each other's dying gasps and power commands: use the same picket.cluster.keyFile on all " +
        'servers',
    );
  }
}

function computeProof(key: Uint8Array | undefined, boot = ''): string {
  if (key === undefined) return NO_KEY;
  const mac = createHmac('sha256', key).update(`picket key check ${boot}`);
  return mac.digest('hex').slice(0, MAC_CHARS);
}

function areEqual(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}
