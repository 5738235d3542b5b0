/**
 * Watches the GPIO line on which a UPS HAT signals a mains outage, using `gpiomon` from libgpiod 1
 * or 2. `gpiomon` prints one line per edge, runs as long as the host agent, and is restarted if it
 * exits.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { GpioLineConfig } from '../../../node/common/config/peer-config.ts';
import type { Reading } from '../../../node/common/signals/signal.ts';
import { known, unknown } from '../../../node/common/signals/sources/source.ts';
import type { RunProgram } from '../../../node/common/signals/sources/vcgencmd.ts';
import type { Cancel, Timers } from '../../../node/core/clock.ts';
import type { Log } from '../../../node/core/log-sink.ts';
import { printable } from '../../../node/core/printable.ts';
import { errorCode, errorMessage } from '../../../node/core/system-error.ts';

/** Each attempt starts up to four programs, so the delay doubles while they keep failing. */
const RETRY_MS_MIN = 10_000;
const RETRY_MS_MAX = 300_000;
const NO_PROGRAM = 'gpiomon or setpriv is not installed: apt-get install gpiod util-linux';

/** The GPIO chip of the Raspberry Pi's pin header. Its number depends on the kernel. */
const HEADER_CHIP_PATTERN = /^(gpiochip\d+) \[pinctrl-(?:bcm2835|bcm2711|rp1)\]/m;

export interface MainsLineOptions {
  readonly line: GpioLineConfig;
  readonly timers: Timers;
  readonly log: Log;
  readonly run: RunProgram;
  readonly onChange: () => void;
}

export class MainsLine {
  private readonly options: MainsLineOptions;
  /** Whether mains power is present. */
  reading: Reading = unknown('gpiomon has not reported yet');
  private child: ChildProcess | null = null;
  private isStopped = false;
  private cancelRetry: Cancel | null = null;
  private lastProblem = '';
  private retryMs = RETRY_MS_MIN;
  private retriedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: MainsLineOptions) {
    this.options = options;
  }

  async start(): Promise<void> {
    try {
      const { level, child } = await this.open();
      if (this.isStopped) return void child.kill();
      this.watch(child);
      this.setLevel(level);
    } catch (error) {
      this.fail(errorCode(error) === 'ENOENT' ? NO_PROGRAM : printable(errorMessage(error)));
    }
  }

  stop(): void {
    this.isStopped = true;
    this.cancelRetry?.();
    this.child?.kill();
  }

  /**
   * `gpiomon` reports only edges, and holds the line exclusively, so the level is read first. An
   * edge in the few milliseconds between the two steps is missed until the next edge.
   */
  private async open(): Promise<{ level: boolean; child: ChildProcess }> {
    const { run, line } = this.options;
    const isVersion1 = /\bv1\./.test(await run('gpiomon', ['--version']));
    const [, chip] = HEADER_CHIP_PATTERN.exec(await run('gpiodetect', [])) ?? [];
    if (chip === undefined) throw new Error('gpiodetect found no Raspberry Pi GPIO header');
    const offset = String(line.offset);
    const target = isVersion1 ? [chip, offset] : ['--chip', chip, offset];
    const level = (await run('gpioget', [...(isVersion1 ? [] : ['--numeric']), ...target])).trim();
    if (level !== '0' && level !== '1') throw new Error('gpioget did not print a level');
    const flags = [...(isVersion1 ? ['--line-buffered'] : []), '--format=%e'];
    // gpiomon must die with its parent, or the next host agent could not claim the line.
    const command = ['--pdeathsig', 'KILL', 'gpiomon', ...flags, ...target];
    const child = spawn('setpriv', command, { stdio: ['ignore', 'pipe', 'ignore'] });
    return { level: level === '1', child };
  }

  private watch(child: ChildProcess): void {
    this.child = child;
    let partialLine = '';
    child.stdout?.setEncoding('latin1').on('data', (chunk: string) => {
      const lines = `${partialLine}${chunk}`.split('\n');
      partialLine = lines.pop()?.slice(0, 100) ?? '';
      // A rising edge is 1 in both versions; a falling edge is 0 in version 1 and 2 in version 2.
      const edge = lines.findLast((line) => /^[012]$/.test(line));
      if (edge === undefined) return;
      this.lastProblem = '';
      this.setLevel(edge === '1');
    });
    child.once('error', () => this.fail(NO_PROGRAM));
    child.once('exit', (code, signal) => this.fail(`gpiomon exited with ${code ?? signal}`));
  }

  private setLevel(isHigh: boolean): void {
    const isLost = isHigh === this.options.line.isLostWhenHigh;
    this.reading = isLost ? known(0, 'lost') : known(1, 'present');
    this.options.onChange();
  }

  /** Schedules a retry, and logs each distinct problem once. */
  private fail(problem: string): void {
    if (this.isStopped) return;
    const { line, log, timers } = this.options;
    this.reading = unknown('gpiomon is not running');
    if (problem !== this.lastProblem)
      log.warn(`cannot watch gpio${line.offset} for mains power: ${problem}`);
    this.lastProblem = problem;
    this.cancelRetry?.();
    const hasWorked = timers.nowMs() - this.retriedAtMs > RETRY_MS_MAX;
    this.retryMs = hasWorked ? RETRY_MS_MIN : Math.min(2 * this.retryMs, RETRY_MS_MAX);
    this.retriedAtMs = timers.nowMs() + this.retryMs;
    this.cancelRetry = timers.after(this.retryMs, () => void this.start());
  }
}
