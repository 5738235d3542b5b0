/**
 * The directory of a local ensemble. Each server has DIR/<sid>/{zoo.cfg,peer.log,data/myid}.
 * DIR/up.json lists the processes, so that `picket up` can detect leftovers from an earlier run.
 * The data persists between runs.
 */

import fs from 'node:fs';
import path from 'node:path';
import { SecretFileError } from '../../../common/config/secret-file.ts';
import { fieldsOf, isInteger, itemsOf, tryParseJson } from '../../../common/formats/json.ts';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { pluralize } from '../../../core/quantities.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { describeInodeShortage } from '../../../storage/log/errors.ts';
import { MY_ID_FILE_NAME } from '../../../storage/log/layout.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { processExists } from '../../../storage/log/lock/lock-owner.ts';
import { makePrivateDirectory, PRIVATE_FILE_MODE } from '../../../storage/log/private-files.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { displayPath } from '../../management/command/invocation.ts';
import { type Login, loadOrCreateLogin } from './login.ts';
import { killCommand, upCommand } from './messages.ts';
import { generateZooCfg, majorityOf, type ServerPlan, type UpPlan } from './plan.ts';
import { alternativeCommand, savePorts } from './ports.ts';

/** A larger log is rotated at the next start. */
const LOG_BYTES_MAX = 8 * 1024 * 1024;
const LOG_TAIL_BYTES = 16 * 1024;

interface RecordedProcess {
  readonly pid: number;
  /** An argument on the process's command line, used to detect pid reuse. */
  readonly mark: string;
  /** The process's name in messages, such as `server 1`. These field names appear in up.json. */
  readonly what: string;
}

/** Counts the servers that have data in the directory. */
export function countServers(dir: string): number {
  if (!fs.existsSync(dir)) return 0;
  return fs.readdirSync(dir).filter((name) => isServerDir(dir, name)).length;
}

/**
 * Resolves to the number of servers in the directory. Throws CommandError if an ensemble is still
 * running there, or if the existing ensemble cannot safely be resized.
 *
 * A stopped ensemble can grow as long as the servers with data are a majority of the new size: a
 * server without data has no vote until it is synchronized, so every possible leader has all
 * acknowledged writes. Shrinking is unsafe: the remaining servers might lack the last writes.
 */
export async function checkDirectory(plan: UpPlan): Promise<number> {
  await throwIfRunning(plan);
  const requested = plan.peers.length;
  const existing = countServers(plan.dir);
  if (existing === 0 || existing === requested) return existing;
  if (existing < requested && existing >= majorityOf(requested)) return existing;
  const { basePort } = plan.options;
  throw new CommandError(
    `${displayPath(plan.dir)} holds the data of ${pluralize(existing, 'server')}; ` +
      `resizing to ${requested} could lose acknowledged writes\nContinue with ` +
      `${existing}:     ${upCommand({ dir: plan.dir, basePort })}\nStart fresh with ` +
      `${requested}:  ` +
      upCommand({ peers: requested, dir: findUnusedSibling(plan), basePort }),
  );
}

/**
 * Throws an error that lists all processes that use the directory: leftovers of an earlier run, and
 * servers started manually. The latter are visible only through the data directory locks.
 */
async function throwIfRunning(plan: UpPlan): Promise<void> {
  const running = new Map<number, string>();
  for (const { pid, mark, what } of readProcessList(plan.dir)) {
    if (isRunning(pid, mark)) running.set(pid, what);
  }
  for (const { sid, dataDir } of plan.peers) {
    const pid = lockOwner(dataDir);
    if (pid === null) {
      throw new CommandError(
        `server ${sid} is running on ${dataDir} in another container: stop it there`,
      );
    }
    if (pid !== undefined) running.set(pid, `server ${sid}`);
  }
  if (running.size === 0) return;
  const processList = [...running].map(([pid, what]) => `${what} (pid ${pid})`).join(', ');
  const [verb, pronoun] = running.size === 1 ? ['is', 'it'] : ['are', 'them'];
  throw new CommandError(
    `${processList} from an earlier run ${verb} still running on ${plan.dir}\nTo start another ` +
      `ensemble: ${await alternativeCommand(plan, findUnusedSibling(plan))}\nTo stop ${pronoun}: ` +
      `${killCommand([...running.keys()])}`,
  );
}

/** Creates missing files and overwrites the configurations. Throws CommandError. */
export function writeFiles(plan: UpPlan): Login {
  try {
    fs.mkdirSync(plan.dir, { recursive: true });
    const login = loadOrCreateLogin(plan.dir);
    savePorts(plan);
    for (const server of plan.peers) writeServerFiles(plan, server, login);
    return login;
  } catch (error) {
    if (error instanceof SecretFileError) throw new CommandError(error.message);
    const reason = describeInodeShortage(error) ?? errorMessage(error);
    throw new CommandError(
      `${plan.dir} cannot be written: ${reason}; choose another --dir`,
      ExitCode.dataDir,
    );
  }
}

/** Records the running processes, starting with `picket up` itself. */
export function writeProcessList(plan: UpPlan, pids: ReadonlyMap<ServerPlan, number>): void {
  const record: RecordedProcess[] = [{ pid: process.pid, mark: 'up', what: 'picket up' }];
  for (const [server, pid] of pids) {
    record.push({ pid, mark: server.configFile, what: `server ${server.sid}` });
  }
  fs.writeFileSync(processListFile(plan.dir), `${JSON.stringify(record, null, 2)}\n`);
}

export function removeProcessList(plan: UpPlan): void {
  fs.rmSync(processListFile(plan.dir), { force: true });
}

export function readLogTail(server: ServerPlan, lines: number): string {
  if (!fs.existsSync(server.logFile)) return '';
  const file = fs.openSync(server.logFile, 'r');
  try {
    const { size } = fs.fstatSync(file);
    const bytes = Buffer.alloc(Math.min(size, LOG_TAIL_BYTES));
    fs.readSync(file, bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString('utf8').trimEnd().split('\n').slice(-lines).join('\n');
  } finally {
    fs.closeSync(file);
  }
}

function writeServerFiles(plan: UpPlan, server: ServerPlan, login: Login): void {
  makePrivateDirectory(server.dataDir);
  const text = generateZooCfg(plan, server, login.digest);
  fs.writeFileSync(server.configFile, text, { mode: PRIVATE_FILE_MODE });
  const myid = path.join(server.dataDir, MY_ID_FILE_NAME);
  if (!fs.existsSync(myid)) fs.writeFileSync(myid, `${server.sid}\n`);
  const log = fs.statSync(server.logFile, { throwIfNoEntry: false });
  if (log !== undefined && log.size > LOG_BYTES_MAX) {
    fs.renameSync(server.logFile, `${server.logFile}.1`);
  }
}

/** An unused directory name for another ensemble, based on its size. */
function findUnusedSibling({ dir, peers }: UpPlan): string {
  const name = `${dir}-${peers.length}`;
  for (let n = 2, candidate = name; ; n += 1, candidate = `${name}-${n}`) {
    if (!fs.existsSync(candidate)) return candidate;
  }
}

function isServerDir(dir: string, name: string): boolean {
  return /^[1-9]\d*$/.test(name) && fs.existsSync(path.join(dir, name, 'data', MY_ID_FILE_NAME));
}

function processListFile(dir: string): string {
  return path.join(dir, 'up.json');
}

/** An invalid file is ignored: the ports and the directory locks still protect the data. */
function readProcessList(dir: string): RecordedProcess[] {
  return itemsOf(tryParseJson(readOrEmpty(processListFile(dir)))).filter(isRecordedProcess);
}

function isRecordedProcess(value: unknown): value is RecordedProcess {
  const { pid, mark, what } = fieldsOf(value);
  return isInteger(pid, 1) && typeof mark === 'string' && typeof what === 'string';
}

function isRunning(pid: number, mark: string): boolean {
  // Windows reuses pids quickly, and terminates the servers together with `picket up`.
  if (pid === process.pid || process.platform === 'win32') return false;
  if (!processExists(pid)) return false;
  try {
    // The pid may have been reused. Only Linux has this file.
    return fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').includes(mark);
  } catch {
    return !fs.existsSync('/proc/self/cmdline');
  }
}
