/**
 * Tells a server from a copy of it with the same id. The real one is the process that answers at
 * the address in zoo.cfg. A source address proves nothing against a server (NAT, several
 * interfaces), so a claim from an unexpected address is checked: a probe dials the configured
 * address and asks for the incarnation there, which every vote names too.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { encodeProbe } from '../../jute/initial-message.ts';
import { plainAddress } from '../java-address.ts';
import type { Network, Socket } from '../network.ts';
import { formatAddress, type HostPort } from '../sockets.ts';

/**
 * What is at the configured address: the claimant, another process, a port that accepts and does
 * not answer (a frozen server, or an older one), or nothing.
 */
export type Verdict = 'genuine' | 'duplicate' | 'mute' | 'unreachable';

export interface Claim {
  readonly sid: number;
  /** The source address of the connection, with the port on which the sender says it listens. */
  readonly from: string;
  /** The sender's incarnation; Apache servers and earlier versions name none. */
  readonly boot: string | undefined;
}

export interface IdConflict {
  readonly sid: number;
  readonly configured: string;
  readonly from: string;
  /** Whether a server answers at the configured address too. */
  readonly isDuplicate: boolean;
}

export interface ElectionIdentityOptions {
  readonly peers: ReadonlyMap<number, HostPort>;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Log;
}

/** Long enough for a dial to go on to the second address of a name. */
const PROBE_MS = 1500;
const ANSWER_CHARS_MAX = 64;
/** A conflict that is not seen again for so long has ended. */
const CONFLICT_MS = 15_000;

export class ElectionIdentity {
  private readonly options: ElectionIdentityOptions;
  /** Where the configured name of each server led when it was last dialled. */
  private readonly reached = new Map<number, string>();
  private readonly seen = new Map<number, { conflict: IdConflict; atMs: number }>();

  constructor(options: ElectionIdentityOptions) {
    this.options = options;
  }

  get conflicts(): readonly IdConflict[] {
    const sinceMs = this.options.timers.nowMs() - CONFLICT_MS;
    return [...this.seen.values()].filter(({ atMs }) => atMs >= sinceMs).map((it) => it.conflict);
  }

  /** Whether the connection comes from the address that zoo.cfg has for `sid`. */
  isExpected(sid: number, remoteAddress: string): boolean {
    const host = this.options.peers.get(sid)?.host;
    const source = plainAddress(remoteAddress);
    return source === host || source === this.reached.get(sid);
  }

  /** `socket` is connected to the configured address of `sid`. */
  noteReached(sid: number, { remoteAddress }: Socket): void {
    if (remoteAddress !== undefined) this.reached.set(sid, plainAddress(remoteAddress));
  }

  /** Probes the configured address. `done` is called once, in a later turn, unless cancelled. */
  verify(claim: Claim, address: HostPort, done: (verdict: Verdict) => void): Cancel {
    const { network, timers } = this.options;
    const socket = network.connect(address);
    let answer = '';
    let failure: Verdict = 'unreachable';
    let isOver = false;
    const cancel = (): void => {
      isOver = true;
      cancelDeadline();
      socket.destroy();
    };
    const finish = (verdict: Verdict): void => {
      if (isOver) return;
      cancel();
      this.note(claim, verdict);
      done(verdict);
    };
    // An answer that arrived while this process was held up is read first.
    const cancelDeadline = timers.after(PROBE_MS, () => {
      timers.afterTurn(() => finish(failure));
    });
    socket.on('error', () => undefined);
    socket.on('close', () => finish(failure));
    socket.once('connect', () => {
      failure = 'mute';
      this.noteReached(claim.sid, socket);
      // Without an incarnation to compare, an open port is all that can be checked.
      if (claim.boot === undefined) finish('genuine');
      else socket.write(encodeProbe());
    });
    socket.on('data', (chunk) => {
      answer += chunk.toString('latin1');
      if (answer.endsWith('\n')) finish(answer === `${claim.boot}\n` ? 'genuine' : 'duplicate');
      else if (answer.length > ANSWER_CHARS_MAX) finish(failure);
    });
    return cancel;
  }

  /** Logs a conflict when it begins or changes, and keeps it for `conflicts`. */
  note({ sid, from }: Pick<Claim, 'sid' | 'from'>, verdict: Verdict): void {
    const { peers, timers, log } = this.options;
    const address = peers.get(sid);
    const known = this.conflicts.find((conflict) => conflict.sid === sid);
    if (address === undefined || verdict === 'genuine') {
      if (known?.from === from) this.seen.delete(sid);
      return;
    }
    const configured = formatAddress(address.host, address.port);
    const conflict = { sid, configured, from, isDuplicate: verdict === 'duplicate' };
    this.seen.set(sid, { conflict, atMs: timers.nowMs() });
    if (known?.isDuplicate !== conflict.isDuplicate) log.warn(idConflictText(conflict));
  }
}

/** What a server sends to a probe. */
export function probeAnswer(boot: string): Buffer {
  return Buffer.from(`${boot}\n`, 'latin1');
}

export function idConflictText({ sid, configured, from, isDuplicate }: IdConflict): string {
  if (isDuplicate) {
    return (
      `two servers have the id ${sid}: the one at ${configured}, as in zoo.cfg, and one at ` +
      `${from}, which is refused; stop that one, or give it its own myid and an empty dataDir`
    );
  }
  return (
    `a server at ${from} has the id ${sid}, but server ${sid} does not answer at ${configured}, ` +
    `so it cannot lead; if it is a copy, stop it or change its myid; otherwise correct ` +
    `server.${sid} in zoo.cfg, or the firewall`
  );
}
