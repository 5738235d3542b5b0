/**
 * Distinguishes a server from a clone with the same id. The real server is the process that
 * responds at the address in zoo.cfg. An unexpected source address is inconclusive (NAT, multiple
 * interfaces), so a probe connects to the configured address and requests that process's
 * incarnation (its random id), to compare with the one in the vote.
 */

import { createHash } from 'node:crypto';
import { encodeProbe } from '../../../common/jute/initial-message.ts';
import type { Advice } from '../../../core/boards/board-format.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { unmapIpv4 } from '../java-address.ts';
import type { Network, Socket } from '../network.ts';
import { formatAddress, type NetAddress } from '../sockets.ts';

/**
 * What the probe found at the configured address: the sender of the vote (`genuine`), another
 * process (`duplicate`), a frozen server or ZooKeeper (`unresponsive`), or nothing (`unreachable`).
 */
export type IdentityVerdict = 'genuine' | 'duplicate' | 'unresponsive' | 'unreachable';

export interface Claim {
  readonly sid: number;
  /** The connection's source address, with the listening port that the sender advertises. */
  readonly from: string;
  /** The sender's incarnation (the random id of its process). ZooKeeper servers send none. */
  readonly boot: string | undefined;
  /** Its failure is no conflict between members. */
  readonly isStranger?: boolean;
}

export interface IdConflict {
  readonly sid: number;
  readonly configured: string;
  readonly from: string;
  /** Whether another server responds at the configured address. */
  readonly isDuplicate: boolean;
}

export interface ElectionIdentityOptions {
  readonly peers: ReadonlyMap<number, NetAddress>;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Log;
}

/** Long enough for a connection attempt to fall back to the second address of a name. */
const PROBE_TIMEOUT_MS = 1500;
const RESPONSE_CHARS_MAX = 64;
const MASK_PREFIX = '#';
/** A conflict expires if it is not seen again within this time. */
const CONFLICT_TTL_MS = 15_000;

export class ElectionIdentity {
  private readonly options: ElectionIdentityOptions;
  /** The address that each server's configured name resolved to on the last connection. */
  private readonly resolvedAddresses = new Map<number, string>();
  private readonly recentConflicts = new Map<number, { conflict: IdConflict; atMs: number }>();

  constructor(options: ElectionIdentityOptions) {
    this.options = options;
  }

  get conflicts(): readonly IdConflict[] {
    const sinceMs = this.options.timers.nowMs() - CONFLICT_TTL_MS;
    return [...this.recentConflicts.values()]
      .filter(({ atMs }) => atMs >= sinceMs)
      .map((it) => it.conflict);
  }

  /** Whether `remoteAddress` matches the address of `sid` in zoo.cfg. */
  isExpected(sid: number, remoteAddress: string): boolean {
    const host = this.options.peers.get(sid)?.host;
    const source = unmapIpv4(remoteAddress);
    return source === host || source === this.resolvedAddresses.get(sid);
  }

  /** Records the resolved address of `sid`. `socket` must be connected to its configured host. */
  recordResolvedAddress(sid: number, { remoteAddress }: Socket): void {
    if (remoteAddress !== undefined) this.resolvedAddresses.set(sid, unmapIpv4(remoteAddress));
  }

  /** Probes the configured address. `done` is called once, asynchronously, unless canceled. */
  verify(claim: Claim, address: NetAddress, done: (verdict: IdentityVerdict) => void): Cancel {
    const { network, timers } = this.options;
    const socket = network.connect({ ...address, sid: claim.sid });
    let response = '';
    let verdictOnFailure: IdentityVerdict = 'unreachable';
    let isDone = false;
    const cancel = (): void => {
      isDone = true;
      cancelDeadline();
      socket.destroy();
    };
    const finish = (verdict: IdentityVerdict): void => {
      if (isDone) return;
      cancel();
      if (claim.isStranger !== true) this.record(claim, verdict);
      done(verdict);
    };
    // Time out one event-loop iteration later, to read a response that arrived during a stall.
    const cancelDeadline = timers.after(PROBE_TIMEOUT_MS, () => {
      timers.afterIteration(() =>
        finish(socket.isHandshaking === true ? 'unresponsive' : verdictOnFailure),
      );
    });
    socket.on('error', () => undefined);
    socket.on('close', () => finish(verdictOnFailure));
    socket.once('connect', () => {
      verdictOnFailure = 'unresponsive';
      this.recordResolvedAddress(claim.sid, socket);
      // Without an incarnation to compare, an open port is all that can be checked.
      if (claim.boot === undefined) finish('genuine');
      else socket.write(encodeProbe());
    });
    socket.on('data', (chunk) => {
      response += chunk.toString('latin1');
      const isGenuine = listProbeResponses(claim.boot ?? '').includes(response);
      if (response.endsWith('\n')) finish(isGenuine ? 'genuine' : 'duplicate');
      else if (response.length > RESPONSE_CHARS_MAX) finish(verdictOnFailure);
    });
    return cancel;
  }

  /** Records a conflict for `conflicts`, and logs it when it appears or changes. */
  record({ sid, from }: Pick<Claim, 'sid' | 'from'>, verdict: IdentityVerdict): void {
    const { peers, timers, log } = this.options;
    const address = peers.get(sid);
    const existing = this.conflicts.find((conflict) => conflict.sid === sid);
    if (address === undefined || verdict === 'genuine') {
      if (existing?.from === from) this.recentConflicts.delete(sid);
      return;
    }
    const configured = formatAddress(address.host, address.port);
    const conflict = { sid, configured, from, isDuplicate: verdict === 'duplicate' };
    this.recentConflicts.set(sid, { conflict, atMs: timers.nowMs() });
    const { reason, remedy } = explainIdConflict(conflict);
    if (existing?.isDuplicate !== conflict.isDuplicate) log.warn(`${reason}; ${remedy}`);
  }
}

export function encodeProbeResponse(boot: string): Buffer {
  return Buffer.from(`${boot}\n`, 'latin1');
}

/** What a stranger is told: it can be compared with an incarnation, but not used as one. */
export function maskIncarnation(boot: string): string {
  return `${MASK_PREFIX}${createHash('sha256').update(boot).digest('hex').slice(0, 32)}`;
}

export function listProbeResponses(boot: string): string[] {
  return boot.startsWith(MASK_PREFIX) ? [] : [`${boot}\n`, `${maskIncarnation(boot)}\n`];
}

export function explainIdConflict(conflict: IdConflict): Advice {
  const { sid, configured, from, isDuplicate } = conflict;
  if (isDuplicate) {
    return {
      reason:
        `two servers have the id ${sid}: one at ${configured}, as in zoo.cfg, and one at ` +
        `${from}, which is refused`,
      remedy: 'stop the second one, or give it a unique myid and an empty dataDir',
    };
  }
  const rename = /\.local:/.test(configured)
    ? 'run picket doctor to see whether its board was renamed; '
    : '';
  return {
    reason:
      `a server at ${from} has the id ${sid}, but server ${sid} does not respond at ` +
      `${configured}, so it cannot lead`,
    remedy:
      `${rename}if it is a clone, stop it or change its myid; otherwise correct server.${sid} ` +
      'in zoo.cfg, or check the firewall',
  };
}
