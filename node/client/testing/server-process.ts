/** One server of a test ensemble. It is a child process, because a server calls `process.exit`. */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { escapePropertyValue } from '../../common/formats/property-value.ts';
import { sendFourLetterWord } from '../session/four-letter-word.ts';
import { HOST } from './ports.ts';

const MAIN = fileURLToPath(new URL('server-main.js', import.meta.url));
const QUERY_TIMEOUT_MS = 5_000;
/** Variables that servers must not inherit: loaders, debuggers, coverage and systemd settings. */
const PARENT_ONLY_ENV = /^(?:NODE_OPTIONS|NODE_V8_COVERAGE|NOTIFY_SOCKET|WATCHDOG_\w+)$/;

export class ServerProcess {
  readonly id: number;
  readonly clientPort: number;
  private readonly configFile: string;
  private readonly logFile: string;
  private child: ChildProcess | undefined;
  private exited: Promise<void> = Promise.resolve();
  /** Set if the process has exited without being killed. */
  private failure: string | undefined;

  /** Writes the server's files into `dir`, which the ensemble shares. */
  constructor(dir: string, id: number, clientPort: number, config: readonly string[]) {
    this.id = id;
    this.clientPort = clientPort;
    this.configFile = path.join(dir, `zoo${id}.cfg`);
    this.logFile = path.join(dir, `server${id}.log`);
    const dataDir = path.join(dir, `data${id}`);
    fs.mkdirSync(dataDir);
    fs.writeFileSync(path.join(dataDir, 'myid'), `${id}\n`);
    const own = [`dataDir=${escapePropertyValue(dataDir)}`, `clientPort=${clientPort}`];
    fs.writeFileSync(this.configFile, `${[...config, ...own].join('\n')}\n`);
  }

  get isRunning(): boolean {
    return this.child !== undefined;
  }

  get log(): string {
    return fs.readFileSync(this.logFile, 'utf8');
  }

  start(): void {
    const env = Object.entries(process.env).filter(([name]) => !PARENT_ONLY_ENV.test(name));
    const log = fs.openSync(this.logFile, 'a');
    const child = spawn(process.execPath, [MAIN, 'server', this.configFile], {
      stdio: ['pipe', log, log],
      env: Object.fromEntries(env),
      // Ctrl-C must reach only the parent, or the server would exit without cleaning up.
      detached: process.platform !== 'win32',
    });
    fs.closeSync(log);
    this.child = child;
    this.failure = undefined;
    this.exited = new Promise((resolve) => {
      const onEnd = (failure: string): void => {
        this.child = undefined;
        if (!child.killed) this.failure = failure;
        resolve();
      };
      child.once('exit', (code, signal) => onEnd(`exited with ${signal ?? `code ${code}`}`));
      child.once('error', ({ message }) => onEnd(`could not start: ${message}`));
    });
  }

  async kill(): Promise<void> {
    this.child?.kill('SIGKILL');
    await this.exited;
  }

  /** The response to a four-letter word; empty if there is none. Throws if the server failed. */
  async query(word: string): Promise<string> {
    if (this.failure !== undefined) {
      throw new Error(`server ${this.id} ${this.failure}. Its log:\n${this.log}`);
    }
    if (!this.isRunning) return '';
    const target = { host: HOST, port: this.clientPort, timeoutMs: QUERY_TIMEOUT_MS };
    return await sendFourLetterWord(word, target);
  }
}
