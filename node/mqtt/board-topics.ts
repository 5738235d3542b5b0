/**
 * Publishes each board's health as a retained message. Every server publishes its own board, and
 * the leader publishes for offline boards. An Apache ZooKeeper server never reports its health, so
 * the leader clears its message when it returns. If another server publishes on a server's board
 * topic, that server republishes, so a running board always overwrites reports by others.
 */
import type { BoardView, EnsembleView } from '../core/boards/board-report.ts';
import type { Cancel, Clock } from '../core/clock.ts';
import { encodeBoard, isOwnBoardWord } from './envelope.ts';
import type { Outbox } from './outbox.ts';
import { peerBoardTopic } from './topics.ts';

/** Grace period before the leader reports a board offline. All appear offline after an election. */
const PATIENCE_MS = 3000;
/** Smaller temperature changes are sensor noise. */
const NOTABLE_CELSIUS = 2;

/** A status message for one board. */
interface Word {
  readonly payload: string;
  /** Changes only when there is something worth republishing. */
  readonly gist: string;
  readonly delayMs: number;
}

export class BoardTopics {
  private readonly base: string;
  private readonly sid: number;
  private readonly outbox: Outbox;
  private readonly clock: Clock;
  private maySpeak = false;
  private view: EnsembleView | null = null;
  /** By sid: the current status, when it began, and whether it was sent on this connection. */
  private readonly words = new Map<number, { gist: string; sinceMs: number; isSaid: boolean }>();
  private notedCelsius: number | null = null;
  private cancel: Cancel | null = null;

  constructor(base: string, sid: number, outbox: Outbox, clock: Clock) {
    this.base = base;
    this.sid = sid;
    this.outbox = outbox;
    this.clock = clock;
  }

  /** This board's topic, on which the leader may also publish. */
  get ownTopic(): string {
    return peerBoardTopic(this.base, this.sid);
  }

  show(view: EnsembleView): void {
    const isFirst = this.view === null;
    this.view = view;
    if (isFirst && this.maySpeak) this.resume();
    else this.speak();
  }

  /** Call when the link is up and this ensemble owns the topic. */
  resume(): void {
    this.maySpeak = true;
    if (this.view === null) return;
    this.outbox.subscribe(this.ownTopic, 1);
    this.repeat();
  }

  /** Republishes everything, in case the broker lost it. */
  repeat(): void {
    for (const word of this.words.values()) word.isSaid = false;
    this.speak();
  }

  /** Handles a message on `ownTopic`. */
  heard(payload: Uint8Array): void {
    const own = this.words.get(this.sid);
    if (own === undefined || isOwnBoardWord(payload)) return;
    own.isSaid = false;
    this.speak();
  }

  pause(): void {
    this.cancel?.();
    this.maySpeak = false;
  }

  private speak(): void {
    this.cancel?.();
    if (this.view === null || !this.maySpeak) return;
    const nowMs = this.clock.monotonicMs();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const board of this.view.boards) {
      const word = this.wordOn(board, this.view);
      const atMs = word === null ? this.forget(board.sid) : this.say(board.sid, word, nowMs);
      dueMs = Math.min(dueMs, atMs);
    }
    if (dueMs === Number.POSITIVE_INFINITY) return;
    this.cancel = this.clock.after(Math.max(0, dueMs - nowMs), () => this.speak());
  }

  /** Null if this server is not responsible for publishing the board's status. */
  private wordOn(board: BoardView, { leaderSid }: EnsembleView): Word | null {
    const { sid, role, health, reason } = board;
    const isOwn = sid === this.sid;
    const gist = `${role === 'offline'} ${health} ${reason}`;
    if (isOwn) {
      const word = { payload: encodeBoard(board), gist: gist + this.figuresOf(board), delayMs: 0 };
      return health === null ? null : word;
    }
    if (leaderSid !== this.sid) return null;
    if (role === 'offline') {
      const delayMs = health === 'failed' ? 0 : PATIENCE_MS;
      return { payload: encodeBoard(board, this.sid), gist, delayMs };
    }
    // An empty payload clears the message that a leader published.
    return health === null ? { payload: '', gist, delayMs: PATIENCE_MS } : null;
  }

  /** Changes when the retained readings of this server's own board are stale. */
  private figuresOf({ celsius, card, rejoinsAtMs }: BoardView): string {
    const change = Math.abs((celsius ?? Infinity) - (this.notedCelsius ?? -Infinity));
    if (change >= NOTABLE_CELSIUS) this.notedCelsius = celsius;
    return ` ${this.notedCelsius} ${card} ${Math.round((rejoinsAtMs ?? 0) / 1000)}`;
  }

  private forget(sid: number): number {
    this.words.delete(sid);
    return Number.POSITIVE_INFINITY;
  }

  /** Publishes a new status once its delay has passed. Returns when it is due, or Infinity. */
  private say(sid: number, { payload, gist, delayMs }: Word, nowMs: number): number {
    const before = this.words.get(sid);
    const word = before?.gist === gist ? before : { gist, sinceMs: nowMs, isSaid: false };
    this.words.set(sid, word);
    if (word.isSaid) return Number.POSITIVE_INFINITY;
    if (nowMs < word.sinceMs + delayMs) return word.sinceMs + delayMs;
    this.outbox.publish(peerBoardTopic(this.base, sid), payload, true);
    word.isSaid = true;
    return Number.POSITIVE_INFINITY;
  }
}
