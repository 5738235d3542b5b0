/** The boards and clients of one run, and what the operator knows about them. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { Board, type BoardEnvironment, type CommandResult, PORTS } from './board.ts';
import { Clients, type Write } from './clients.ts';
import type { Visitor } from './visitors.ts';

export const BOARD_COUNT = 5;

const WAIT_MS = 45_000;
const POLL_MS = 200;

export type Role = 'participant' | 'observer';
export type Members = ReadonlyMap<Board, Role>;

/** One thing that the operator can do now. */
export interface Choice {
  readonly args: readonly (string | number)[];
  readonly run: () => Promise<void>;
}

/** Lists the variants of an operation that the ensemble should survive in its present state. */
export type Operation = (site: Site) => Choice[];

export interface Backup {
  readonly file: string;
  readonly zxid: Zxid;
  readonly discarded: Set<Write>;
}

/** The ensemble that a board was in when a recovery left it out. */
export interface FormerEnsemble {
  readonly members: Members;
  readonly hosts: readonly string[];
  /** Its boards that would still serve together. */
  readonly intact: Set<Board>;
  /** Its boards that knew its last members. */
  readonly informed: readonly Board[];
}

/** A copy of a board's card. */
export interface Image {
  readonly directory: string;
  readonly sid: number;
  readonly keyStep: number;
  /** The board was the only voter. */
  readonly isAlone: boolean;
}

export class Site {
  readonly env: BoardEnvironment;
  readonly boards: readonly Board[];
  readonly clients: Clients;
  /** Adds to the summary. */
  readonly count: (what: string, amount?: number) => void;
  /** Members that stay down until a repair, each with the members that it last knew. */
  readonly down = new Map<Board, Members>();
  readonly lost = new Map<Board, FormerEnsemble>();
  /** Only those of the present ensemble. */
  readonly images = new Map<Board, Image>();
  members: Members = new Map();
  backup: Backup | undefined;
  /** Whom a closed ensemble must admit; undefined after a return to an earlier state. */
  admitted: Set<Visitor> | undefined = new Set();
  keyStep = 0;
  votersMin = 2;
  /** `picket.voters`; 0 if that and `picket.repair` are off. */
  votersMax = 0;
  /** Dynamic reconfiguration is off, as it is by default. */
  isStatic = false;
  /** `picket init` founded the ensemble, so files are edited only where a message asks for it. */
  isJoined = false;
  /** Where to interrupt the present step's command, until that has happened. */
  interruptAt: number | undefined;
  private addressCount = 0;

  constructor(env: BoardEnvironment, count: Site['count']) {
    this.env = env;
    this.count = count;
    this.boards = Array.from({ length: BOARD_COUNT }, (_, index) => new Board(index + 1, env));
    this.clients = new Clients(this.boards);
  }

  get memberBoards(): Board[] {
    return this.boards.filter((board) => this.members.has(board));
  }

  get running(): Board[] {
    return this.memberBoards.filter((board) => !this.down.has(board));
  }

  /** The members that must serve. */
  get healthy(): Board[] {
    return this.memberBoards.filter((board) => !this.hasFault(board));
  }

  /** The board on which the operator types commands for the whole ensemble. */
  get console(): Board {
    const [board] = this.healthy;
    if (board === undefined) throw new Error('no healthy member is left');
    return board;
  }

  hasFault(board: Board): boolean {
    if (!this.members.has(board)) return false;
    return this.down.has(board) || board.blockedPort !== undefined || !this.hasKey(board);
  }

  /** Adjacent steps of a rotation work together. */
  hasKey(board: Board): boolean {
    return this.keyStep - board.keyStep < 2;
  }

  /** Whether the other healthy members are a quorum. */
  canSpare(board: Board): boolean {
    return isQuorum(
      this.members,
      this.healthy.filter((it) => it !== board),
    );
  }

  /** Joins server lines, without their roles if those can change at any time. */
  comparable(lines: readonly string[]): string {
    const text = lines.toSorted().join();
    return this.votersMax === 0 ? text : text.replace(/:(participant|observer)/g, '');
  }

  newAddress(): string {
    this.addressCount += 1;
    return `10.77.0.${20 + (this.addressCount % 230)}`;
  }

  takeInterruption(): number | undefined {
    const { interruptAt } = this;
    this.interruptAt = undefined;
    return interruptAt;
  }

  /** Waits for a condition, but fails at once if a server crashes or a client sees a violation. */
  async until(
    rule: string,
    what: () => string,
    condition: () => Promise<boolean> | boolean,
  ): Promise<void> {
    const deadlineMs = performance.now() + WAIT_MS;
    // A condition may run the commands of a remedy, whose time is not the servers' fault.
    let longestCheckMs = 0;
    for (;;) {
      const startMs = performance.now();
      const isMet = await condition();
      longestCheckMs = Math.max(longestCheckMs, performance.now() - startMs);
      if (this.clients.violation !== undefined) throw this.clients.violation;
      for (const { crash } of this.boards) if (crash) throw new Violation('no crash', crash);
      if (isMet) return;
      if (performance.now() > deadlineMs + longestCheckMs)
        throw new Violation(rule, `waited ${WAIT_MS / 1000} s for ${what()}`);
      await delay(POLL_MS);
    }
  }

  /** Starts servers, and waits until each has answered or refused to run. */
  async start(...boards: Board[]): Promise<void> {
    for (const board of boards) board.start();
    for (const board of boards) {
      const hasStarted = async () => !board.isRunning || (await board.view()) !== undefined;
      await this.until('availability', () => `server ${board.sid} to start`, hasStarted);
    }
  }
}

export function choice(args: Choice['args'], run: Choice['run']): Choice {
  return { args, run };
}

export function votersOf(members: Members): Board[] {
  return [...members.keys()].filter((board) => members.get(board) === 'participant');
}

export function isQuorum(members: Members, boards: readonly Board[]): boolean {
  const voters = votersOf(members);
  return 2 * voters.filter((board) => boards.includes(board)).length > voters.length;
}

export function lineOf({ sid, host }: Board, role: Role): string {
  return `server.${sid}=${host}:${PORTS.quorum}:${PORTS.election}:${role}`;
}

export function linesOf(members: Members): string[] {
  return Array.from(members, ([board, role]) => lineOf(board, role)).sort();
}

export async function stopAll(boards: readonly Board[], signal?: 'SIGKILL'): Promise<void> {
  await Promise.all(boards.map((board) => board.stop(signal)));
}

/** Returns the output of a command that must have succeeded. */
export function expectSuccess({ code, text }: CommandResult): string {
  if (code !== 0) throw new Violation('command', `exit code ${code}: ${text.trim()}`);
  return text;
}
