/**
 * The directory of a local ensemble: DIR/<sid>/{zoo.cfg,peer.log,data/myid} for each peer, and
 * DIR/up.json, which names the processes, so that a later `picket up` finds processes that an
 * earlier one left behind. The data stay between runs.
 */
import fs from 'node:fs';
import path from 'node:path';
import { SecretFileError } from '../../config/secret-file.ts';
import { lockOwner } from '../../log/lock/lock-file.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { shown } from '../invocation.ts';
import { type Login, loginOf } from './login.ts';
import { count, killCommand, upCommand } from './messages.ts';
import { majorityOf, type PeerPlan, type UpPlan, zooCfg } from './plan.ts';
import { besideCommand, keepPorts } from './ports.ts';
import { UpError } from './up-error.ts';

/** A log longer than this is set aside when the next run starts. */
const LOG_BYTES_MAX = 8 * 1024 * 1024;
const LOG_TAIL_BYTES = 16 * 1024;

interface RecordedProcess {
  readonly pid: number;
  /** A word of its command line, to tell it from another process with the same id. */
  readonly mark: string;
  readonly what: string;
}

/** How many peers have data in the directory. */
export function peersIn(dir: string): number {
  if (!fs.existsSync(dir)) return 0;
  return fs.readdirSync(dir).filter((name) => isPeerDir(dir, name)).length;
}

/**
 * Throws UpError when an ensemble still runs in the directory, or when it holds one that cannot
 * become one of this size; resolves to the number of peers it holds.
 *
 * An ensemble can grow while it is stopped, as long as the peers with data are a majority of the
 * new number: a peer without data has no vote until it has been synchronised, so every possible
 * leader has all acknowledged writes. A smaller ensemble could elect a leader that has missed the
 * last writes.
 */
export async function checkDirectory(plan: UpPlan): Promise<number> {
  await refuseRunning(plan);
  const wanted = plan.peers.length;
  const found = peersIn(plan.dir);
  if (found === 0 || found === wanted) return found;
  if (found < wanted && found >= majorityOf(wanted)) return found;
  const { basePort } = plan.options;
  throw UpError.usage(
    `${shown(plan.dir)} holds the data of ${count(found, 'peer')}, which ${wanted} cannot take ` +
      'over without a risk to what was acknowledged\n' +
      `Go on with ${found}:          ${upCommand({ dir: plan.dir, basePort })}\n` +
      `Begin anew with ${wanted}:     ` +
      upCommand({ peers: wanted, dir: unusedNeighbour(plan), basePort }),
  );
}

/**
 * Throws an error that names all processes that run here: those that an earlier run left behind,
 * and those that a person has started on the same data. Only the lock of each data directory shows
 * the latter.
 */
async function refuseRunning(plan: UpPlan): Promise<void> {
  const running = new Map<number, string>();
  for (const { pid, mark, what } of readRecord(plan.dir)) {
    if (isRunning(pid, mark)) running.set(pid, what);
  }
  for (const { sid, dataDir } of plan.peers) {
    const pid = lockOwner(dataDir);
    if (pid === null) {
      throw UpError.usage(`peer ${sid} runs on ${dataDir} in another container: stop it there`);
    }
    if (pid !== undefined) running.set(pid, `peer ${sid}`);
  }
  if (running.size === 0) return;
  const named = [...running].map(([pid, what]) => `${what} (pid ${pid})`).join(', ');
  const [verb, them] = running.size === 1 ? ['runs', 'it'] : ['run', 'them'];
  throw UpError.usage(
    `${named} of an earlier start still ${verb} on ${plan.dir}\n` +
      `For other peers beside ${them}: ${await besideCommand(plan, unusedNeighbour(plan))}\n` +
      `To stop ${them}: ${killCommand([...running.keys()])}`,
  );
}

/** Creates what is missing and writes the configurations afresh. Throws UpError. */
export function writeFiles(plan: UpPlan): Login {
  try {
    fs.mkdirSync(plan.dir, { recursive: true });
    const login = loginOf(plan.dir);
    keepPorts(plan);
    for (const peer of plan.peers) writePeer(plan, peer, login);
    return login;
  } catch (error) {
    if (error instanceof SecretFileError) throw UpError.usage(error.message);
    const reason = error instanceof Error ? error.message : String(error);
    throw new UpError(
      `${plan.dir} cannot be written: ${reason}; choose another --dir`,
      ExitCode.dataDir,
    );
  }
}

/** Notes which processes run here, `picket up` itself first. */
export function writeRecord(plan: UpPlan, pids: ReadonlyMap<PeerPlan, number>): void {
  const record: RecordedProcess[] = [{ pid: process.pid, mark: 'up', what: 'picket up' }];
  for (const [peer, pid] of pids) {
    record.push({ pid, mark: peer.configFile, what: `peer ${peer.sid}` });
  }
  fs.writeFileSync(recordFile(plan.dir), `${JSON.stringify(record, null, 2)}\n`);
}

export function removeRecord(plan: UpPlan): void {
  fs.rmSync(recordFile(plan.dir), { force: true });
}

/** The last lines that a peer wrote. */
export function logTail(peer: PeerPlan, lines: number): string {
  if (!fs.existsSync(peer.logFile)) return '';
  const file = fs.openSync(peer.logFile, 'r');
  try {
    const { size } = fs.fstatSync(file);
    const bytes = Buffer.alloc(Math.min(size, LOG_TAIL_BYTES));
    fs.readSync(file, bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString('utf8').trimEnd().split('\n').slice(-lines).join('\n');
  } finally {
    fs.closeSync(file);
  }
}

function writePeer(plan: UpPlan, peer: PeerPlan, login: Login): void {
  fs.mkdirSync(peer.dataDir, { recursive: true });
  fs.writeFileSync(peer.configFile, zooCfg(plan, peer, login.digest));
  const myid = path.join(peer.dataDir, 'myid');
  if (!fs.existsSync(myid)) fs.writeFileSync(myid, `${peer.sid}\n`);
  const log = fs.statSync(peer.logFile, { throwIfNoEntry: false });
  if (log !== undefined && log.size > LOG_BYTES_MAX) {
    fs.renameSync(peer.logFile, `${peer.logFile}.1`);
  }
}

/** A directory for another ensemble, named for the number of its peers. */
function unusedNeighbour({ dir, peers }: UpPlan): string {
  const name = `${dir}-${peers.length}`;
  for (let n = 2, other = name; ; n += 1, other = `${name}-${n}`) {
    if (!fs.existsSync(other)) return other;
  }
}

function isPeerDir(dir: string, name: string): boolean {
  return /^[1-9]\d*$/.test(name) && fs.existsSync(path.join(dir, name, 'data', 'myid'));
}

function recordFile(dir: string): string {
  return path.join(dir, 'up.json');
}

/**
 * An invalid record is ignored: the ports and the lock of each data directory still protect the
 * data.
 */
function readRecord(dir: string): RecordedProcess[] {
  let value: unknown;
  try {
    value = JSON.parse(fs.readFileSync(recordFile(dir), 'utf8'));
  } catch {
    return [];
  }
  return Array.isArray(value) ? value.filter(isRecordedProcess) : [];
}

function isRecordedProcess(value: unknown): value is RecordedProcess {
  if (typeof value !== 'object' || value === null) return false;
  const { pid, mark, what } = value as Partial<Record<string, unknown>>;
  const isPid = typeof pid === 'number' && Number.isSafeInteger(pid) && pid > 0;
  return isPid && typeof mark === 'string' && typeof what === 'string';
}

function isRunning(pid: number, mark: string): boolean {
  // Windows reuses pids quickly, and ends the peers together with `picket up`.
  if (pid === process.pid || process.platform === 'win32') return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM: the process runs, but belongs to another user.
    if (!(error instanceof Error && 'code' in error && error.code === 'EPERM')) return false;
  }
  try {
    // Another process may have this pid by now. Only Linux has this file.
    return fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').includes(mark);
  } catch {
    return !fs.existsSync('/proc/self/cmdline');
  }
}
