/** `picket lock` and `picket elect`. The lab scenario `elected-command` adds failing boards. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { ScriptFixture } from '../../helpers/commands/script-commands.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { type Program, until, withTimeout } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
/** For holders that must keep the lock: with the default, a stall of 3 s can end their lease. */
const LONG = '--session-timeout 60';
const GUARDED_PROCESS = new URL(
  '../../../node/tools/cli/script/guarded-process.js',
  import.meta.url,
);

describe('commands under a lock', { concurrency: 6, timeout: 600_000 }, () => {
  let fixture: ScriptFixture;
  before(async () => {
    fixture = await ScriptFixture.start();
  });
  after(() => fixture.stop());

  function awaitContenders(lock: string, count: number): Promise<boolean> {
    return until(`${count} contenders for ${lock}`, WAIT_MS, async () => {
      return (await fixture.client.contenders(lock)).length === count;
    });
  }

  /** Starts a command whose child ignores SIGTERM. `gone` resolves when both have exited. */
  async function hold(
    t: TestContext,
    name: string,
    options = '',
  ): Promise<{ wrapper: Program; gone(): Promise<unknown> }> {
    execFileSync('mkfifo', [path.join(fixture.dir, name)]);
    const reader = fixture.spawn(t, 'cat', [name]);
    const script = `exec 4> ${name}; trap 'echo got TERM' TERM
      (trap '' TERM; echo running; exec sleep 90) & wait; wait`;
    const wrapper = fixture.start(t, `lock /${name}${options}`, script);
    await wrapper.waitFor(/running/);
    return { wrapper, gone: () => withTimeout(WAIT_MS, 'the end of the command', reader.exited) };
  }

  it('passes on streams, arguments, the token and the exit code', async () => {
    const { code, stdout, stderr } = await fixture.sh(`
      echo in | picket lock /basic ${LONG} -- sh -c '
        cat; echo "$0 $1" >&2; echo $PICKET_LOCK_TOKEN
        "$NODE" "$MAIN" get --json "$PICKET_LOCK_PATH"; exit 7' '$HOME;' -n`);
    const [input, token, znode = ''] = stdout.split('\n');
    assert.deepEqual([code, input, stderr], [7, 'in', '$HOME; -n\n']);
    assert.equal(Number(token), JSON.parse(znode).stat.czxid);
    assert.deepEqual(await fixture.client.contenders('/basic'), []);
  });

  it('has exit codes of its own', async () => {
    const [port] = await claimPorts(1);
    const held = await fixture.client.lock('/codes', { mode: 'shared' });
    const codes = {
      'lock -n /codes -- echo ran': 124,
      'lock -w 2 -E 9 /codes -- echo ran': 9,
      'lock -n -s /codes -- true': 0,
      'lock /codes echo -s': 125,
      'elect /codes': 125,
      [`lock /codes --server 127.0.0.1:${port} --session-timeout 1 -- echo ran`]: 125,
      'lock /free -- /': 126,
      'elect /free -- ./none': 127,
      "lock /free -- sh -c 'kill -9 $$'": 137,
    };
    for (const [words, expected] of Object.entries(codes)) {
      const { code, stdout, stderr } = await fixture.sh(`picket ${words}`);
      assert.deepEqual([code, stdout], [expected, ''], `${words}: ${stderr}`);
    }
    await held.release();
  });

  it('creates persistent ancestors, or containers with --container-ancestors', async () => {
    const { code, stderr } = await fixture.sh(`picket lock /kept/lock ${LONG} -- true
      picket lock --container-ancestors /transient/lock ${LONG} -- true`);
    assert.equal(code, 0, stderr);
    const { client } = fixture;
    await until('the container to go', WAIT_MS, async () => !(await client.get('/transient')));
    assert.notEqual(await client.get('/kept'), null);
  });

  it('explains why a command was not found', async () => {
    await fixture.sh(`printf '#!/usr/bin/env sh\\r\\ntrue\\r\\n' > crlf; chmod +x crlf`);
    const hints = {
      '"echo hi"': /^picket lock: .*remove the quotes/m,
      './crlf': /^picket lock: \.\/crlf has CRLF/m,
      'sh crlf': /^picket lock: crlf has CRLF/m,
      "sh -c 'exit 127'": /^$/,
    };
    for (const [command, hint] of Object.entries(hints)) {
      const { code, stderr } = await fixture.sh(`picket lock /hints ${LONG} -- ${command}`);
      assert.equal(code, 127, stderr);
      assert.match(stderr, hint);
    }
  });

  it('waits for its turn, and holds the lock for background processes', async (t) => {
    const first = fixture.start(t, `lock /turn ${LONG}`, 'exec 4<&0; read -r _ <&4 &');
    await first.waitFor(/waiting for the command's background processes/);
    const second = fixture.start(t, `lock /turn ${LONG}`, 'echo second');
    await awaitContenders('/turn', 2);
    assert.equal(second.output, '');
    first.closeInput();
    await first.awaitSuccess();
    assert.equal(await second.awaitSuccess(), 'second\n');
  });

  it('starts nothing after a signal during the wait', async (t) => {
    const held = await fixture.client.lock('/interrupted');
    const waiter = fixture.start(t, 'lock /interrupted', 'echo ran');
    await awaitContenders('/interrupted', 2);
    assert.equal((await waiter.stop('SIGINT')).signal, 'SIGINT');
    assert.equal(waiter.output, '');
    assert.equal((await fixture.client.contenders('/interrupted')).length, 1);
    await held.release();
  });

  for (const option of ['', ' --foreground']) {
    it(`forwards signals and refuses to be suspended${option}`, async (t) => {
      const names = ['HUP', 'QUIT', 'USR1', 'USR2'];
      const script = `for s in ${names.join(' ')}; do trap "echo got $s" $s; done
        trap 'exit 5' TERM; echo running; while kill -0 $PPID; do sleep 0.2 & wait $!; done`;
      const wrapper = fixture.start(t, `lock -s /signals ${LONG}${option}`, script);
      await wrapper.waitFor(/running/);
      process.kill(wrapper.pid, 'SIGTSTP');
      await wrapper.waitFor(/cannot be suspended/);
      for (const name of names) {
        process.kill(wrapper.pid, `SIG${name}`);
        await wrapper.waitFor(new RegExp(`got ${name}`));
      }
      process.kill(wrapper.pid, 'SIGTERM');
      assert.equal((await wrapper.exited).code, 5);
    });
  }

  it('sends SIGTERM and then SIGKILL when the server stops answering', async (t) => {
    let isMuted = false;
    const server = await fixture.proxy(t, () => isMuted);
    const { wrapper, gone } = await hold(t, 'muted', ` --server ${server}`);
    isMuted = true;
    await gone();
    assert.equal((await wrapper.exited).code, 123);
    assert.match(wrapper.output, /got TERM/);
    assert.match(wrapper.output, /did not confirm the session/);
  });

  it('kills the command at once when its znode is deleted', async (t) => {
    const { wrapper } = await hold(t, 'deleted', ` ${LONG}`);
    await fixture.client.delete('/deleted', { recursive: true });
    assert.equal((await wrapper.exited).code, 123);
    assert.doesNotMatch(wrapper.output, /got TERM/);
  });

  it('the watchdog kills the group when the wrapper is killed', async (t) => {
    const { wrapper, gone } = await hold(t, 'killed');
    process.kill(wrapper.pid, 'SIGKILL');
    await gone();
  });

  it('the watchdog kills the group before a frozen wrapper loses the lock', async (t) => {
    const { wrapper, gone } = await hold(t, 'frozen');
    process.kill(wrapper.pid, 'SIGSTOP');
    const next = fixture.client.lock('/frozen', () => 'lock passed on');
    assert.equal(await Promise.race([gone().then(() => 'killed'), next]), 'killed');
    await next;
    process.kill(wrapper.pid, 'SIGCONT');
    assert.equal((await wrapper.exited).code, 123);
  });

  it('the command does not start if the wrapper dies before arming the watchdog', async (t) => {
    // The first deadline is computed from `remainingMs`.
    const program = `
      const { runGuarded } = await import('${GUARDED_PROCESS}');
      const lock = { signal: new AbortController().signal, get remainingMs() {
        process.kill(process.pid, 'SIGKILL');
      } };
      await runGuarded({ command: ['echo', 'ran'], lock, sessionTimeoutMs: 10000, tree: {} });`;
    const wrapper = fixture.spawn(t, process.execPath, ['--input-type=module', '-e', program]);
    assert.equal((await wrapper.exited).signal, 'SIGKILL');
    assert.equal(wrapper.output, '');
  });

  it('elect leaves a contender whose check hangs, once its command has exited', async (t) => {
    const start = (id: string) =>
      fixture.spawn(t, process.execPath, [
        ...[MAIN, ...`elect /checked --id ${id} ${LONG} --check-interval 0.1`.split(' ')],
        ...['--check-timeout', '3', '--check'],
        `echo $PICKET_ROLE >new-${id}; mv new-${id} role-${id}; . ./check-${id}`,
        ...['--', 'sh', '-c', `trap 'echo got TERM' TERM; echo running; read -r _; read -r _`],
      ]);
    await fixture.sh('touch check-a; echo "echo no valve; exit 3" >check-b');
    const a = start('a');
    await a.waitFor(/running/);
    const b = start('b');
    await b.waitFor(/standing back: its check has failed: exit code 3 \(no valve\)/);
    await fixture.sh('echo "echo \\$\\$ >>hung; exec sleep 600" >check-a');
    await a.waitFor(/still leading, because no healthy contender waits: .* longer than 3 s/);
    assert.equal((await fixture.sh('cat role-a role-b')).stdout, 'leader\nwaiting\n');
    assert.notEqual((await fixture.sh('kill -0 $(head -n 1 hung)')).code, 0);

    await fixture.sh(': >check-b');
    await a.waitFor(/stepping down: its check has failed.*got TERM/s);
    assert.equal((await fixture.client.contenders('/checked'))[0]?.id, 'a');
    assert.doesNotMatch(b.output, /running/);
    a.write('\n\n');
    await Promise.all([b.waitFor(/running/), a.waitFor(/standing back/)]);
    b.write('\n\n');
    for (const options of ['--check ""', '--check', '--check-interval 1']) {
      const { code, stderr } = await fixture.sh(`picket elect /checked ${options} -- true`);
      assert.deepEqual([code, /It must be a command|need --check/.test(stderr)], [125, true]);
    }
  });

  it('elect runs every check, and none leaves a process behind', async (t) => {
    execFileSync('mkfifo', ['left', 'hung-check'], { cwd: fixture.dir });
    const [left, hung] = [
      fixture.spawn(t, 'cat', ['left']),
      fixture.spawn(t, 'cat', ['hung-check']),
    ];
    const wrapper = fixture.spawn(t, process.execPath, [
      ...[MAIN, 'elect', '/checks', '--check-timeout', '600'],
      ...['--check', 'exec 4>left; sleep 600 &'],
      ...['--check', 'exec >hung-check; echo hung; sleep 600', '--', 'true'],
    ]);
    await withTimeout(WAIT_MS, 'the end of the leftover', left.exited);
    await hung.waitFor(/hung/);
    process.kill(wrapper.pid, 'SIGKILL');
    await withTimeout(WAIT_MS, 'the end of the check', hung.exited);
  });

  for (const election of isShortRun ? [] : ['/stubborn']) {
    it('elect kills a command that ignores a step-down', async (t) => {
      const words = `elect ${election} ${LONG} --check-interval 0.1 --check`;
      const a = fixture.start(t, `${words} false`, 'trap "" TERM; echo running; sleep 600');
      await a.waitFor(/running/);
      const b = fixture.start(t, `${words} true`, 'echo running; sleep 600');
      await a.waitFor(/stepping down.*it has not exited 30 s after SIGTERM.*standing back/s);
      await b.waitFor(/running/);
    });
  }

  it('elect moves the command, and rejoins after a loss or an exit', async (t) => {
    const listener = fixture.start(t, 'elect /chief --listen');
    await listener.waitFor(/^\n/);
    assert.equal((await fixture.sh('picket elect /chief --leader')).code, 39);
    const script = 'echo running; read -r _';
    const a = fixture.start(t, `elect /chief --id a ${LONG}`, script);
    await a.waitFor(/running/);
    await listener.waitFor(/^a$/m);
    const b = fixture.start(t, `elect /chief --id b ${LONG}`, script);
    await awaitContenders('/chief', 2);
    assert.equal(b.output, '');

    const leader = JSON.parse((await fixture.sh('picket elect /chief --leader --json')).stdout);
    await fixture.client.delete(leader.path);
    await Promise.all([a.waitFor(/stopping the command/), b.waitFor(/running/)]);
    await listener.waitFor(/^b$/m);
    await awaitContenders('/chief', 2);

    b.write('\n');
    await Promise.all([b.waitFor(/exited with code 0/), a.waitFor(/running/)]);
    await awaitContenders('/chief', 2);
    assert.equal((await a.stop('SIGTERM')).code, 143);
    await b.waitFor(/running/);
  });

  for (const words of [`lock ${LONG}`, `elect --foreground ${LONG}`, 'watch']) {
    it(`${words} and its command survive a hangup with --ignore-hangup`, async (t) => {
      const script = `trap 'echo survived' USR1; kill -HUP $$; echo running
        while kill -0 $PPID; do sleep 0.2 & wait $!; done`;
      const wrapper = fixture.start(t, `${words} --ignore-hangup /nohup-${words[0]}`, script);
      await wrapper.waitFor(/running/);
      process.kill(-wrapper.pid, 'SIGHUP');
      process.kill(wrapper.pid, 'SIGUSR1');
      await wrapper.waitFor(/survived/);
      assert.equal((await wrapper.stop('SIGTERM')).code, 143);
    });
  }

  it('--wait ends the search for a server before the session timeout', async (t) => {
    const server = await fixture.silentServer(t);
    const words = `lock /short -w 1 --session-timeout 1h --server ${server}`;
    const wrapper = fixture.start(t, words, 'echo ran');
    await wrapper.waitFor(/no connection/);
    assert.equal((await wrapper.exited).code, 125);
  });

  it('--wait continues the search for a server after the session timeout', async (t) => {
    // Each attempt lasts a third of the session timeout.
    const server = await fixture.silentServer(t, 3);
    const words = `lock /long -w 60 --session-timeout 4 --server ${server}`;
    assert.equal(await fixture.start(t, words, 'echo ran').awaitSuccess(), 'ran\n');
  });

  it('--wait is not used up by silent servers', async (t) => {
    const silent = await Promise.all(Array.from({ length: 20 }, () => fixture.silentServer(t)));
    const options = `-w 30 --session-timeout 1h --server ${silent},$PICKET_SERVER`;
    const { stdout, stderr } = await fixture.sh(`picket lock /silent ${options} -- echo ran`);
    assert.equal(stdout, 'ran\n', stderr);
  });

  it('elect keeps trying while no server answers', async (t) => {
    const [port] = await claimPorts(1);
    const words = `elect /absent --server 127.0.0.1:${port} --session-timeout 1`;
    const wrapper = fixture.start(t, words, 'echo ran');
    await wrapper.waitFor(/still trying: no connection/);
    assert.equal((await wrapper.stop('SIGTERM')).code, 143);
  });
});
