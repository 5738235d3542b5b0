/**
 * `picket up`: a local ensemble of real peer processes and an MQTT broker, for trying Picket out
 * and for watching what happens when a peer dies. It starts everything, prints the addresses and
 * every change, and on Ctrl-C stops what it started. It never restarts a peer and never touches a
 * process that it did not start.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { lockOwner } from '../../log/lock/lock-file.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { surviveClosedTerminal } from '../../server/signals.ts';
import { MAIN_FILE } from '../package-files.ts';
import { EmbeddedBroker } from './broker.ts';
import {
  checkDirectory,
  logTail,
  peersIn,
  removeRecord,
  writeFiles,
  writeRecord,
} from './directory.ts';
import { banner, howItEnded, killCommand } from './messages.ts';
import { askTopicOwner, checkMqttOptions, warnOfForeignTopic } from './outside-broker.ts';
import { PeerProcess } from './peer-process.ts';
import { makePlan, PEERS_DEFAULT, type PeerPlan, type UpOptions, type UpPlan } from './plan.ts';
import { choosePorts } from './ports.ts';
import { UpError } from './up-error.ts';
import { askAll, Watch } from './watch.ts';

const START_TIMEOUT_MS = 30_000;
const START_POLL_MS = 50;
/** How long a peer may take to stop before it is killed; it stops by itself within 10 s. */
const STOP_TIMEOUT_MS = 12_000;
const LOG_LINES = 15;

export interface UpArguments extends Omit<UpOptions, 'peers'> {
  /** The number of peers; by default as many as the directory holds. */
  readonly peers?: number;
}

/** Replacements that a test passes in. */
export interface UpSeams {
  /** The command of one peer; by default this program's `server`. */
  readonly command?: (peer: PeerPlan) => readonly string[];
  readonly print?: (text: string) => void;
  /**
   * A way to stop beside the signals: an orderly stop when `stop` is aborted, an immediate one for
   * `kill`.
   */
  readonly stop?: AbortSignal;
  readonly kill?: AbortSignal;
}

/** Runs until it is told to stop; resolves to the exit code. */
export async function runUp(options: UpArguments, seams: UpSeams = {}): Promise<number> {
  const print = seams.print ?? ((text) => process.stdout.write(`${text}\n`));
  const stopping = new Stopping(seams);
  surviveClosedTerminal();
  try {
    const peers = options.peers ?? (peersIn(options.dir) || PEERS_DEFAULT);
    const usual = makePlan({ ...options, peers });
    checkMqttOptions(usual.options);
    const found = await checkDirectory(usual);
    const plan = await choosePorts(usual, print);
    const { mqttPort } = plan;
    const owner = mqttPort === undefined ? await askTopicOwner(plan, print) : undefined;
    warnOfEvenNumber(plan, print);
    if (found > 0 && found < peers) print(`The ensemble grows from ${found} to ${peers} peers.`);
    const login = writeFiles(plan);
    const greet: Greet = async (processes, leader) => {
      await warnOfForeignTopic(plan, owner, print);
      print(banner(plan, processes, leader, login));
    };
    const broker = mqttPort === undefined ? undefined : await EmbeddedBroker.start(mqttPort);
    try {
      await runPeers(plan, seams.command ?? serverCommand, greet, stopping, print);
    } finally {
      await broker?.stop();
    }
    return ExitCode.ok;
  } catch (error) {
    if (!(error instanceof UpError)) throw error;
    print(`picket up: ${error.message}`);
    return error.exitCode;
  } finally {
    stopping.release();
  }
}

/** Tells the user that all peers serve. */
type Greet = (processes: readonly PeerProcess[], leader: number) => Promise<void>;

async function runPeers(
  plan: UpPlan,
  command: (peer: PeerPlan) => readonly string[],
  greet: Greet,
  stopping: Stopping,
  print: (text: string) => void,
): Promise<void> {
  print(`Starting ${plan.peers.length === 1 ? 'one peer' : `${plan.peers.length} peers`} ...`);
  const processes = plan.peers.map((peer) => new PeerProcess(peer, command(peer)));
  // If this process ends by an error, its peers must end, too.
  const endAll = (): void => {
    for (const child of processes) child.signal('SIGTERM');
  };
  process.on('exit', endAll);
  try {
    writeRecord(plan, new Map(processes.map((child) => [child.peer, child.pid])));
    const leader = await untilServing(plan, processes, stopping.stop);
    if (leader !== undefined) {
      await greet(processes, leader);
      const say = (line: string) => print(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
      const watch = new Watch(plan, processes, leader, say);
      await watch.run(stopping.stop);
      for (const sid of watch.restartedByHand()) {
        const { dataDir = '' } = plan.peers.find((peer) => peer.sid === sid) ?? {};
        const pid = lockOwner(dataDir);
        const howToStop = typeof pid === 'number' ? `: ${killCommand([pid])}` : '';
        print(`peer ${sid} was started by hand and is left running${howToStop}`);
      }
    }
  } finally {
    await stopAll(processes, stopping, print);
    removeRecord(plan);
    process.removeListener('exit', endAll);
  }
}

/**
 * The leader once every peer serves; undefined when a stop was asked for before. Throws UpError.
 */
async function untilServing(
  plan: UpPlan,
  processes: readonly PeerProcess[],
  stop: AbortSignal,
): Promise<number | undefined> {
  const deadlineMs = performance.now() + START_TIMEOUT_MS;
  while (!stop.aborted) {
    for (const child of processes) {
      if (!child.isRunning) throw new UpError(await whyItEnded(child));
    }
    const { modes, leader } = await askAll(plan);
    const silent = plan.peers.filter(({ sid }) => modes.get(sid) === undefined);
    if (silent.length === 0 && leader !== undefined) return leader;
    if (performance.now() > deadlineMs) throw new UpError(whyItIsSilent(silent));
    await pause(START_POLL_MS, undefined, { signal: stop }).catch(() => undefined);
  }
  return undefined;
}

async function whyItEnded({ peer, ended }: PeerProcess): Promise<string> {
  const how = howItEnded(await ended);
  return `peer ${peer.sid} ${how}; the end of ${peer.logFile}:\n${logTail(peer, LOG_LINES)}`;
}

function whyItIsSilent(silent: readonly PeerPlan[]): string {
  const named = silent.map(({ sid }) => sid).join(', ') || 'none, but no peer leads';
  const [first] = silent;
  const tail =
    first === undefined ? '' : `; the end of ${first.logFile}:\n${logTail(first, LOG_LINES)}`;
  return `after ${START_TIMEOUT_MS / 1000} s these peers do not serve: ${named}${tail}`;
}

async function stopAll(
  processes: readonly PeerProcess[],
  stopping: Stopping,
  print: (text: string) => void,
): Promise<void> {
  const running = processes.filter((child) => child.isRunning);
  if (running.length === 0) return;
  print(`Stopping ${running.map(({ peer }) => `peer ${peer.sid}`).join(', ')} ...`);
  for (const child of running) child.askToStop();
  const allEnded = Promise.all(running.map((child) => child.ended));
  const patience = new AbortController();
  const timeUp = pause(STOP_TIMEOUT_MS, undefined, { signal: patience.signal }).catch(() => {});
  await Promise.race([allEnded, timeUp, stopping.killed]);
  patience.abort();
  for (const child of running) {
    if (child.isRunning) print(`peer ${child.peer.sid} does not stop: SIGKILL`);
    child.signal('SIGKILL');
  }
  await allEnded;
}

function warnOfEvenNumber(plan: UpPlan, print: (text: string) => void): void {
  const n = plan.peers.length;
  if (n % 2 === 1) return;
  print(`Note: ${n} peers survive no more failures than ${n - 1}; use an odd number.`);
}

function serverCommand(peer: PeerPlan): readonly string[] {
  return [process.execPath, MAIN_FILE, 'server', peer.configFile];
}

/** The first signal asks to stop, the second to kill. */
class Stopping {
  readonly killed: Promise<void>;
  private readonly stopController = new AbortController();
  private kill: () => void = () => {};
  private readonly signals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];

  constructor({ stop, kill, print }: UpSeams) {
    this.killed = new Promise((resolve) => {
      this.kill = resolve;
    });
    for (const signal of this.signals) process.on(signal, this.onSignal);
    // Without a handler, Node.js opens a debugger port.
    process.on('SIGUSR1', this.ignore);
    stop?.addEventListener('abort', this.onSignal, { once: true });
    kill?.addEventListener('abort', () => this.kill(), { once: true });
    if (print === undefined) process.stdout.on('error', this.onClosedOutput);
  }

  get stop(): AbortSignal {
    return this.stopController.signal;
  }

  /**
   * In `picket up | head` the reader ends early. Then no person sees that peers run, so they are
   * stopped.
   */
  private readonly onClosedOutput = (): void => this.stopController.abort();

  release(): void {
    for (const signal of this.signals) process.removeListener(signal, this.onSignal);
    process.removeListener('SIGUSR1', this.ignore);
  }

  private readonly ignore = (): void => undefined;

  private readonly onSignal = (): void => {
    if (this.stop.aborted) this.kill();
    else this.stopController.abort();
  };
}
