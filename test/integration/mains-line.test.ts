/** The GPIO line that signals a mains outage, read through a real child process on PATH. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import process from 'node:process';
import { afterEach, describe, it } from 'node:test';
import { MainsLine } from '../../firmware-host/host/senses/mains-line.ts';
import { runProgram } from '../../firmware-host/host/senses/run-program.ts';
import { BoardPrograms, setPath } from '../helpers/boards/board-programs.ts';
import { eventually, ManualTimers, RecordingLog } from '../helpers/net/ports.ts';
import { Program, until } from '../helpers/system/processes.ts';

const SOURCE = new URL('../../firmware-host/host/senses/', import.meta.url);

class Watched {
  readonly programs: BoardPrograms;
  readonly timers = new ManualTimers();
  readonly log = new RecordingLog();
  readonly line: MainsLine;
  changes = 0;

  constructor(gpiod: 1 | 2, isLostWhenHigh = true) {
    this.programs = new BoardPrograms(gpiod);
    this.programs.use();
    const onChange = (): void => {
      this.changes += 1;
    };
    const { timers, log } = this;
    const line = { offset: 6, isLostWhenHigh };
    this.line = new MainsLine({ line, timers, log, run: runProgram, onChange });
  }

  get text(): string {
    const { reading } = this.line;
    return reading.state === 'known' ? reading.text : reading.state;
  }

  async awaitText(text: string): Promise<void> {
    await eventually(`the mains reading to be ${text}`, () => this.text === text);
  }

  /** Waits until gpiomon is ready; an earlier edge could be missed. */
  async awaitMonitor(count = 1): Promise<void> {
    await eventually('gpiomon to start', () => this.programs.monitors.length === count);
    const pid = this.programs.monitors.at(-1) ?? 0;
    await eventually('gpiomon to wait for an edge', () => nameOf(pid) === 'tail');
  }
}

function nameOf(pid: number): string {
  try {
    return fs.readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
  } catch {
    return '';
  }
}

describe('the mains line of a UPS HAT', () => {
  const all: Watched[] = [];
  const watch = (...args: ConstructorParameters<typeof Watched>): Watched => {
    const watched = new Watched(...args);
    all.push(watched);
    return watched;
  };
  afterEach(() => {
    for (const { line, programs } of all.splice(0)) {
      line.stop();
      programs.remove();
    }
  });

  for (const gpiod of [1, 2] as const) {
    it(`is watched with gpiomon from libgpiod ${gpiod}`, async () => {
      const watched = watch(gpiod);
      await watched.line.start();
      assert.equal(watched.text, 'present');
      await watched.awaitMonitor();
      watched.programs.edge('rising');
      await watched.awaitText('lost');
      watched.programs.edge('falling');
      await watched.awaitText('present');
      assert.equal(watched.changes, 3);
      assert.equal(watched.programs.monitors.length, 1, 'gpiomon is started once');
    });
  }

  it('reports an active-low outage that started before the host agent', async () => {
    const watched = watch(2, false);
    await watched.line.start();
    assert.equal(watched.text, 'lost');
  });

  it('is unknown while gpiomon is not running, and gpiomon is restarted', async () => {
    const watched = watch(2);
    await watched.line.start();
    await watched.awaitMonitor();
    process.kill(watched.programs.monitors[0] ?? 0);
    await watched.awaitText('unknown');
    watched.programs.level(true);
    watched.timers.advance(10_000);
    await watched.awaitText('lost');
    assert.equal(watched.log.count(/cannot watch gpio6 for mains power: gpiomon exited/), 1);
  });

  it('logs once that the programs are missing', async () => {
    const watched = watch(2);
    setPath('/nowhere');
    await watched.line.start();
    await watched.line.start();
    assert.equal(watched.text, 'unknown');
    assert.equal(watched.log.count(/gpiomon .* is not installed: apt-get install gpiod/), 1);
  });

  it('is released when the host agent is killed', async () => {
    const { programs } = watch(2);
    const script = `
      const { MainsLine } = await import('${new URL('mains-line.js', SOURCE)}');
      const { runProgram: run } = await import('${new URL('run-program.js', SOURCE)}');
      const timers = { after: () => () => {} };
      const line = { offset: 6, isLostWhenHigh: true };
      const onChange = () => process.stdout.write('monitoring started');
      await new MainsLine({ line, timers, log: console, run, onChange }).start();`;
    const host = new Program(process.execPath, ['--input-type=module', '-e', script]);
    await host.waitFor(/monitoring started/);
    const pid = await until('gpiomon to run', 10_000, () => programs.monitors[0]);
    process.kill(host.pid, 'SIGKILL');
    await until('gpiomon to exit', 10_000, () => ['', 'Z'].includes(nameOf(pid)));
  });
});
