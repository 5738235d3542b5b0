/**
 * The turn to restart, which one board has at a time. It is an ordinary lock, so that it works with
 * any leader, and is below /zookeeper, which MQTT does not publish.
 *
 * A lock ends with its session, but a stop that was ordered under it may still be under way, and
 * the server then looks healthy. A persistent marker covers that time: the next holder waits until
 * such a stop must be over.
 *
 * If the leader refuses these znodes, a lease replaces both. The holder of either kind looks for
 * the other kind after taking its own, so at most one proceeds.
 *
 * In a closed ensemble, only the super user can write there. Without a cluster key, root is that
 * only on its own server, although the others keep its session alive during the restart.
 */
import os from 'node:os';
import { type Client, isError, type Lock } from '../../../client/library/index.ts';
import { MARKER_PATH, MARKER_TIMEOUT_MS, TURN_PATH } from '../../../core/boards/restart-turn.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { toFailure } from '../../management/connection/failure.ts';
import type { EnsembleAccess } from '../../management/members/ensemble-access.ts';
import { CALL, ignoreFailure, VersionLease } from './version-lease.ts';

const REFUSALS = ['SystemError', 'QuotaExceeded', 'EphemeralOnLocalSession'] as const;
const NAME_LENGTH_MAX = 100;
const RECONNECTS_MAX = 5;

export class Turn {
  private readonly ensemble: EnsembleAccess;
  private readonly name: string;
  private session: { client: Client; end: () => Promise<void> } | undefined;
  private lock: Lock | undefined;
  private lease: VersionLease | undefined;
  private needsLease = false;
  private hasMarker = false;
  private reconnects = 0;
  private seenMarker: { czxid: number; atMs: number } | undefined;

  constructor(ensemble: EnsembleAccess, sid: number) {
    this.ensemble = ensemble;
    this.name = `server ${sid} (${os.hostname()})`;
  }

  /** Says who else has the turn; undefined if nobody does. */
  async findHolder(): Promise<string | undefined> {
    const client = await this.connect();
    const [holder] = await client.contenders(TURN_PATH, { ...CALL, sync: true });
    const stat = holder && (await client.stat(holder.path, CALL));
    if (holder && stat && holder.path !== this.lock?.path) {
      const session = stat.ephemeralOwner ?? 'none';
      const name = holder.id.slice(0, NAME_LENGTH_MAX) || 'another client';
      return `${name} has the turn (session ${session}, znode ${holder.path})`;
    }
    if (await this.lease?.isHeldByOther()) return 'another board has the turn';
    return await this.inspectMarker(client);
  }

  /** False if another command was faster. */
  async take(): Promise<boolean> {
    const client = await this.connect();
    const options = { ...CALL, id: this.name, ifAvailable: true };
    try {
      if (!this.needsLease) this.lock = await client.lock(TURN_PATH, options);
    } catch (error) {
      if (isError(error, 'NotAvailable')) return false;
      this.switchToLease(error);
    }
    if (this.needsLease && !(await this.lease?.take())) return false;
    return (await this.findHolder()) === undefined;
  }

  /** Records that the server is about to stop. Rejects if the turn was lost. */
  async mark(): Promise<void> {
    const { lock, lease, session } = this;
    if (session === undefined || (lock === undefined && !lease?.isTaken)) return;
    const change = session.client.transaction();
    if (lock !== undefined) change.guard(lock);
    if (await session.client.stat(MARKER_PATH, CALL)) change.delete(MARKER_PATH);
    const wasMarked = this.hasMarker;
    this.hasMarker = true;
    if (lock === undefined) return await lease?.renew(change);
    try {
      await change.create(MARKER_PATH, this.name).commit(CALL);
    } catch (error) {
      // The guard comes first, so the lock is still held.
      if (wasMarked && isError(error, 'NoAuth')) return;
      this.switchToLease(error);
      throw new CommandError('the turn was lost', ExitCode.unreachable);
    }
  }

  /** Call once the old process is gone: from then on, the leader knows the server's true state. */
  async unmark(isServing = false): Promise<void> {
    const { lock, session } = this;
    if (this.lease?.isTaken) this.hasMarker = false;
    if (!this.hasMarker || lock === undefined || session === undefined) return;
    const remove = async (client: Client): Promise<void> => {
      await client.transaction().guard(lock).delete(MARKER_PATH).commit(CALL);
      this.hasMarker = false;
    };
    await remove(session.client).catch(async (error: unknown) => {
      if (!isServing || !isError(error, 'NoAuth')) return ignoreFailure(error);
      await this.ensemble.withClient(undefined, remove).catch(toFailure);
    });
  }

  /** An election may have moved the session off this board's server. True if a retry may help. */
  async reconnectIfDenied(error: unknown): Promise<boolean> {
    if (!isError(error, 'NoAuth') || ++this.reconnects > RECONNECTS_MAX) return false;
    await this.release();
    await this.session?.end();
    this.session = undefined;
    return true;
  }

  async release(): Promise<void> {
    await this.lock?.release().catch(ignoreFailure);
    await this.lease?.release();
    this.lock = undefined;
    this.hasMarker = false;
  }

  async close(): Promise<void> {
    if (this.hasMarker) this.lease?.letExpire();
    else await this.lease?.release();
    await this.session?.end();
  }

  private switchToLease(error: unknown): void {
    if (!isError(error, ...REFUSALS)) throw error;
    this.needsLease = true;
  }

  /** Describes a stop that may still be under way. */
  private async inspectMarker(client: Client): Promise<string | undefined> {
    const marker = await client.get(MARKER_PATH, { ...CALL, sync: true });
    // An earlier stop of this same server cannot take a second one down.
    if (marker === null || marker.text() === this.name) return undefined;
    const { czxid } = marker.stat;
    if (this.seenMarker?.czxid !== czxid) this.seenMarker = { czxid, atMs: performance.now() };
    if (performance.now() - this.seenMarker.atMs > MARKER_TIMEOUT_MS) return undefined;
    return (
      `the restart of ${marker.text().slice(0, NAME_LENGTH_MAX)} was interrupted, and that ` +
      `server may still stop within ${MARKER_TIMEOUT_MS / 1000} s (znode ${MARKER_PATH})`
    );
  }

  private async connect(): Promise<Client> {
    this.session ??= await new Promise((resolve, reject) => {
      const closed: Promise<void> = this.ensemble
        .withClient(undefined, (client) => {
          return new Promise<void>((finish) => {
            const end = (): Promise<void> => {
              finish();
              return closed;
            };
            this.lease = new VersionLease(client, MARKER_TIMEOUT_MS);
            resolve({ client, end });
          });
        })
        .catch(reject);
    });
    return (this.session as { client: Client }).client;
  }
}

/** Whether trying again may help. Throws if `error` is a bug. */
export function isTransient(error: unknown): boolean {
  const { exitCode } = toFailure(error);
  if (isError(error, 'LockLost', 'BadVersion', 'ThrottledOp')) return true;
  return exitCode === ExitCode.unreachable || exitCode === ExitCode.outcomeUnknown;
}
