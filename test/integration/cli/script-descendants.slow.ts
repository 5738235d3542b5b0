/** The commands of `picket lock`, `elect` and `watch` end together with all their descendants. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { ProcessTree } from '../../../node/server/net/local/process-tree.ts';
import { KILL_SCRIPT } from '../../../node/tools/cli/script/shell-scripts.js';
import { describeTree } from '../../../node/tools/cli/script/watchdog.ts';
import { ScriptFixture } from '../../helpers/commands/script-commands.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
/** It closes its output, so that a survivor does not delay `Program.exited`. */
const JOB = 'echo "job $1 $$"; exec sleep 120 >/dev/null 2>&1';
/** Resets the environment and the resource limits, as sudo does. */
const RESET = 'env -i prlimit --locks=unlimited';
const ESCAPES: Readonly<Record<string, string>> = {
  timeout: 'timeout 120 JOB',
  setsid: 'setsid JOB',
  daemon: 'setsid -f JOB',
  jobControl: "bash -c 'set -m; JOB &'",
  daemonWithoutEnvironment: 'env -i setsid -f JOB',
  daemonWithoutLimits: 'prlimit --locks=unlimited setsid -f JOB',
  resetChild: `${RESET} setsid JOB`,
  resetOrphan: `setsid sh -c '(${RESET} JOB &); sleep 120'`,
  terminal: `script -qc 'trap "" HUP; JOB' /dev/null`,
};
const ALL = Object.entries(ESCAPES)
  .map(([name, command]) => `${command.replace('JOB', `sh job ${name}`)} &`)
  .join('\n');
const COUNT = Object.keys(ESCAPES).length;

const skip = process.platform !== 'linux' && 'needs /proc';

describe('the descendants of a command', { concurrency: 4, timeout: 600_000, skip }, () => {
  let fixture: ScriptFixture;
  before(async () => {
    fixture = await ScriptFixture.start();
    fs.writeFileSync(path.join(fixture.dir, 'job'), JOB);
  });
  after(() => fixture.stop());

  for (const option of ['', ' --foreground']) {
    for (const signal of ['SIGTERM', 'SIGKILL', 'SIGSTOP'] as const) {
      it(`end before the next holder starts after ${signal}${option}`, async (t) => {
        const lock = `/${signal}${option.trim()}`;
        const wrapper = fixture.start(t, `lock ${lock}${option}`, `${ALL} wait`);
        const running = await awaitJobs(t, wrapper, COUNT);
        assert.equal(running().length, COUNT);
        process.kill(wrapper.pid, signal);
        assert.deepEqual(await fixture.client.lock(lock, running), []);
      });
    }
  }

  it('are killed when the lock is lost, also below a second lock', async (t) => {
    const nested = '"$NODE" "$MAIN" lock /inner -- env -i setsid -f sh job nested';
    const wrapper = fixture.start(t, 'lock /outer', `${ALL} ${nested}`);
    const running = await awaitJobs(t, wrapper, COUNT + 1);
    await fixture.client.delete('/outer', { recursive: true });
    await awaitEnd(running);
    assert.equal((await wrapper.exited).code, 123);
  });

  for (const killer of ['watchdog', 'wrapper']) {
    it(`are killed by the ${killer} even if each process is gone before it is found`, async (t) => {
      const relaunch = `if [ $1 = 0 ]; then echo survived; else sh ${killer} $(($1 - 1)) & fi`;
      fs.writeFileSync(path.join(fixture.dir, killer), relaunch);
      const script = `timeout 120 sh -c 'sh ${killer} 9000; echo started; sleep 120'; true`;
      const wrapper = fixture.start(t, `lock /relaunch-${killer}`, script);
      await wrapper.waitFor(/started/);
      if (killer === 'watchdog') process.kill(wrapper.pid, 'SIGKILL');
      else await fixture.client.delete(`/relaunch-${killer}`, { recursive: true });
      // This also waits for every process that has the wrapper's output open.
      await wrapper.exited;
      assert.doesNotMatch(wrapper.output, /survived/);
    });
  }

  it('stay known to the watchdog after a signal has ended their parent', async (t) => {
    const script = `(trap '' TERM; exec ${RESET} setsid sh job orphan) & wait`;
    const wrapper = fixture.start(t, 'lock /orphan', script);
    const running = await awaitJobs(t, wrapper, 1);
    process.kill(wrapper.pid, 'SIGTERM');
    await wrapper.waitFor(/waiting for the command's background processes/);
    process.kill(wrapper.pid, 'SIGKILL');
    await awaitEnd(running);
  });

  it("do not include the caller's other processes", async (t) => {
    const script = `"$NODE" "$MAIN" lock --foreground /caller -- sh job inside & wrapper=$!
      read -r _; sh job outside & read -r _; kill -9 $wrapper; read -r _; echo alive; wait`;
    const caller = fixture.spawn(t, 'sh', ['-c', script]);
    const inside = await awaitJobs(t, caller, 1);
    caller.write('\n');
    const outside = await awaitJobs(t, caller, 1);
    caller.write('\n');
    await awaitEnd(inside);
    caller.write('\n');
    await caller.waitFor(/alive/);
    assert.deepEqual(outside(), ['outside']);
  });

  it('do not include a process that has reused the pid of one', async (t) => {
    const stranger = fixture.spawn(t, 'cat', []);
    const id = `${stranger.pid}:${Number(startOf(stranger.pid)) - 1}`;
    const state = { target: -stranger.pid, firstId: id, knownIds: [id] };
    const tree = Object.assign(new ProcessTree(), state);
    await fixture.sh(`${KILL_SCRIPT}\nkill_tree ${describeTree(tree)}`);
    tree.kill();
    stranger.write('alive\n');
    await stranger.waitFor(/alive/);
  });

  it('finish after their terminal has closed with --ignore-hangup', async (t) => {
    const lock = '"$NODE" "$MAIN" lock --foreground --ignore-hangup /terminal';
    const script = `trap '' HUP; ${lock} -- sh -c 'echo running; read -r _; exit 7'; echo $? >code`;
    const terminal = fixture.spawn(t, 'script', ['-qc', script, '/dev/null']);
    await terminal.waitFor(/running/);
    await terminal.stop();
    const read = async () => (await fixture.sh('cat code')).stdout || undefined;
    assert.equal(await until('the exit code', WAIT_MS, read), '7\n');
  });

  it('do not include daemons with --allow-daemons', async (t) => {
    const script = 'setsid -f sh job daemon; timeout 120 sh job timeout; true';
    const wrapper = fixture.start(t, 'lock --allow-daemons /daemons', script);
    const running = await awaitJobs(t, wrapper, 2);
    await wrapper.stop('SIGTERM');
    assert.deepEqual(running(), ['daemon']);
  });

  it('get the hangup that has ended the command', async (t) => {
    const wrapper = fixture.start(t, 'lock /hangup', 'timeout 120 sh job timeout; true');
    const running = await awaitJobs(t, wrapper, 1);
    process.kill(wrapper.pid, 'SIGHUP');
    await awaitEnd(running);
    assert.equal((await wrapper.exited).code, 129);
  });

  it('are stopped when an elected command fails', async (t) => {
    const script = `mkdir once || exit; (trap '' TERM; sh job stubborn) &
      setsid -f sh job daemon; read -r _; exit 1`;
    const wrapper = fixture.start(t, 'elect /failing', script);
    const running = await awaitJobs(t, wrapper, 2);
    wrapper.write('\n');
    assert.deepEqual(await fixture.client.lead('/failing', { timeoutMs: WAIT_MS }, running), []);
  });

  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    it(`do not delay the next run of a watch, and end with it on ${signal}`, async (t) => {
      const script = `[ $PICKET_STATE = present ] || exec setsid -f sh job earlier; ${ALL} wait`;
      const watch = fixture.start(t, `watch /watched-${signal}`, script);
      const earlier = await awaitJobs(t, watch, 1);
      await fixture.client.create(`/watched-${signal}`, '');
      const running = await awaitJobs(t, watch, COUNT);
      assert.deepEqual(earlier(), ['earlier']);
      process.kill(watch.pid, signal);
      await awaitEnd(() => [...earlier(), ...running()]);
    });
  }
});

/** Resolves to a function that lists those of the next `count` jobs that are still running. */
async function awaitJobs(t: TestContext, program: Program, count: number): Promise<() => string[]> {
  const jobs: { name: string; pid: number; start: string | undefined }[] = [];
  const running = () => jobs.filter(({ pid, start }) => start && startOf(pid) === start);
  t.after(() => {
    for (const { pid } of running()) process.kill(pid, 'SIGKILL');
  });
  while (jobs.length < count) {
    const [, name = '', pid] = await program.waitFor(/job (\w+) (\d+)\s/);
    jobs.push({ name, pid: Number(pid), start: startOf(Number(pid)) });
  }
  return () => running().map(({ name }) => name);
}

async function awaitEnd(running: () => string[]): Promise<void> {
  await until('the jobs to end', WAIT_MS, () => running().length === 0).catch(() => undefined);
  assert.deepEqual(running(), []);
}

/** The start time of a process, unless it has exited. */
function startOf(pid: number): string | undefined {
  try {
    const fields = fs.readFileSync(`/proc/${pid}/stat`, 'latin1').split(' ');
    return fields[2] === 'Z' ? undefined : fields[21];
  } catch {
    return undefined;
  }
}
