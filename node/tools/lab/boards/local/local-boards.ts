/**
 * Injects and undoes faults on local boards (plain processes or virtual boards). A board's state is
 * derived from all active faults, so undoing one fault leaves the others in effect.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { formatHostPort } from '../../../../client/session/connect-string.ts';
import { errorCode } from '../../../../core/system-error.ts';
import { readJournal } from '../../../../storage/log/journal/journal-reader.ts';
import { JOURNAL_NAME, snapshotDirectoryOf } from '../../../../storage/log/layout.ts';
import { OsDisk } from '../../../../storage/log/os-disk.ts';
import {
  type BoardKind,
  type Boards,
  BoardsError,
  type FaultSupport,
  type FaultTiming,
  type InjectionHandle,
  type Journal,
  type ValueOrReason,
} from '../boards.ts';
import { PICKET_MAIN } from '../commands.ts';
import { type Fault, type FaultKind, sidsOf } from '../faults.ts';
import { OperationQueue } from '../operation-queue.ts';
import { computeCardSpeed } from '../speed/card-speed.ts';
import { damageJournal } from './damage-journal.ts';
import { checkDiskSpace } from './disk-space.ts';
import { checkFaultSupport } from './fault-support.ts';
import { LocalBoard, type LocalEnvironment } from './local-board.ts';
import { COOL_CELSIUS, setTemperature } from './sensors.ts';
import { CAN_FREEZE } from './server-service.ts';
import { computeWiring } from './wiring.ts';

const SERVER_DOWN_FAULTS: readonly FaultKind[] = ['power', 'kill', 'stop', 'damage'];
/** A halt for one of these faults is recorded in `/run` and triggers the rejoin backoff. */
const RECORDED_HALT_FAULTS: readonly FaultKind[] = ['heat', 'readOnlyCard'];

type BoardAction = (board: LocalBoard) => Promise<void>;

export class LocalBoards implements Boards {
  readonly kind: BoardKind;
  readonly all: readonly LocalBoard[];
  private readonly localEnv: LocalEnvironment;
  private readonly faults: Fault[] = [];
  private readonly queue = new OperationQueue();
  private isStarted = false;

  constructor(localEnv: LocalEnvironment) {
    const { kind, layout } = localEnv.options;
    this.kind = kind;
    this.localEnv = localEnv;
    this.all = layout.boards.map((spec, index) => new LocalBoard(index + 1, spec, localEnv));
  }

  start(): Promise<void> {
    return this.queue.run(async () => {
      this.isStarted = true;
      for (const board of this.all) this.startServer(board);
    });
  }

  support(fault: Fault): FaultSupport {
    const programs = this.boardsOf(fault).map(({ program }) => program);
    return checkFaultSupport(fault, programs, this.localEnv.options);
  }

  async inject(fault: Fault): Promise<InjectionHandle> {
    const support = this.support(fault);
    if (support.level === 'none') throw new BoardsError(support.reason);
    const requestedMs = performance.now();
    const atMs = await this.queue.run(() => this.startFault(fault));
    // A graceful stop takes time, and other faults may be injected in the meantime.
    if (fault.kind === 'stop')
      await this.forEachBoard(fault, ({ server }) => server.stop('SIGTERM'));
    let undoResult: Promise<FaultTiming> | undefined;
    return { requestedMs, atMs, undo: () => (undoResult ??= this.undo(fault)) };
  }

  /** Leaves zoo.cfg unchanged, so a restart tests that the members in the journal override it. */
  async replace(leaving: number, joining: number): Promise<void> {
    const { run, hardware } = this.localEnv;
    const { host, quorumPort, electionPort } = hardware.peerAddress(joining, joining);
    const line = `server.${joining}=${host}:${quorumPort}:${electionPort}`;
    const servers = this.all.filter((board) => !this.hasFault(board, 'power'));
    const { config, login } = this.board(joining).files;
    await run.execute(`replace board ${leaving}`, [
      process.execPath,
      ...[PICKET_MAIN, 'members', 'replace', `${leaving}`, line],
      ...['--server', servers.map(({ client }) => formatHostPort(client)).join()],
      ...['--config', config, '--login-file', login],
    ]);
  }

  revive(): void {
    for (const board of this.all) {
      if (CAN_FREEZE) board.server.signal('SIGCONT');
      this.startServer(board);
    }
  }

  pidOf(sid: number): number | undefined {
    return this.board(sid).server.pid;
  }

  log(sid: number, lines: number): ValueOrReason<readonly string[]> {
    return readLog(this.board(sid), lines);
  }

  readNewLogLines(sid: number): readonly string[] {
    return this.board(sid).log.readNewLines();
  }

  dataDir(sid: number): ValueOrReason<string> {
    return { value: this.board(sid).dataDir };
  }

  journals(): Promise<ReadonlyMap<number, ValueOrReason<Journal>>> {
    return this.queue.run(async () => {
      await this.killServers();
      checkDiskSpace(this.all.length, 'running');
      return new Map(this.all.map((board) => [board.sid, readBoardJournal(board)]));
    });
  }

  async close(): Promise<void> {
    await this.queue.close();
    // A process cannot exit while the kernel waits for its card.
    for (const board of this.all) board.setCardSpeed(undefined);
    await this.killServers();
    this.localEnv.hardware.close();
    await this.localEnv.run.close();
  }

  board(sid: number): LocalBoard {
    const board = this.all[sid - 1];
    if (board !== undefined) return board;
    throw new BoardsError(`there is no board ${sid}: use a number from 1 to ${this.all.length}`);
  }

  /** Resolves to the time at which the fault took effect. */
  private async startFault(fault: Fault): Promise<number> {
    const newlyAffected = this.boardsOf(fault).filter((board) => !this.hasFault(board, fault.kind));
    this.faults.push(fault);
    const startMs = performance.now();
    await this.applyActiveFaults(fault);
    await Promise.all(newlyAffected.map((board) => this.applyFault(fault.kind, board)));
    // For clients, a server is down as soon as it is signaled, so the remaining steps do not count.
    return SERVER_DOWN_FAULTS.includes(fault.kind) ? startMs : performance.now();
  }

  private async applyFault(kind: FaultKind, board: LocalBoard): Promise<void> {
    if (RECORDED_HALT_FAULTS.includes(kind)) board.hasCooled = false;
    if (kind === 'power') await this.cutPower(board);
    if (kind === 'kill' || kind === 'damage') await board.server.stop('SIGKILL');
    if (kind === 'damage') damageJournal(board);
    if (kind === 'readOnlyCard') await this.localEnv.hardware.cards?.makeReadOnly(board.sid);
    if (kind === 'forgetfulCard') {
      // Suspend the server so that the copy is consistent.
      board.server.freeze(true);
      await replaceDirectory(board.files.persistedDataDir, board.dataDir);
      this.updateBoard(board);
    }
  }

  private async cutPower(board: LocalBoard): Promise<void> {
    const { hardware } = this.localEnv;
    await hardware.cutPower(board.sid, () => board.server.stop('SIGKILL'));
    board.clearRunDir();
    if (this.hasFault(board, 'forgetfulCard')) {
      await replaceDirectory(board.dataDir, board.files.persistedDataDir);
      await hardware.cards?.flush(board.sid);
    }
    if (this.hasFault(board, 'readOnlyCard')) await hardware.cards?.makeReadOnly(board.sid);
  }

  private async undo(fault: Fault): Promise<FaultTiming> {
    const requestedMs = performance.now();
    if (this.queue.isClosed) return { requestedMs, atMs: requestedMs };
    await this.queue.run(async () => {
      this.faults.splice(this.faults.indexOf(fault), 1);
      await this.applyActiveFaults(fault);
      await this.forEachBoard(fault, (board) => this.repairBoard(fault, board));
    });
    return { requestedMs, atMs: performance.now() };
  }

  private async repairBoard(fault: Fault, board: LocalBoard): Promise<void> {
    if (fault.kind === 'stop') board.change(fault.change ?? {});
    if (SERVER_DOWN_FAULTS.includes(fault.kind)) this.startServer(board);
    if (fault.kind === 'heat' && !RECORDED_HALT_FAULTS.some((kind) => this.hasFault(board, kind))) {
      // Erase the record of the halt, or the rejoin backoff would exceed the lab's timeout.
      board.hasCooled = true;
      board.clearRunDir();
    }
    if (fault.kind === 'readOnlyCard' && !this.hasFault(board, fault.kind)) {
      await board.server.stop('SIGKILL');
      await this.localEnv.hardware.cards?.repair(board.sid);
      board.clearRunDir();
      this.startServer(board);
    }
  }

  private async applyActiveFaults(changedFault: Fault): Promise<void> {
    checkDiskSpace(this.all.length, 'running');
    for (const board of this.boardsOf(changedFault)) {
      this.updateCardSpeed(board);
      this.updateBoard(board);
      if (changedFault.kind !== 'heat') continue;
      const heat = this.faultsOf(board).findLast((fault) => fault.kind === 'heat');
      setTemperature(board.files.sensors, heat?.celsius ?? COOL_CELSIUS);
    }
    await this.localEnv.hardware.connect(computeWiring(this.faults));
  }

  private updateBoard(board: LocalBoard): void {
    board.server.freeze(this.hasFault(board, 'hang') || this.hasFault(board, 'power'));
    let clockAheadMs = 0;
    for (const fault of this.faultsOf(board)) {
      if (fault.kind === 'clock') clockAheadMs += fault.byMs;
    }
    const isReadOnly =
      this.localEnv.hardware.cards === undefined && this.hasFault(board, 'readOnlyCard');
    board.setCondition({ clockAheadMs, isReadOnly });
  }

  private updateCardSpeed(board: LocalBoard): void {
    // Without power, only the lab uses the card, to remount it.
    const faults = this.hasFault(board, 'power') ? [] : this.faultsOf(board);
    board.setCardSpeed(computeCardSpeed(faults));
  }

  private startServer(board: LocalBoard): void {
    if (this.isStarted && !SERVER_DOWN_FAULTS.some((kind) => this.hasFault(board, kind)))
      board.server.start();
  }

  private async killServers(): Promise<void> {
    this.isStarted = false;
    // Suspend all servers first, or the last ones to be killed would start an election.
    for (const { server } of this.all) server.freeze(true);
    await Promise.all(this.all.map(({ server }) => server.stop('SIGKILL')));
    for (const board of this.all) this.updateBoard(board);
  }

  private hasFault(board: LocalBoard, kind: FaultKind): boolean {
    return this.faultsOf(board).some((fault) => fault.kind === kind);
  }

  private faultsOf({ sid }: LocalBoard): Fault[] {
    return this.faults.filter((fault) => sidsOf(fault).includes(sid));
  }

  private boardsOf(fault: Fault): LocalBoard[] {
    return [...new Set(sidsOf(fault))].map((sid) => this.board(sid));
  }

  private async forEachBoard(fault: Fault, action: BoardAction): Promise<void> {
    await Promise.all(this.boardsOf(fault).map(action));
  }
}

async function replaceDirectory(target: string, source: string, triesLeft = 3): Promise<void> {
  await fs.promises.rm(target, { recursive: true, force: true });
  try {
    const filter = (file: string): boolean => !fs.lstatSync(file).isSocket();
    await fs.promises.cp(source, target, { recursive: true, filter });
  } catch (error) {
    // Retry on ENOENT: a rename that the server began before its suspension can finish mid-copy.
    if (errorCode(error) !== 'ENOENT' || triesLeft === 0) throw error;
    await replaceDirectory(target, source, triesLeft - 1);
  }
}

function readLog({ files, name }: LocalBoard, lines: number): ValueOrReason<readonly string[]> {
  if (!fs.existsSync(files.log)) return { reason: `the log of ${name} was removed with its run` };
  const all = fs.readFileSync(files.log, 'utf8').split('\n').filter(Boolean);
  return { value: all.slice(Math.max(0, all.length - lines)) };
}

/** The server must have exited. */
function readBoardJournal({ sid, name, dataDir, program }: LocalBoard): ValueOrReason<Journal> {
  if (program === 'apache') return { reason: `${name} stores its data in ZooKeeper's format` };
  try {
    const reading = readJournal({
      disk: new OsDisk(),
      directory: path.join(dataDir, JOURNAL_NAME),
      snapshotDirectory: snapshotDirectoryOf({ dataDir }),
      sid,
    });
    if (reading === null) return { reason: `${name} has no journal` };
    return { value: { base: reading.history.snapshotZxid, entries: reading.history.txns } };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return { reason: `the journal of ${name} cannot be read: ${error.message}` };
  }
}
