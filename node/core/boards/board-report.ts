/**
 * What boards say of themselves to each other, and the picture of the whole ensemble that one peer
 * can draw from it.
 */
import type { Zxid } from '../zxid.ts';
import type { BoardFacts } from './board-facts.ts';

/** degraded: it serves, and another board should lead. failed: it has stopped, or has to. */
export const HEALTHS = ['sound', 'degraded', 'failed'] as const;
export type Health = (typeof HEALTHS)[number];

/** What a board said when it stopped. */
export interface BoardEnd {
  readonly sid: number;
  readonly reason: string;
  readonly agoMs: number;
}

/** A peer's words about its own board. */
export interface BoardReport {
  readonly sid: number;
  /** The name of the peer's present run. */
  readonly boot: string;
  readonly health: Health;
  /** A sentence for people; empty while the board is sound. */
  readonly reason: string;
  /** How long the board has been in this state: boards may have different clocks. */
  readonly forMs: number;
  readonly celsius: number | null;
  /** The medium of the journal, for people: `mmcblk0, 3 % used`; empty where nothing is known. */
  readonly card: string;
  readonly facts: BoardFacts;
  /** The last transaction in its tree. */
  readonly zxid: Zxid;
  /** The board wants to stop and asks whether the others can do without it. */
  readonly asksToGo: boolean;
  /** Last words of others that this peer has heard: a new leader may not have. */
  readonly ends: readonly BoardEnd[];
}

export const BOARD_ROLES = [
  'leading',
  'following',
  'observing',
  'looking',
  /** It waits until its board is well again: see docs/failures.md. */
  'waiting',
  /** Nothing is heard of it. */
  'offline',
] as const;
export type BoardRole = (typeof BOARD_ROLES)[number];

/** What a leader tells its learners of one board. Null: not known. */
export interface BoardNews {
  readonly sid: number;
  readonly role: BoardRole;
  readonly health: Health | null;
  readonly reason: string;
  readonly forMs: number | null;
  readonly celsius: number | null;
  readonly card: string | null;
  readonly facts: BoardFacts;
  /** Transactions that its tree lacks. */
  readonly behind: number | null;
  /** The name of the peer's last run, by which others can announce its end. */
  readonly boot: string | null;
  /** Without it, the others are a quorum in sync. */
  readonly isSpare: boolean;
}

/** One server of the ensemble as the peer that is asked knows it. Null: not known. */
export interface BoardView {
  readonly sid: number;
  readonly host: string;
  /** Where its clients connect, if the server line says so. */
  readonly clientPort: number | null;
  readonly isObserver: boolean;
  readonly role: BoardRole | null;
  /** Null beside a server of Apache ZooKeeper or an earlier Picket: they do not say. */
  readonly health: Health | null;
  readonly reason: string;
  /** When the present health began, milliseconds since 1970 on the clock of the peer asked. */
  readonly sinceMs: number | null;
  /**
   * When a waiting server rejoins, on the same clock; null: not while its readings stay as they
   * are. Only the waiting server itself reports this.
   */
  readonly rejoinsAtMs?: number | null;
  readonly celsius: number | null;
  readonly card: string | null;
  readonly facts: BoardFacts;
  /** Transactions that its tree lacks. */
  readonly behind: number | null;
  /**
   * Whether the others are a quorum in sync without it, as their leader says; null without one.
   */
  readonly isSpare: boolean | null;
}

export interface EnsembleView {
  /** The peer that draws this picture. */
  readonly askedSid: number;
  /** Null while there is none. */
  readonly leaderSid: number | null;
  /** By sid. */
  readonly boards: readonly BoardView[];
  /**
   * How many more boards may fail, whichever they are, and the rest is still a quorum. Null: this
   * peer has no leader that could say.
   */
  readonly mayFail: number | null;
}
