/** The GPIO line that signals a mains outage, read through a real child process on PATH. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import process from 'node:process';
import { afterEach, describe, it } from 'node:test';
import { MainsLine } from '../../../firmware-host/host/sensors/mains-line.ts';
import { runProgram } from '../../../firmware-host/host/sensors/run-program.ts';
import { BoardPrograms, setPath } from '../../helpers/boards/board-programs.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually, Program, until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';
import { lacksPrograms } from '../../helpers/system/system-commands.ts';

const SOURCE = new URL('../../../firmware-host/host/sensors/', import.meta.url);

class Fixture {
  readonly programs: BoardPrograms;
  readonly timers = new ManualTimers();
  readonly log = new RecordingLog();
  readonly line: MainsLine;
  changes = 0;

  constructor(gpiod: 1 | 2, isLostWhenHigh = true) {
    this.programs = new BoardPrograms(gpiod);
    this.programs.install();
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
    await eventually('gpiomon to start', () => this.programs.monitorPids.length === count);
    const pid = this.programs.monitorPids.at(-1) ?? 0;
    await eventually('gpiomon to wait for an edge', () => processName(pid) === 'tail');
  }
}

function processName(pid: number): string {
  try {
    return fs.readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
  } catch {
    return '';
  }
}

describe('the mains line of a UPS HAT', { skip: lacksPrograms('setpriv') }, () => {
  const fixtures: Fixture[] = [];
  const createFixture = (...args: ConstructorParameters<typeof Fixture>): Fixture => {
    const fixture = new Fixture(...args);
    fixtures.push(fixture);
    return fixture;
  };
  afterEach(() => {
    for (const { line, programs } of fixtures.splice(0)) {
      line.stop();
      programs.remove();
    }
  });

  for (const gpiod of [1, 2] as const) {
    it(`is watched with gpiomon from libgpiod ${gpiod}`, async () => {
      const fixture = createFixture(gpiod);
      await fixture.line.start();
      assert.equal(fixture.text, 'present');
      await fixture.awaitMonitor();
      fixture.programs.emitEdge('rising');
      await fixture.awaitText('lost');
      fixture.programs.emitEdge('falling');
      await fixture.awaitText('present');
      assert.equal(fixture.changes, 3);
      assert.equal(fixture.programs.monitorPids.length, 1, 'gpiomon is started once');
    });
  }

  it('reports an active-low outage that started before the host agent', async () => {
    const fixture = createFixture(2, false);
    await fixture.line.start();
    assert.equal(fixture.text, 'lost');
  });

  it('is unknown while gpiomon is not running, and gpiomon is restarted', async () => {
    const fixture = createFixture(2);
    await fixture.line.start();
    await fixture.awaitMonitor();
    process.kill(fixture.programs.monitorPids[0] ?? assert.fail());
    await fixture.awaitText('unknown');
    fixture.programs.setLevel(true);
    fixture.timers.advance(10_000);
    await fixture.awaitText('lost');
    assert.equal(fixture.log.count(/cannot watch gpio6 for mains power: gpiomon exited/), 1);
  });

  it('logs once that the programs are missing', async () => {
    const fixture = createFixture(2);
    setPath('/nowhere');
    await fixture.line.start();
    await fixture.line.start();
    assert.equal(fixture.text, 'unknown');
    assert.equal(fixture.log.count(/gpiomon .* is not installed: apt-get install gpiod/), 1);
  });

  it('is retried less and less often while it fails', async (t) => {
    const { line, timers } = createFixture(2);
    setPath('/nowhere');
    const after = t.mock.method(timers, 'after');
    for (let attempt = 0; attempt < 7; attempt += 1) await line.start();
    const seconds = after.mock.calls.map((it) => it.arguments[0] / 1000);
    assert.deepEqual(seconds, [10, 20, 40, 80, 160, 300, 300]);
  });

  it('is released when the host agent is killed', async () => {
    const { programs } = createFixture(2);
    const script = `
      const { MainsLine } = await import('${new URL('mains-line.js', SOURCE)}');
      const { runProgram: run } = await import('${new URL('run-program.js', SOURCE)}');
      const timers = { after: () => () => {} };
      const line = { offset: 6, isLostWhenHigh: true };
      const onChange = () => process.stdout.write('monitoring started');
      await new MainsLine({ line, timers, log: console, run, onChange }).start();`;
    const host = new Program(process.execPath, ['--input-type=module', '-e', script]);
    await host.waitFor(/monitoring started/);
    const pid = await until('gpiomon to run', 60_000, () => programs.monitorPids[0]);
    process.kill(host.pid, 'SIGKILL');
    await until('gpiomon to exit', 60_000, () => ['', 'Z'].includes(processName(pid)));
  });
});
