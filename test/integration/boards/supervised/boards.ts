/**
 * Simulated boards under a supervisor. Each runs a server and a host agent, has its 5 V rail on a
 * pin of the firmware, and gets its power through the firmware's relay. A board that loses power
 * becomes unreachable instantly, without the TCP resets that follow a killed process.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { lockOwner } from '../../../../node/storage/log/lock/lock-file.ts';
import {
  addressOf,
  setCable,
  wrapInBoardNamespace,
} from '../../../../node/tools/lab/boards/virtual/network.ts';
import { fourLetter, parseSrvr } from '../../../helpers/admin/four-letter.ts';
import { NO_FAULT_STORE_ENV } from '../../../helpers/boards/no-fault-store.ts';
import { assertNoPoweroff } from '../../../helpers/boards/no-poweroff.ts';
import { SupervisorBoard } from '../../../helpers/boards/supervisor-board.ts';
import { MAIN } from '../../../helpers/commands/run-picket.ts';
import { killOnExit, SOURCE_MAPS, until } from '../../../helpers/system/processes.ts';
import { runCommand } from '../../../helpers/system/system-commands.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { BOARDS } from './namespaces.ts';

const CLIENT_PORT = 2181;
const SUPPLY_MV = 5100;
const START_MS = 60_000;
const RESPONSE_TIMEOUT_MS = 1000;
const RESTART_MS = 1000;

export interface BoardsOptions {
  /** The server is started separately, as under systemd, instead of by the host agent. */
  readonly isServerExternal?: boolean;
  /** The sid of a board whose relay is not configured in any `zoo.cfg`. */
  readonly unwired?: number;
}

export class SupervisedBoard {
  readonly sid: number;
  readonly directory: string;
  readonly configFile: string;
  isPlugged = false;
  host: ChildProcess | null = null;
  private readonly isServerExternal: boolean;

  constructor(sid: number, root: string, isServerExternal: boolean) {
    this.sid = sid;
    this.directory = path.join(root, `board${sid}`);
    this.configFile = path.join(this.directory, 'zoo.cfg');
    this.isServerExternal = isServerExternal;
    fs.mkdirSync(this.dataDir, { recursive: true });
    fs.writeFileSync(path.join(this.dataDir, 'myid'), `${sid}\n`);
  }

  get address(): string {
    return addressOf(this.sid);
  }

  get dataDir(): string {
    return path.join(this.directory, 'data');
  }

  get log(): string {
    return fs.readFileSync(path.join(this.directory, 'log'), 'utf8');
  }

  get serverPid(): number | undefined {
    return lockOwner(this.dataDir) ?? undefined;
  }

  startHost(): void {
    assertNoPoweroff(this.configFile);
    const modeArgs = this.isServerExternal ? ['--watch'] : [];
    this.host = this.spawn('host', ...modeArgs);
  }

  /** Like a systemd service, the server is restarted however it exits. */
  private startServer(): void {
    this.spawn('server').once('exit', () => {
      setTimeout(() => {
        if (this.isPlugged && this.serverPid === undefined) this.startServer();
      }, RESTART_MS);
    });
  }

  signalServer(signal: NodeJS.Signals): void {
    const pid = this.serverPid;
    if (pid !== undefined) process.kill(pid, signal);
  }

  /**
   * The board stops responding immediately, and its processes are killed slightly later.
   * `onUnreachable` runs in between, because a real board is dead before its voltage drop can be
   * measured.
   */
  losePower(onUnreachable: () => void = () => undefined): void {
    const pids = [this.serverPid, this.host?.pid].filter((pid) => pid !== undefined);
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    onUnreachable();
    runCommand(...setCable(this.sid, false));
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    this.isPlugged = false;
  }

  async boot(): Promise<void> {
    await until(`the previous server of board ${this.sid} to exit`, START_MS, () => {
      return this.serverPid === undefined;
    });
    runCommand(...setCable(this.sid, true));
    this.isPlugged = true;
    if (this.isServerExternal) this.startServer();
    this.startHost();
  }

  async mode(): Promise<string | undefined> {
    if (!this.isPlugged) return undefined;
    return parseSrvr(await fourLetter(CLIENT_PORT, 'srvr', RESPONSE_TIMEOUT_MS, this.address))
      ?.mode;
  }

  private spawn(...subcommand: readonly string[]): ChildProcess {
    const log = fs.openSync(path.join(this.directory, 'log'), 'a');
    const [program, ...args] = wrapInBoardNamespace(this.sid, [
      process.execPath,
      ...SOURCE_MAPS,
      MAIN,
    ]);
    const child = spawn(program, [...args, ...subcommand, this.configFile], {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...NO_FAULT_STORE_ENV, PICKET_LOG: 'json', PICKET_LOG_LEVEL: 'info' },
    });
    killOnExit(child);
    fs.closeSync(log);
    return child;
  }
}

export class SupervisedBoards {
  readonly boards: readonly SupervisedBoard[];
  readonly supervisor: SupervisorBoard;
  private readonly root: string;

  /** Powers all boards, and resolves when they have formed an ensemble. */
  static async start(options: BoardsOptions = {}): Promise<SupervisedBoards> {
    const supervisor = await SupervisorBoard.start();
    const boards = new SupervisedBoards(supervisor, options);
    await Promise.all(boards.boards.map((board) => board.boot()));
    await boards.awaitEnsemble();
    return boards;
  }

  private constructor(
    supervisor: SupervisorBoard,
    { isServerExternal = false, unwired }: BoardsOptions,
  ) {
    this.supervisor = supervisor;
    this.root = tempDir();
    fs.writeFileSync(path.join(this.root, 'key'), 'a key that all boards of this test share\n');
    const sids = Array.from({ length: BOARDS }, (_, index) => index + 1);
    this.boards = sids.map((sid) => new SupervisedBoard(sid, this.root, isServerExternal));
    for (const board of this.boards)
      fs.writeFileSync(board.configFile, this.buildConfig(board, unwired));
    supervisor.on('relay', (sid, isOn) => this.handleRelaySwitch(sid, isOn));
  }

  board(sid: number): SupervisedBoard {
    const board = this.boards[sid - 1];
    if (board === undefined) throw new Error(`there is no board ${sid}`);
    return board;
  }

  unplug(sid: number): void {
    this.board(sid).losePower(() => this.supervisor.setVoltage(sid, 0));
  }

  async plug(sid: number): Promise<void> {
    this.supervisor.setVoltage(sid, SUPPLY_MV);
    await this.board(sid).boot();
  }

  /** Resolves to the leader's sid once all powered boards are serving. */
  async awaitEnsemble(): Promise<number> {
    return await until('a leader and its followers', START_MS, async () => {
      const boards = this.boards.filter(({ isPlugged }) => isPlugged);
      const modes = await Promise.all(boards.map((board) => board.mode()));
      const followers = modes.filter((mode) => mode === 'follower').length;
      return followers === boards.length - 1 && boards[modes.indexOf('leader')]?.sid;
    });
  }

  async stop(): Promise<void> {
    for (const board of this.boards) if (board.isPlugged) board.losePower();
    await this.supervisor.stop();
  }

  /** The firmware has switched a relay, so its board gains or loses power. */
  private handleRelaySwitch(sid: number, isOn: boolean): void {
    const board = this.boards[sid - 1];
    if (board === undefined || board.isPlugged === isOn) return;
    if (isOn) void board.boot();
    else board.losePower();
  }

  /** The supervisor's serial line is connected to two boards. */
  private buildConfig({ sid, dataDir }: SupervisedBoard, unwired?: number): string {
    const port = this.supervisor.ports[sid - 1];
    const wired = this.boards.filter((board) => board.sid !== unwired);
    const power = wired.map((board) => {
      return `picket.power.${board.sid}=supervisor,board=${board.sid}`;
    });
    const lines = [
      `dataDir=${dataDir}`,
      `clientPort=${CLIENT_PORT}`,
      'maxClientCnxns=0',
      'picket.trial=true',
      ...this.boards.map((board) => `server.${board.sid}=${board.address}:2888:3888`),
      `picket.cluster.keyFile=${path.join(this.root, 'key')}`,
      ...(port === undefined ? [] : [`picket.supervisor.port=${port}`, ...power]),
    ];
    return `${lines.join('\n')}\n`;
  }
}
