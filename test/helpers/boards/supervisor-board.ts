/**
 * The supervisor's real firmware on a simulated chip, with six boards. Host agents open its
 * `ports`. A test sets the boards' voltages, observes their relays, and can send messages itself.
 * The chip runs in real time or, with `isStopped`, only during `run`.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import os from 'node:os';
import path from 'node:path';
import readline from 'node:readline';
import { REPO_DIR } from '../servers/picket.ts';
import { killOnExit } from '../system/processes.ts';
import { buildProgram } from './supervisor-programs.ts';

const BOARDS = [1, 2, 3, 4, 5, 6];
const SUPPLY_MV = 5100;
/** The firmware accepts power as stable after 50 ms, and probes each unpowered pin every 92 ms. */
const SETTLE_MS = 100;

export interface BoardOptions {
  readonly isStopped?: boolean;
  /**
   * No measuring pin is connected. A pin that is disconnected later keeps its charge for a while.
   */
  readonly hasNoPins?: boolean;
  /** A firmware file, by default the one that users flash. Null leaves the chip empty. */
  readonly firmware?: string | null;
}

/**
 * A message from the supervisor, which the simulator reports in a `said` line. Times are
 * microseconds since the chip started.
 */
export interface SupervisorOutput {
  /** The start and end of its transmission. */
  readonly fromUs: number;
  readonly toUs: number;
  readonly items: readonly number[];
}

interface Events {
  relay: [board: number, isOn: boolean, atUs: number];
  said: [message: SupervisorOutput];
  reset: [atUs: number];
  ran: [atUs: number];
  ready: [];
}

export class SupervisorBoard extends EventEmitter<Events> {
  /** Serial ports for two host agents, which share the line. */
  readonly ports: string[] = [];
  /** All messages from the supervisor so far. */
  readonly messages: SupervisorOutput[] = [];
  /** Microseconds since the chip started, as of the last `run`. */
  nowUs = 0;
  private readonly chip: ChildProcessWithoutNullStreams;
  private readonly switchedOff = new Set<number>();

  /** Use `start` instead. */
  private constructor(options: BoardOptions) {
    super();
    const { firmware = path.join(REPO_DIR, 'hw/firmware/supervisor.hex') } = options;
    const modeArgs = options.isStopped === true ? ['--stopped'] : [];
    const args = [...modeArgs, ...(firmware === null ? [] : [firmware])];
    // Linux shares the CPU by session. In the test's session, the chip's priority would starve the
    // host agents on a busy machine.
    this.chip = spawn(buildProgram('board'), args, { detached: true });
    killOnExit(this.chip);
    // A real chip has its own processor, so a busy machine should not slow this one down.
    if (options.isStopped !== true) raisePriority(this.chip.pid);
    this.chip.stderr.pipe(process.stderr);
    this.chip.stdin.on('error', () => undefined);
    readline
      .createInterface(this.chip.stdout)
      .on('line', (line) => this.handleLine(line.split(' ')));
  }

  /**
   * All boards start with power. A running chip has already measured that; a stopped one has not
   * run yet.
   */
  static async start(options: BoardOptions = {}): Promise<SupervisorBoard> {
    const board = new SupervisorBoard(options);
    const exited = once(board.chip, 'exit').then(() => {
      throw new Error('the simulated chip has exited');
    });
    await Promise.race([once(board, 'ready'), exited]);
    exited.catch(() => undefined);
    if (options.hasNoPins === true) for (const each of BOARDS) board.disconnectPin(each);
    for (const each of BOARDS) board.setVoltage(each, SUPPLY_MV);
    if (options.isStopped !== true) await board.run(SETTLE_MS);
    return board;
  }

  /** Sets the voltage of the board's supply. Its relay may still disconnect it. */
  setVoltage(board: number, millivolts: number): void {
    this.command(`volts ${board} ${millivolts}`);
  }

  breakWire(board: number): void {
    this.command(`wire ${board} broken`);
  }

  /** Disconnects everything from the pin that measures this board. */
  disconnectPin(board: number): void {
    this.command(`wire ${board} bare`);
  }

  /**
   * Disconnects all ground wires between a running board and the supervisor. The parameters are the
   * capacitance between their supplies and the mains leakage current through it.
   */
  disconnectGround(board: number, picofarad: number, microampere: number): void {
    this.command(`ground ${board} off ${picofarad} ${microampere}`);
  }

  connectGround(board: number): void {
    this.command(`ground ${board} on`);
  }

  repairWire(board: number): void {
    this.command(`wire ${board} whole`);
  }

  relayOf(board: number): 'on' | 'off' {
    return this.switchedOff.has(board) ? 'off' : 'on';
  }

  /**
   * A host agent may see a switch before `relayOf` does, so this first drains the simulator's
   * output.
   */
  async readRelays(...boards: readonly number[]): Promise<('on' | 'off')[]> {
    await this.run(0);
    return boards.map((board) => this.relayOf(board));
  }

  /** Sends a message as host agent 1 or 2. `send` does the same for raw bytes. */
  sendMessage(host: number, ...items: readonly number[]): void {
    this.command(`say ${host} ${items.join(' ')}`);
  }

  send(host: number, bytes: Buffer): void {
    this.command(`send ${host} ${bytes.toString('hex')}`);
  }

  pressReset(): void {
    this.command('reset');
  }

  /** Freezes the firmware, as after a crash. */
  hang(): void {
    this.command('hang');
  }

  /** Advances the chip's time, and resolves to the messages sent meanwhile. */
  async run(ms: number): Promise<readonly SupervisorOutput[]> {
    const startIndex = this.messages.length;
    this.command(`run ${ms}`);
    await once(this, 'ran');
    return this.messages.slice(startIndex);
  }

  async stop(): Promise<void> {
    if (this.chip.exitCode !== null || this.chip.signalCode !== null) return;
    this.chip.stdin.end();
    await once(this.chip, 'exit');
  }

  private command(line: string): void {
    this.chip.stdin.write(`${line}\n`);
  }

  private handleLine([timeField = '', event = '', ...rest]: readonly string[]): void {
    if (timeField === 'ready') {
      this.ports.push(event, ...rest);
      this.emit('ready');
      return;
    }
    const atUs = Number(timeField);
    if (event === 'relay') {
      const board = Number(rest[0]);
      if (rest[1] === 'off') this.switchedOff.add(board);
      else this.switchedOff.delete(board);
      this.emit('relay', board, rest[1] === 'on', atUs);
    } else if (event === 'said') {
      const [toUs = 0, ...items] = rest.map(Number);
      this.messages.push({ fromUs: atUs, toUs, items });
      this.emit('said', { fromUs: atUs, toUs, items });
    } else if (event === 'reset') {
      this.emit('reset', atUs);
    } else if (event === 'ran') {
      this.nowUs = atUs;
      this.emit('ran', atUs);
    }
  }
}

function raisePriority(pid: number | undefined): void {
  try {
    if (pid !== undefined) os.setPriority(pid, os.constants.priority.PRIORITY_HIGHEST);
  } catch {
    // Only root may raise a priority.
  }
}
