/**
 * A granted lock. Its `signal` is aborted on the loss of the session, the znode or the lease (the
 * time for which the session is certain to stay alive; see lease.ts).
 */
import { SESSION_TIMING } from '../../../core/session-timing.ts';
import { SEQUENCE_END, SEQUENCE_REFUSAL } from '../../../core/tree/sequence-counter.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { Lock, Stat } from '../api.ts';
import { badArguments } from '../arguments.ts';
import type { Connection } from '../connection.ts';
import { deleteOwn, type OwnZnode } from '../create.ts';
import { awaitBriefly, type Deadline, NO_DEADLINE, onAbort } from '../deadline.ts';
import {
  type ErrorDetails,
  isError,
  isPlainNoAuth,
  type LossReason,
  PicketError,
  withOutcome,
} from '../errors.ts';
import type { Holder } from '../holders.ts';
import { nullIfMissing } from '../reads.ts';
import { toStat } from '../records.ts';
import type { Session, ZnodeEvent } from '../session.ts';

type Loss = Exclude<LossReason, 'unhealthy'>;

const LOSS_DETAILS: Readonly<Record<Loss, string>> = {
  'in-doubt': 'the ensemble did not confirm the session in time',
  expired: 'the session has expired',
  deleted: "the holder's znode was deleted",
  closed: 'the client is closed',
  released: 'the lock was released',
};
const UNWATCHED = "the server refused to watch the holder's znode; its watch limit may be reached";

/** A session's locks without a callback that are in doubt and not released, with their roots. */
const lingering = new WeakMap<Session, Map<HeldLock, string>>();

export class HeldLock implements Lock {
  readonly path: string;
  /** Set by `grant`. */
  token = 0;
  declare readonly signal: AbortSignal;
  /** Set once the lock is lost or released. */
  private loss: ErrorDetails | undefined;
  /** Set once a leader is asked to step down. */
  private dismissal: ErrorDetails | undefined;
  /** Replaces the abort at a step-down, for a holder that must also learn of a later loss. */
  onStepDown: (() => void) | undefined;
  readonly #connection: Connection;
  readonly #znode: OwnZnode;
  /** The reads that set the watches on the znode and its twin. Null if one was already gone. */
  readonly #firstReads: Promise<(Stat | null)[]>;
  /** These outlast a loss, because the znodes do. */
  readonly #unlisten: (() => void)[] = [];
  readonly #holder: Holder;
  private readonly controller = new AbortController();
  private readonly cleanups: (() => void)[] = [];
  private releasing: Promise<void> | undefined;
  /** Whether the holder can know of a loss. */
  private isObserved = false;
  /** When a lock without a callback came into doubt. */
  private inDoubtAtMs: number | undefined;

  /** A client that contends for `root` again has given up its lost locks there. */
  static releaseLingering({ session, holders }: Connection, root: string): void {
    session.lease.expireIfDue();
    for (const holder of holders) if (holder.isLost && holder.root === root) holders.delete(holder);
    for (const [lock, itsRoot] of lingering.get(session) ?? []) {
      if (itsRoot === root) lock.releaseAfterGrace(lock.inDoubtAtMs);
    }
  }

  /** Takes over a contender's znode and watches it. The lock is held only after `grant`. */
  constructor(connection: Connection, znode: OwnZnode) {
    this.#connection = connection;
    this.#znode = znode;
    this.#holder = { session: znode.session };
    this.path = znode.path;
    // An own property, so that a copy like `{ ...lock }` has it.
    Object.defineProperty(this, 'signal', {
      enumerable: true,
      get: () => {
        this.#holder.hasSignal = true;
        this.observe();
        this.signalLoss();
        return this.controller.signal;
      },
    });
    const paths = znode.twin === undefined ? [znode.path] : [znode.path, znode.twin];
    this.#firstReads = Promise.all(paths.map((path) => this.follow(path)));
    // `follow` reports the error.
    this.#firstReads.catch(() => undefined);
  }

  get session(): Session {
    return this.#znode.session;
  }

  /** The chroot that `path` is relative to. */
  get chroot(): string {
    return this.#connection.chroot;
  }

  get isHeld(): boolean {
    this.#znode.session.lease.expireIfDue();
    this.observe();
    return this.loss === undefined;
  }

  get remainingMs(): number {
    return this.isHeld ? this.#znode.session.lease.remainingMs : 0;
  }

  /** The znode's stat, or null if it is gone. It costs no request: the watch has read it. */
  async created(): Promise<Stat | null> {
    try {
      return this.#znode.stat ?? (await this.#firstReads)[0] ?? null;
    } catch (error) {
      if (!isPlainNoAuth(error)) throw error;
      const detail = 'a holder must be able to read its own znode; add "r" to the ACL';
      throw new PicketError('NoAuth', { path: this.path, detail });
    }
  }

  /** Call when it is this contender's turn. Resolves to false if its znode is already lost. */
  async grant(deadline: Deadline): Promise<boolean> {
    const { session, twin } = this.#znode;
    // ZooKeeper gives this number to any number of contenders.
    if ([this.path, twin].some((it) => it?.endsWith(`${SEQUENCE_END}`)))
      throw badArguments(SEQUENCE_REFUSAL, this.path);
    // The fencing token is the czxid. Unlike the sequence number, it keeps growing when the parent
    // is deleted and recreated.
    const czxid = this.#znode.czxid ?? (await this.created())?.czxid;
    if (czxid === undefined) return false;
    this.token = czxid;
    const { lease } = session;
    while (!lease.isFresh) {
      await this.#connection.read(this.path, deadline, () => lease.probe(), session);
    }
    if (this.loss !== undefined) return false;
    const { signal } = deadline;
    if (signal?.aborted) throw new PicketError('Aborted', { cause: signal.reason });
    this.cleanups.push(
      lease.hold(() => this.lose('in-doubt')),
      onAbort(signal, () => this.controller.abort(signal?.reason)),
    );
    // The watches may be unanswered, but they precede the holder's requests. Without them, the
    // holder would not notice a deletion. The manual accepts that only for an unreadable znode.
    this.#firstReads.catch((error) => isPlainNoAuth(error) || this.lose('in-doubt', UNWATCHED));
    return true;
  }

  /** Whether it is lost or released. Unlike `isHeld`, this does not count as telling the holder. */
  get isOver(): boolean {
    return this.loss !== undefined;
  }

  onOver(listener: () => void): void {
    if (this.loss === undefined) this.cleanups.push(listener);
    else listener();
  }

  /** Asks the holder to stop. It keeps the lock until it has. */
  stepDown(detail: string): void {
    this.dismissal = { path: this.path, reason: 'unhealthy', detail };
    if (this.onStepDown !== undefined) this.onStepDown();
    else this.controller.abort(new PicketError('LockLost', this.dismissal));
  }

  /** Holds the lock until `work` settles. */
  async run<T>(work: (lock: Lock) => T | Promise<T>): Promise<T> {
    const { callbacks, holders } = this.#connection;
    holders.add(this.#holder);
    const running = (async () => await work(this))();
    callbacks.add(running);
    let result: T;
    try {
      result = await running.finally(() => callbacks.delete(running));
    } catch (error) {
      const loss = this.lossError(error);
      await this.release().catch((failure) => this.#connection.report(failure));
      throw loss ?? error;
    }
    const loss = this.lossError(undefined);
    await this.release().catch((failure) => {
      const warning = 'the work was done, but the lock is not released until the session ends';
      throw loss ?? withOutcome(failure, 'unknown', warning);
    });
    if (loss !== undefined) throw loss;
    return result;
  }

  /**
   * For a holder without a callback, which may never release a lost lock. If the session survives,
   * the znode would then block every contender. But a holder that cannot know of the loss is still
   * working, so its znode stays. A leader is assumed to know.
   */
  releaseWhenInDoubt(root: string, isLeader: boolean): this {
    this.isObserved = isLeader;
    this.#holder.root = root;
    this.#connection.holders.add(this.#holder);
    const onLoss = (): void => {
      if (this.loss?.reason !== 'in-doubt') return;
      const { session } = this;
      this.inDoubtAtMs = this.#connection.env.nowMs();
      if (this.isObserved) this.releaseAfterGrace();
      else lingering.set(session, (lingering.get(session) ?? new Map()).set(this, root));
    };
    this.onOver(onLoss);
    return this;
  }

  release(): Promise<void> {
    this.#connection.holders.delete(this.#holder);
    return this.deleteZnode();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Leaves out `signal`, because logging a lock does not tell its holder of a loss. */
  toJSON(): Pick<Lock, 'path' | 'token'> {
    return { path: this.path, token: this.token };
  }

  private deleteZnode(): Promise<void> {
    if (this.releasing === undefined) {
      const { session } = this.#znode;
      session.lease.expireIfDue();
      // Do not wait for the delete if the lock is lost: the ensemble is probably unreachable, and
      // the caller needs to learn of the loss promptly.
      const waitMs =
        this.loss === undefined
          ? session.client.sessionTimeoutMs * SESSION_TIMING.library.lease
          : 0;
      this.lose('released');
      for (const unlisten of this.#unlisten) unlisten();
      lingering.get(session)?.delete(this);
      this.releasing = awaitBriefly(
        this.#connection.env,
        deleteOwn(this.#connection, this.#znode),
        waitMs,
      );
    }
    return this.releasing;
  }

  private observe(): void {
    const holder = this.#holder;
    if (holder.isLost && holder.root !== undefined) this.#connection.holders.delete(holder);
    if (this.isObserved) return;
    this.isObserved = true;
    if (this.inDoubtAtMs !== undefined) this.releaseAfterGrace();
  }

  private releaseAfterGrace(startMs = this.#connection.env.nowMs()): void {
    const graceMs = this.session.client.sessionTimeoutMs * SESSION_TIMING.library.holderGrace;
    const waitMs = startMs + graceMs - this.#connection.env.nowMs();
    const release = () => void this.deleteZnode().catch((error) => this.#connection.report(error));
    // A timer can fire up to a millisecond early.
    if (waitMs > 0) this.#connection.env.after(Math.ceil(waitMs) + 1, release, 'background');
    else release();
  }

  private lossError(cause: unknown): PicketError | undefined {
    const loss = this.isHeld ? this.dismissal : this.loss;
    if (loss === undefined || loss.reason === 'released') return undefined;
    const warning = 'the work may have been done in part';
    return new PicketError('LockLost', { ...loss, outcome: 'unknown', warning, cause });
  }

  private lose(reason: Loss, explanation = LOSS_DETAILS[reason]): void {
    if (this.loss !== undefined) return;
    const cause = reason === 'closed' ? this.#connection.failure?.detail : undefined;
    const detail = explanation + (cause === undefined ? '' : `: ${cause}`);
    this.loss = { path: this.path, reason, detail };
    this.#holder.isLost = true;
    for (const cleanup of this.cleanups.splice(0)) cleanup();
    if (this.#holder.hasSignal) this.signalLoss();
  }

  /** An error and an event are costly, so they wait until the holder has asked for the signal. */
  private signalLoss(): void {
    if (this.loss === undefined || this.controller.signal.aborted) return;
    this.controller.abort(new PicketError('LockLost', this.loss));
  }

  /** Watches the znode or its twin until the release. Resolves to the first read. */
  private follow(path: string): Promise<Stat | null> {
    const { session } = this.#znode;
    const report = (error: unknown): void => {
      if (session.endReason !== undefined) this.lose(session.endReason);
      else if (isError(error)) this.#connection.report(error);
    };
    const onEvent = (event: ZnodeEvent): void => {
      if (event === 'changed') return void watch();
      this.lose(event);
      // The other one of the two would still block some clients.
      if (event === 'deleted') this.deleteZnode().catch(report);
    };
    const send = (it: ZooKeeperClient) => it.getData(path, session.watcher).catch(nullIfMissing);
    const watch = (): Promise<Stat | null> => {
      const read = this.#connection.read(path, NO_DEADLINE, send, session).then((reply) => {
        if (reply === null) onEvent('deleted');
        return reply && toStat(reply.stat);
      });
      read.catch(report);
      return read;
    };
    this.#unlisten.push(session.listen(path, onEvent));
    return watch();
  }
}
