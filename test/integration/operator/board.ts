/** A board in the lab's network, with files that the operator and the commands edit in place. */
import type { ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BrdsResponse } from '../../../node/server/admin/words/boards.ts';
import { queryServer } from '../../../node/server/ensemble/query-server.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import type { GuardedRun } from '../../../node/tools/lab/boards/cleanup/guarded-run.ts';
import {
  type Command,
  programFile,
  shellCommand,
} from '../../../node/tools/lab/boards/commands.ts';
import { type BoardFiles, boardFiles } from '../../../node/tools/lab/boards/local/board-files.ts';
import { makeSensors } from '../../../node/tools/lab/boards/local/sensors.ts';
import { ServerService } from '../../../node/tools/lab/boards/local/server-service.ts';
import { type PreloadSetup, SETUP_ENV } from '../../../node/tools/lab/boards/preload/messages.ts';
import {
  addressOf,
  setCable,
  wrapInBoardNamespace,
} from '../../../node/tools/lab/boards/virtual/network.ts';
import { waitForExit } from '../../../node/tools/lab/boards/wait-for-exit.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { SUPER_DIGEST } from '../../../node/tools/management/board/local-board.ts';

export const PORTS = { client: 2181, quorum: 2888, election: 3888 } as const;
export const SESSION_TIMEOUT_MS = 3000;

const LOGIN = 'super:operator';
const KILLER = path.join(import.meta.dirname, '../../helpers/commands/kill-at-step.js');
const SETTINGS = {
  tickTime: 500,
  initLimit: 10,
  syncLimit: 5,
  maxSessionTimeout: SESSION_TIMEOUT_MS,
  clientPort: PORTS.client,
  'admin.enableServer': false,
  // A busy test machine is not a fault of a board.
  'picket.fault.flushes': 'observe',
  'picket.fault.pauses': 'observe',
  '4lw.commands.whitelist': '*',
};
/** The exits with which a server asks for an operator. Any other is a crash. */
const REFUSALS: readonly (number | string)[] = [
  ExitCode.invalidInvocation,
  ExitCode.dataDir,
  ExitCode.journalDamaged,
  ExitCode.lostWrites,
];

type Settings = Readonly<Record<string, string | number | boolean | undefined>>;

export interface BoardEnvironment {
  readonly run: GuardedRun;
  /** The `picket` command under test. */
  readonly main: string;
  readonly log: (text: string) => void;
}

export interface CommandResult {
  /** Null if the command was interrupted. */
  readonly code: number | null;
  readonly text: string;
}

export class Board {
  readonly number: number;
  readonly files: BoardFiles;
  /** The board's number, unless `picket init` or `picket join` has chosen another id. */
  sid: number;
  host: string;
  isRunning = false;
  blockedPort: number | undefined;
  /** The number of key rotation steps that this board has had, three for each key. */
  keyStep = 0;
  /** How often the present card has been damaged. */
  damageCount = 0;
  /** The output of a server that refused to run, until the next start. */
  refusal: string | undefined;
  crash: string | undefined;
  /** Whether `picket leave` may have stopped the server. */
  isLeaving = false;
  /** Set while a command may stop the server. */
  onStopped: (() => void) | undefined;
  private readonly env: BoardEnvironment;
  private readonly server: ServerService;
  private membersFile: string;
  private settings: Settings = {};
  private logOffset = 0;
  private killAt: number | undefined;

  constructor(number: number, env: BoardEnvironment) {
    this.number = number;
    this.sid = number;
    this.env = env;
    this.host = addressOf(number);
    this.files = boardFiles(env.run.dir, number);
    this.membersFile = this.files.config;
    this.server = new ServerService({
      launch: () => this.launch(),
      onExit: (how, isRequested) => isRequested || this.handleExit(how),
    });
    makeSensors(this.files.sensors);
    fs.mkdirSync(this.files.runtimeDir);
    fs.writeFileSync(this.files.log, '');
    fs.writeFileSync(this.files.login, LOGIN, { mode: 0o600 });
  }

  install(hasDynamicFile: boolean, settings: Settings): void {
    const { config, dataDir } = this.files;
    const dynamicConfigFile = hasDynamicFile ? `${config}.dynamic` : undefined;
    this.membersFile = dynamicConfigFile ?? config;
    for (const file of [config, this.membersFile]) fs.writeFileSync(file, '');
    this.configure({
      ...SETTINGS,
      ...settings,
      [SUPER_DIGEST]: digestUser(LOGIN),
      dataDir,
      dynamicConfigFile,
    });
    this.setKeyStep(0);
    this.wipe();
  }

  /** A new card with only the package. The founder gets `settings`, and hands them on. */
  flash(settings?: Settings): void {
    const { config, dataDir, dir } = this.files;
    this.wipe();
    for (const file of [`${dataDir}/myid`, `${dir}/cluster-key`, `${dir}/super-login`])
      fs.rmSync(file, { force: true });
    fs.writeFileSync(config, '');
    this.settings = {};
    this.configure({ ...(settings && SETTINGS), ...settings, clientPort: PORTS.client, dataDir });
  }

  /** Takes note of the id and the secrets that `picket init` or `picket join` has written. */
  adoptSetup(keyStep: number): void {
    const { dataDir, dir, key, login } = this.files;
    this.sid = Number(fs.readFileSync(`${dataDir}/myid`, 'utf8'));
    this.keyStep = keyStep;
    this.settings = {};
    if (fs.existsSync(`${key}${keyStep / 3}`)) return;
    fs.copyFileSync(`${dir}/cluster-key`, `${key}${keyStep / 3}`);
    fs.copyFileSync(`${dir}/super-login`, login);
  }

  /** Copies the card of a stopped board, and returns the copy's directory. */
  saveImage(): string {
    const directory = path.join(this.files.dir, 'image');
    copyCard(this.files.dir, directory);
    return directory;
  }

  loadImage(directory: string, sid: number, keyStep: number): void {
    copyCard(directory, this.files.dir);
    this.sid = sid;
    this.keyStep = keyStep;
    this.settings = {};
    this.damageCount = 0;
  }

  get hasLeft(): boolean {
    const text = fs.existsSync(this.files.config) ? fs.readFileSync(this.files.config, 'utf8') : '';
    return text.includes('# Before picket leave: server.') && this.serverLines.length === 0;
  }

  /** Undefined removes a key. */
  configure(settings: Settings): void {
    this.settings = { ...this.settings, ...settings };
    const lines = Object.entries(this.settings).flatMap(([key, value]) =>
      value === undefined ? [] : `${key}=${value}`,
    );
    replaceLines(this.files.config, (key) => key in this.settings, lines);
  }

  get serverLines(): string[] {
    return fs.readFileSync(this.membersFile, 'utf8').match(/^server\.[^;\n]*/gm) ?? [];
  }

  setServerLines(lines: readonly string[]): void {
    // Restores the other keys of an emptied zoo.cfg.
    this.configure({});
    replaceLines(this.membersFile, (key) => key.startsWith('server.'), lines);
  }

  /** Returns the file's path. */
  emptyFile(): string {
    fs.truncateSync(this.membersFile);
    return this.membersFile;
  }

  setKeyStep(step: number): void {
    this.keyStep = step;
    const [oldKey, newKey] = [0, 1].map((offset) => {
      const file = `${this.files.key}${Math.floor(step / 3) + offset}`;
      const key = createHash('sha256').update(file).digest('base64');
      if (!fs.existsSync(file)) fs.writeFileSync(file, key, { mode: 0o600 });
      return file;
    });
    this.configure({
      'picket.cluster.keyFile': [oldKey, oldKey, newKey][step % 3],
      'picket.cluster.secondKeyFile': [undefined, newKey, oldKey][step % 3],
    });
  }

  wipe(): void {
    this.damageCount = 0;
    fs.rmSync(this.files.card, { recursive: true, force: true });
    fs.mkdirSync(this.files.dataDir, { recursive: true });
    fs.writeFileSync(path.join(this.files.dataDir, 'myid'), `${this.sid}\n`);
  }

  /** `killAt` is the number of the file operation before which the server dies. */
  start(killAt?: number): void {
    this.killAt = killAt;
    this.refusal = undefined;
    this.isLeaving = false;
    this.isRunning = true;
    this.server.start();
  }

  stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    if (this.isRunning) this.env.log(`board ${this.number}: ${signal}`);
    this.isRunning = false;
    return this.server.stop(signal);
  }

  setCable(isConnected: boolean): Promise<void> {
    return this.env.run.execute('switch the link', setCable(this.number, isConnected));
  }

  moveTo(host: string): Promise<void> {
    const lines = [`ip address del ${this.host}/24 dev eth0`, `ip address add ${host}/24 dev eth0`];
    this.host = host;
    return this.execute('change the address', shellCommand(lines));
  }

  /** Drops incoming packets for this port, and for no other. */
  block(port: number | undefined): Promise<void> {
    this.blockedPort = port;
    const rules = [
      'add table ip board',
      'add chain ip board input { type filter hook input priority 0; }',
      'flush chain ip board input',
      ...(port === undefined ? [] : [`add rule ip board input iif eth0 tcp dport ${port} drop`]),
    ];
    return this.execute('change the firewall', ['nft', rules.join('; ')]);
  }

  async view(): Promise<BrdsResponse | undefined> {
    if (!this.isRunning) return undefined;
    const response = await queryServer({ host: this.host, port: PORTS.client });
    return response.kind === 'boards' ? response.boards : undefined;
  }

  /** Runs a command. `killAt` is the number of a file operation, or a pattern in stderr. */
  async picket(
    args: readonly string[],
    killAt?: number | RegExp,
    onOutput?: (text: string, child: ChildProcess) => void,
  ): Promise<CommandResult> {
    const { run, main, log } = this.env;
    const flags = typeof killAt === 'number' ? ['--import', KILLER] : [];
    const command = wrapInBoardNamespace(this.number, [process.execPath, ...flags, main, ...args]);
    const child = run.spawn(command, ['ignore', 'pipe', 'pipe'], { KILL_AT_STEP: `${killAt}` });
    if (killAt instanceof RegExp)
      child.stderr?.on('data', (text) => killAt.test(text) && child.kill('SIGKILL'));
    child.stdout?.on('data', (text) => onOutput?.(text, child));
    const { stdout, stderr } = await waitForExit(child);
    // Messages spell out the program's path, because it is not in PATH.
    const text = (stdout + stderr).replace(/node \S+\/picket\.js|npx picket/g, 'picket');
    log(
      `board ${this.number}: picket ${args.join(' ')}\n${text}exit: ${child.exitCode ?? 'killed'}`,
    );
    return { code: child.exitCode, text };
  }

  private execute(description: string, command: Command): Promise<void> {
    return this.env.run.execute(description, wrapInBoardNamespace(this.number, command));
  }

  private launch() {
    const { run, main, log } = this.env;
    const { config, dataDir, sensors, preloadSpeed, runtimeDir } = this.files;
    const condition = { clockAheadMs: 0, isReadOnly: false };
    const setup: PreloadSetup = {
      dataDir,
      sensors,
      speedFile: preloadSpeed,
      condition,
      relays: {},
      election: null,
    };
    const preload = pathToFileURL(programFile('preload')).href;
    const output = fs.openSync(this.files.log, 'a');
    this.logOffset = fs.fstatSync(output).size;
    const child = run.spawn(
      wrapInBoardNamespace(this.number, [
        process.execPath,
        '--import',
        preload,
        ...(this.killAt === undefined ? [] : ['--import', KILLER]),
        main,
        'server',
        config,
      ]),
      ['ignore', output, output, 'ipc'],
      {
        PICKET_LOG: 'json',
        RUNTIME_DIRECTORY: runtimeDir,
        [SETUP_ENV]: JSON.stringify(setup),
        KILL_AT_STEP: `${this.killAt}`,
      },
    );
    fs.closeSync(output);
    log(`board ${this.number}: started at ${this.host}`);
    return child;
  }

  private handleExit(how: number | string): void {
    this.isRunning = false;
    // Cancels the automatic restart.
    void this.stop();
    if (this.onStopped && how === ExitCode.ok) {
      this.onStopped();
      return;
    }
    if (this.isLeaving && how === ExitCode.ok) return;
    const lines = `${fs.readFileSync(this.files.log).subarray(this.logOffset)}`.trim().split('\n');
    const errors = lines.filter((line) => !/^{"level":"(info|warn)"/.test(line));
    const text = `server ${this.sid} exited with ${how}: ${errors.join('\n')}`;
    this.env.log(text);
    if (REFUSALS.includes(how)) this.refusal = text;
    else if (how !== 'SIGKILL' || this.killAt === undefined) this.crash = text;
  }
}

function copyCard(from: string, to: string): void {
  for (const name of ['card', 'zoo.cfg', 'cluster-key', 'super-login']) {
    const [source, target] = [path.join(from, name), path.join(to, name)];
    fs.rmSync(target, { recursive: true, force: true });
    fs.cpSync(source, target, { recursive: true, filter: (it) => !it.endsWith('.sock') });
  }
}

function replaceLines(
  file: string,
  isReplaced: (key: string) => boolean,
  lines: readonly string[],
): void {
  const old = fs.readFileSync(file, 'utf8').split('\n');
  const kept = old.filter((line) => line !== '' && !isReplaced(line.split('=')[0] ?? ''));
  fs.writeFileSync(`${file}.new`, [...kept, ...lines, ''].join('\n'));
  fs.renameSync(`${file}.new`, file);
}
