/**
 * How each board is, retained at the broker. Every peer speaks for its own board. The leader speaks
 * for a board that is silent. An Apache server never says how it is, so the leader clears that
 * word when the server is back. A peer that hears somebody else speak for its board says again how
 * it is, so the last word on a board that works is its own.
 */
import type { BoardView, EnsembleView } from '../core/boards/board-report.ts';
import type { Cancel, Clock } from '../core/clock.ts';
import { encodeBoard, isOwnBoardWord } from './envelope.ts';
import type { Outbox } from './outbox.ts';
import { peerBoardTopic } from './topics.ts';

/** For so long a board may be missing before the leader says so: after an election all are. */
const PATIENCE_MS = 3000;
/** A smaller change of temperature is sensor noise. */
const NOTABLE_CELSIUS = 2;

/** What this peer has to say of a board. */
interface Word {
  readonly payload: string;
  /** The same as long as nothing has happened that people want to hear of. */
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
  /** By sid: what is to be said, since when, and whether it has been said on this connection. */
  private readonly words = new Map<number, { gist: string; sinceMs: number; isSaid: boolean }>();
  private notedCelsius: number | null = null;
  private cancel: Cancel | null = null;

  constructor(base: string, sid: number, outbox: Outbox, clock: Clock) {
    this.base = base;
    this.sid = sid;
    this.outbox = outbox;
    this.clock = clock;
  }

  /** Where others may speak for this board. */
  get ownTopic(): string {
    return peerBoardTopic(this.base, this.sid);
  }

  show(view: EnsembleView): void {
    const isFirst = this.view === null;
    this.view = view;
    if (isFirst && this.maySpeak) this.resume();
    else this.speak();
  }

  /** The link is up, and the topic is this ensemble's. */
  resume(): void {
    this.maySpeak = true;
    if (this.view === null) return;
    this.outbox.subscribe(this.ownTopic, 1);
    this.repeat();
  }

  /** The broker may have lost what was published. */
  repeat(): void {
    for (const word of this.words.values()) word.isSaid = false;
    this.speak();
  }

  /** Something was published on `ownTopic`. */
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

  /** Null: the board speaks for itself, or another peer for it. */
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
    // An empty payload clears what a leader has said.
    return health === null ? { payload: '', gist, delayMs: PATIENCE_MS } : null;
  }

  /** Changes when the retained figures of this server's own board have gone stale. */
  private figuresOf({ celsius, card, rejoinsAtMs }: BoardView): string {
    const change = Math.abs((celsius ?? Infinity) - (this.notedCelsius ?? -Infinity));
    if (change >= NOTABLE_CELSIUS) this.notedCelsius = celsius;
    return ` ${this.notedCelsius} ${card} ${Math.round((rejoinsAtMs ?? 0) / 1000)}`;
  }

  private forget(sid: number): number {
    this.words.delete(sid);
    return Number.POSITIVE_INFINITY;
  }

  /** Publishes a word that is new and has been true for long enough. Returns when that will be. */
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
