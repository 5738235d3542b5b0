/**
 * An election that follows its contenders' health. The queue alone decides who leads, as for every
 * other client. An unhealthy contender says so in its twin, and gives way to a healthy one only by
 * joining the queue again. So wrong or late health can cost time, but never adds a leader.
 */
import os from 'node:os';
import { formatTwinText, problemOfTwin, twinOf } from '../../../core/locks/twins.ts';
import { pluralize } from '../../../core/quantities.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { childPath, nameOf } from '../../../core/tree/path.ts';
import { hasCode } from '../../session/client-error.ts';
import { delay } from '../../session/environment.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { LeadOptions } from '../api.ts';
import { BOOLEAN, FUNCTION, integer, type Rules } from '../arguments.ts';
import type { Connection } from '../connection.ts';
import { type Deadline, NO_DEADLINE, until } from '../deadline.ts';
import { isError, PicketError } from '../errors.ts';
import { readZnode } from '../reads.ts';
import { toBytes } from '../records.ts';
import type { Watches } from '../watches.ts';
import { ContenderHealth } from './contender-health.ts';
import { ElectionMoves } from './election-moves.ts';
import type { HeldLock } from './held-lock.ts';
import { acquireLock, CONTENDER_RULES, MARKERS, readQueue, waitDeadline } from './locks.ts';

export const LEAD_RULES: Rules = {
  ...CONTENDER_RULES,
  boardHealth: BOOLEAN,
  check: FUNCTION,
  checkIntervalMs: integer(1),
  checkTimeoutMs: integer(1),
  onHealth: FUNCTION,
};

const CHECK_INTERVAL_MS_DEFAULT = 5000;
const REVIEW_MS = 1000;
/** A refused write wears the disks too. */
const AFTER_ERROR_MS = 30_000;
/**
 * A leader waits this long before it moves, so that contenders with the same fault can say so.
 * Their boards read the firmware up to 10 s later, and three polls of a second follow.
 */
const SHARED_FAULT_MS = 13_000;

export function acquireLeadership(
  watches: Watches,
  path: string,
  options: LeadOptions,
): Promise<HeldLock> {
  if (options.boardHealth || options.check) return new Candidate(watches, path, options).acquire();
  return acquireLock(watches.connection, path, MARKERS.leader, options);
}

class Candidate {
  private readonly watches: Watches;
  private readonly connection: Connection;
  private readonly path: string;
  private readonly options: LeadOptions;
  private readonly health: ContenderHealth;
  private readonly moves: ElectionMoves;
  private readonly stopped = new AbortController();
  private own: HeldLock | undefined;
  /** From `accepted` on, only the application may release `own`. */
  private state: 'waiting' | 'accepted' | 'leading' = 'waiting';
  /** The data of its twin. */
  private twinText = '';
  /** Whether a healthy contender is behind this one. Any change of the queue clears it. */
  private successor: Promise<boolean> | undefined;
  private unwatch: (() => void) | undefined;
  /** Since when it has had both a reason to step down and a successor. */
  private dueSinceMs: number | undefined;
  private lastTopic = 'healthy';
  private lastError = '';

  constructor(watches: Watches, path: string, options: LeadOptions) {
    this.watches = watches;
    this.connection = watches.connection;
    this.path = path;
    this.options = options;
    this.health = ContenderHealth.of(this.connection, path, options);
    this.moves = new ElectionMoves(this.connection, path, options.acl);
  }

  async acquire(): Promise<HeldLock> {
    const { connection, path, options, health } = this;
    const deadline = waitDeadline(connection, options);
    const check = () => health.runCheck(options, this.state === 'leading', this.stopped.signal);
    try {
      if (options.boardHealth) await health.askBoard(deadline);
      if (options.check) await until(deadline, check());
      if (options.check) this.repeat(options.checkIntervalMs ?? CHECK_INTERVAL_MS_DEFAULT, check);
      this.repeat(REVIEW_MS, () => this.review());
      const lock = await acquireLock(connection, path, MARKERS.leader, options, deadline, path, {
        twinData: () => this.prepareTwin(),
        onQueued: (own) => {
          this.own = own;
        },
        accepts: (own) => this.accepts(own, deadline),
      });
      this.state = 'leading';
      lock.onOver(() => this.stop());
      return lock;
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  private stop(): void {
    this.stopped.abort();
    this.unwatch?.();
    this.unwatch = undefined;
  }

  private repeat(pauseMs: number, step: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      const pause = (ms: number) => delay(this.connection.env, ms, this.stopped.signal);
      for (;;) {
        await pause(pauseMs);
        await step().catch((error) => (this.report(error) ? pause(AFTER_ERROR_MS) : undefined));
      }
    };
    run().catch(() => undefined);
  }

  /** False for a lost contender or session, which the wait for the lock deals with. */
  private report(error: unknown): boolean {
    this.successor = undefined;
    if (this.stopped.signal.aborted || isError(error, 'NoNode', 'SessionExpired')) return false;
    const why = this.health.problem?.detail ?? 'healthy again';
    const detail = `${why}, but the ACL keeps the election from following health; grant "cdrw"`;
    const explained = new PicketError('NoAuth', { path: this.path, detail, cause: error });
    if (`${error}` !== this.lastError)
      this.connection.report(isError(error, 'NoAuth') ? explained : error);
    this.lastError = `${error}`;
    return true;
  }

  private prepareTwin(): Uint8Array {
    this.own = undefined;
    this.state = 'waiting';
    this.successor = undefined;
    this.twinText = this.currentText;
    return toBytes(this.twinText);
  }

  private get currentText(): string {
    return formatTwinText(this.options.id ?? os.hostname(), this.health.problem?.summary);
  }

  private async accepts(own: HeldLock, deadline: Deadline): Promise<boolean> {
    const { problem } = this.health;
    if (problem && (await this.findSuccessor(own, deadline))) {
      this.say('standing back', problem.detail);
      return false;
    }
    if (problem) this.say('unhealthy', problem.detail);
    this.state = 'accepted';
    return true;
  }

  private async review(): Promise<void> {
    const { health, options, state, own } = this;
    if (options.boardHealth) await health.askBoard(NO_DEADLINE);
    if (own === undefined || own.isOver || state === 'accepted') return;
    if (own !== this.own || state !== this.state) return;
    if (this.currentText !== this.twinText) await this.publish(own);
    const { problem } = health;
    if (problem === undefined) {
      this.unwatch?.();
      [this.unwatch, this.successor, this.dueSinceMs] = [undefined, undefined, undefined];
      return this.say('healthy');
    }
    const hasSuccessor = await this.watchSuccessor(own);
    if (state === 'leading') return await this.reviewLeadership(own, problem.detail, hasSuccessor);
    this.say('standing back', problem.detail);
    // Moving back before its turn keeps observers from ever seeing it as the leader.
    if (hasSuccessor && own === this.own && this.state === 'waiting') await own.release();
  }

  private async reviewLeadership(own: HeldLock, why: string, hasSuccessor: boolean): Promise<void> {
    const { health } = this;
    const nowMs = this.connection.env.nowMs();
    this.dueSinceMs = health.isLasting && hasSuccessor ? (this.dueSinceMs ?? nowMs) : undefined;
    if (!health.isLasting) return this.say('unhealthy', why);
    if (this.dueSinceMs === undefined)
      return this.say('still leading, because no healthy contender waits', why);
    if (!health.keepsFailing) {
      if (nowMs - this.dueSinceMs < SHARED_FAULT_MS) return;
      const waitMs = await this.moves.claim(own, () => this.publish(own));
      const minutes = pluralize(Math.ceil(waitMs / 60_000), 'minute');
      const topic = 'still leading, because the election has moved recently';
      if (waitMs > 0) return this.say(topic, `${why}; it may move again in ${minutes}`);
    }
    if (own.isOver) return;
    this.say('stepping down', why);
    this.stop();
    own.stepDown(`stepping down: ${why}`);
  }

  /** Resolves to the time of the write. */
  private async publish(own: HeldLock): Promise<number> {
    const [twin = '', text] = [twinOf(own.path), this.currentText];
    const write = (client: ZooKeeperClient) => client.setData(twin, toBytes(text), -1);
    const { mtime } = await this.connection.read(twin, NO_DEADLINE, write, own.session);
    if (own === this.own) this.twinText = text;
    return mtime;
  }

  private watchSuccessor(own: HeldLock): Promise<boolean> {
    const forget = (): void => {
      this.successor = undefined;
    };
    if (this.unwatch === undefined && !this.stopped.signal.aborted) {
      const unwatch = this.watches.subscribe(this.path, {
        isRecursive: true,
        onEvent: forget,
        onError: (error) => {
          unwatch();
          this.unwatch = undefined;
          this.report(error);
        },
      });
      this.unwatch = unwatch;
    }
    this.successor ??= this.findSuccessor(own, NO_DEADLINE);
    return this.successor;
  }

  /** A contender without a readable twin, such as Curator's or kazoo's, counts as healthy. */
  private findSuccessor(own: HeldLock, deadline: Deadline): Promise<boolean> {
    const { path } = this;
    const find = async (client: ZooKeeperClient): Promise<boolean> => {
      const names = await readQueue(client, path);
      const position = names.indexOf(nameOf(own.path));
      for (const name of position === -1 ? [] : names.slice(position + 1))
        if (await isHealthy(client, childPath(path, name))) return true;
      return false;
    };
    return this.connection.read(path, deadline, find, own.session);
  }

  /** Says each thing once. */
  private say(topic: string, why?: string): void {
    if (topic === this.lastTopic) return;
    this.lastTopic = topic;
    const tell = async () =>
      await this.options.onHealth?.(why ? `${topic}: ${why}` : 'healthy again');
    tell().catch((error) => this.connection.report(error));
  }
}

/** False also if the contender has left. */
async function isHealthy(client: ZooKeeperClient, contender: string): Promise<boolean> {
  try {
    const twin = await readZnode(client, twinOf(contender) ?? contender);
    if (twin !== null) return problemOfTwin(twin.text()) === undefined;
    return (await client.exists(contender)) !== null;
  } catch (error) {
    if (hasCode(error, ErrorCode.noAuth)) return true;
    throw error;
  }
}
