/**
 * The rules of repair and scrubbing, judged from the disk and the injected damage:
 * - Only injected damage is reported, and none survives two clean scrubs.
 * - A damaged server writes nothing until a leader and a majority have worked without it.
 * - The record is durable before a segment moves, and the server then starts without a vote.
 * - The damaged files of the last repair are kept, and no others. A disk gets three repairs.
 * - The journal is recoverable throughout a rewrite, and keeps its state.
 * - Damage remains in the end only if one of these rules forbids a repair.
 */
import { sidsWithRole } from '../../../node/core/zab/membership/configuration.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimDisk } from '../../helpers/storage/sim-disk.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimDrive } from '../world/sim-drive.ts';
import { readFlushed } from './acked-durable.ts';
import type { Amnesia } from './amnesia.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';

const RULE = 'repair';
const REPAIRS_MAX = 3;
/** Under a stable leader, a repair begins within this time. */
export const REPAIR_MS_MAX = 6000;

interface Card {
  repairs: number;
  wasSetAside: boolean;
  /** The data files when a repair made its first write; null once that repair has moved them. */
  filesBefore: readonly string[] | null;
  /** How many of the drive's damages were injected before the last clean scrub began. */
  scrubbedDamages: number;
}

interface Process {
  readonly card: Card;
  readonly startMs: number;
  isWaiting: boolean;
  mayRepair: boolean;
  /** The server's count of repairs when a rewrite seemed to begin; null if none did. */
  repairsBeforeRewrite: number | null;
  scrubs: number;
  /** The drive's damages before the current scrub began. */
  damages: number;
}

export class Repairs implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  private readonly scene: CheckerContext;
  private readonly amnesia: Amnesia;
  private readonly cards = new Map<SimDrive, Card>();
  private readonly processes = new Map<SimBoard, Process>();
  /** When each board last took a step with a vote and a leader. */
  private readonly activeMs = new Map<number, number>();
  /** Thrown after the event, because the server would take it for a disk error. */
  private violation: Violation | null = null;

  constructor(scene: CheckerContext, amnesia: Amnesia) {
    this.scene = scene;
    this.amnesia = amnesia;
  }

  onStart(board: SimBoard): void {
    const { drive, isWaitingForRepair: isWaiting } = board;
    const card = this.cards.get(drive) ?? {
      repairs: 0,
      wasSetAside: false,
      filesBefore: null,
      scrubbedDamages: 0,
    };
    const startMs = this.scene.ensemble.time.nowMs;
    const idle = { mayRepair: false, repairsBeforeRewrite: null, scrubs: 0 };
    const process = { card, startMs, isWaiting, damages: drive.damages, ...idle };
    this.cards.set(drive, card);
    this.processes.set(board, process);
    drive.onOperation = (operation) => this.beforeOperation(board, process, operation);
    const isEmpty = !isWaiting && board.peer?.peer.history.acceptedEpoch === 0;
    if (isEmpty && card.filesBefore !== null) this.checkSetAside(board, card);
    card.filesBefore = null;
    if (isWaiting && drive.damages === card.scrubbedDamages)
      this.fail(board, 'cannot start, although its data was intact or scrubbed');
    if (board.hasVote && (isWaiting || (card.wasSetAside && this.amnesia.isAmnesic(board))))
      this.fail(board, 'starts with a vote that it has not regained');
  }

  onZabStep(board: SimBoard): void {
    const { peer, drive } = board;
    const process = this.processes.get(board);
    if (process === undefined || peer === null) return;
    if (board.hasVote && peer.peer.leaderSid !== -1)
      this.activeMs.set(board.sid, this.scene.ensemble.time.nowMs);
    if (peer.role === 'leading')
      this.permitRepairs(sidsWithRole(peer.config.servers, 'participant'));
    const { state, scrubs, repairs } = peer.dataStatus;
    if (state !== 'intact' && drive.damages === 0)
      this.fail(board, 'reports intact data as damaged');
    if (process.isWaiting && state !== 'waiting') {
      process.isWaiting = false;
      this.checkSetAside(board, process.card);
    }
    if (process.card.wasSetAside && this.amnesia.isAmnesic(board) && !hasRecord(drive.disk))
      this.fail(board, 'has neither its vote nor the record');
    if (scrubs > process.scrubs) {
      if (state === 'intact') process.card.scrubbedDamages = process.damages;
      Object.assign(process, { scrubs, damages: drive.damages });
      this.onEvent('scrub');
    }
    const before = process.repairsBeforeRewrite;
    if (before !== null && state === 'intact' && peer.peer.flushPendingSinceMs === null) {
      process.repairsBeforeRewrite = null;
      // Regular snapshots can purge the damage before the rewrite begins.
      if (repairs > before) this.checkRewritten(board, process.card);
    }
  }

  afterEvent(): void {
    if (this.violation !== null) throw this.violation;
  }

  /** Call for a board that is still down with damaged data long after the faults. */
  checkUnrepaired(board: SimBoard): void {
    const markers = listFiles(board.drive.disk, /^repaired\./);
    if (markers.length >= REPAIRS_MAX || !board.hasSettledId) return;
    if (!board.isRunning) this.fail(board, `does not start: ${board.lastHalt?.reason}`);
    if ((this.scene.ensemble.leader?.peer?.roleMs ?? 0) > REPAIR_MS_MAX)
      this.fail(board, `is not repaired, although a leader serves: ${board.peer?.waitReason}`);
    this.afterEvent();
  }

  private permitRepairs(voters: readonly number[]): void {
    for (const process of this.processes.values()) {
      if (!process.isWaiting) continue;
      const active = voters.filter((sid) => (this.activeMs.get(sid) ?? 0) > process.startMs);
      process.mayRepair ||= 2 * active.length > voters.length;
    }
  }

  private beforeOperation(board: SimBoard, process: Process, operation: string): void {
    const { card } = process;
    const { disk } = board.drive;
    if (board.isWaitingForRepair) {
      if (!process.mayRepair) this.fail(board, 'changes its disk, but the others have no quorum');
      if (card.filesBefore === null) board.keepCopyOfCard();
      card.filesBefore ??= listFiles(disk, DATA_FILE);
      const hasMoved = listFiles(disk, DATA_FILE).length < card.filesBefore.length;
      if (hasMoved && !hasRecord(disk.durableView()))
        this.fail(board, 'moves files without a record');
    } else if (
      operation !== 'write' &&
      operation !== 'datasync' &&
      board.peer?.dataStatus.state === 'repairing'
    ) {
      if (!hasRecord(disk.durableView()))
        process.repairsBeforeRewrite ??= board.peer.dataStatus.repairs;
      const history = readFlushed(board, board.drive);
      if (history instanceof Error) this.fail(board, `breaks its journal: ${history.message}`);
    }
  }

  private checkSetAside(board: SimBoard, card: Card): void {
    const kept = listFiles(board.drive.disk, /\.damaged$/).join();
    const expected = card.filesBefore?.map((name) => `${name}.damaged`).join();
    if (kept !== expected) this.fail(board, `keeps ${kept || 'nothing'} instead of ${expected}`);
    card.filesBefore = null;
    card.wasSetAside = true;
    this.amnesia.onDataLost(board);
    this.countRepair(board, card, 'data set aside');
  }

  private checkRewritten(board: SimBoard, card: Card): void {
    const stored = readFlushed(board, board.drive);
    const zab = board.peer?.peer;
    if (zab === undefined) return;
    if (stored instanceof Error) return this.fail(board, `breaks its journal: ${stored.message}`);
    const { history, configurations } = zab;
    const members = configurations?.isReconfigured ? configurations.committed.text : null;
    const isKept = {
      proposals: (stored.txns.at(-1)?.zxid ?? stored.committed) === history.last,
      epochs:
        stored.promisedEpoch === history.acceptedEpoch &&
        stored.currentEpoch === history.currentEpoch,
      vote: stored.hasVote === history.hasVote,
      members: members === null || stored.members?.committed === members,
    };
    for (const [part, isSame] of Object.entries(isKept))
      if (!isSame) this.fail(board, `has lost its ${part} in a rewrite`);
    this.countRepair(board, card, 'data rewritten');
  }

  private countRepair(board: SimBoard, card: Card, event: CoverageEvent): void {
    card.repairs += 1;
    if (card.repairs > REPAIRS_MAX) this.fail(board, `repairs its disk ${card.repairs} times`);
    if (!board.config.repair.isEnabled) this.fail(board, 'repairs without picket.repair');
    this.onEvent(event);
  }

  private fail({ sid }: SimBoard, text: string): void {
    this.violation ??= new Violation(RULE, `board ${sid} ${text}`);
  }
}

const DATA_FILE = /\.(seg|snap)$/;

function listFiles(disk: SimDisk, pattern: RegExp): string[] {
  const names = [...disk.listSync('/data/journal'), ...disk.listSync('/data/snapshots')];
  return names.filter((name) => pattern.test(name));
}

function hasRecord(disk: SimDisk): boolean {
  return listFiles(disk, /^repair$/).length > 0;
}
