/** `picket lock --once-per`. The library's cases cover lost replies and ACLs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { Prng } from '../../../node/core/prng.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { ScriptFixture } from '../../helpers/commands/script-commands.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { FAKETIME, fakeDateEnv, setDate, withDate } from '../../helpers/system/faked-date.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 60_000;
const PERIOD_S = 600;
const YEAR_S = 365 * 86_400;
const SIDS = [1, 2, 3];

test('exit codes and other options', { timeout: 300_000 }, async (t) => {
  const fixture = await ScriptFixture.start();
  t.after(() => fixture.stop());
  await fixture.client.lock('/held');
  const results: [words: string, code: number, output: RegExp][] = [
    [`/job --once-per 1h -- sh -c 'echo $PICKET_LOCK_PATH; exit 7'`, 7, /^\/job\/.*lock-\d+\n$/],
    ['/job --once-per 1d -E 9 -w 60 -- echo ran', 0, /^$/],
    ['/job -n -- echo ran', 0, /^ran\n$/],
    ['/new --server $PICKET_SERVER/chroot --once-per 744h -- echo ran', 0, /^ran\n$/],
    ['/held --once-per 1h -w 3 -E 9 -- echo ran', 9, /^picket lock: the command is due, .*\n$/],
    ['/held --once-per 1s --session-timeout 5 -- echo ran', 124, /\/held is still locked\n$/],
    ['/job --once-per 1h -s -- echo ran', 125, /omit --shared/],
    ['/job --once-per 1h -n -- echo ran', 125, /omit --nonblock/],
    ['/job --once-per 1h -w 0 -- echo ran', 125, /--wait 0/],
    ['/job --once-per 0 -- echo ran', 125, /from 0.1s to 744h/],
  ];
  for (const [words, expected, output] of results) {
    const { code, stdout, stderr } = await fixture.sh(`picket lock --session-timeout 60 ${words}`);
    assert.equal(code, expected, `${words}: ${stderr}`);
    assert.match(stdout + stderr, output, words);
  }
});

test('a call outwaits an outage that is longer than its session timeout', async (t) => {
  const fixture = await ScriptFixture.start();
  t.after(() => fixture.stop());
  const port = Number(fixture.client.server?.split(':').at(-1));
  const proxy = new TcpProxy();
  let endMs: number | undefined;
  await proxy.listen((socket) => {
    endMs ??= performance.now() + 9000;
    if (performance.now() < endMs) socket.destroy();
    else proxy.connect(socket, port).forward();
  });
  t.after(() => proxy.close());
  const words = `lock /job --once-per 1h --session-timeout 8 --server ${proxy.connectString}`;
  assert.equal(await fixture.start(t, words, 'echo ran').awaitSuccess(), 'ran\n');
});

// All clocks jump ahead after each period, so a busy machine cannot make a call miss its period.
test('one start in each of 100 periods, with skewed clocks and killed boards', {
  skip: FAKETIME === undefined && 'the Debian package faketime is not installed',
  timeout: 900_000,
}, async (t) => {
  const dirs = SIDS.map(() => tempDir());
  const dirOf = (sid: number): string => dirs[sid - 1] ?? '';
  const firstS = Math.ceil(Date.now() / 1000 / PERIOD_S) * PERIOD_S;
  /** The clocks lie 0.4 periods apart, on both sides of a multiple of the period. */
  const setClocks = (period: number, wrongSid = -1, errorS = 0): void => {
    for (const sid of SIDS) {
      const skewS = (sid - 2) * 0.2 * PERIOD_S + (sid === wrongSid ? errorS : 0);
      const offsetS = Math.round(firstS + period * PERIOD_S + skewS - Date.now() / 1000);
      setDate(dirOf(sid), `${offsetS < 0 ? '' : '+'}${offsetS}`);
    }
  };
  setClocks(0);
  const ensemble = await PicketEnsemble.start(3, {
    config: [...STABLE_LEADER, 'maxSessionTimeout=60000'],
    commandPrefix: (sid) => withDate(dirOf(sid)),
  });
  t.after(() => ensemble.stop());
  const zk = await connect(ensemble.connectString, {
    sessionTimeoutMs: 60_000,
    timeoutMs: WAIT_MS,
  });
  t.after(() => zk.close());
  const awaitQueue = (length: number) =>
    until(`${length} contenders`, WAIT_MS, async () => {
      return (await zk.contenders('/job')).length === length;
    });

  let calls: Program[] = [];
  const call = (sid: number, sessionTimeoutS = 60, script = 'echo started'): Program => {
    const words = `lock /job --once-per ${PERIOD_S} --session-timeout ${sessionTimeoutS} -- sh -c`;
    const env = { ...fakeDateEnv(dirOf(sid)), PICKET_SERVER: ensemble.connectString };
    const program = new Program(process.execPath, [MAIN, ...words.split(' '), script], { env });
    calls.push(program);
    return program;
  };
  t.after(() => Promise.all(calls.map((it) => it.stop())));
  const killBoard = (sid: number, caller?: Program) =>
    Promise.all([ensemble.kill(sid), caller?.stop()]);

  const prng = new Prng(102);
  for (let period = 0; period < 100; period += 1) {
    const leader = await awaitLeader(ensemble);
    const follower = (leader % 3) + 1;
    const victim = period % 20 < 10 ? leader : follower;
    const others = SIDS.filter((sid) => sid !== victim);
    // For two periods, then with the right time again.
    const isWrong = [7, 8].includes(period % 10);
    setClocks(period, isWrong ? victim : -1, period % 40 < 20 ? YEAR_S : -YEAR_S);
    calls = [];
    let survivors: Program[];
    if (period % 50 === 1) {
      // The board dies during the job. The next period's callers find its lock.
      const doomed = call(victim, 8, 'echo started; read -r _');
      await doomed.waitFor(/started/);
      await killBoard(victim, doomed);
      survivors = others.map((sid) => call(sid));
    } else if (period % 50 === 13) {
      // The board dies when it is first in the queue, before it has claimed the period.
      const gate = await zk.lock('/job');
      const doomed = call(victim, 8);
      await awaitQueue(2);
      survivors = others.map((sid) => call(sid));
      await killBoard(victim, doomed);
      await gate.release();
    } else if (period % 10 === 5) {
      // The board dies while the others take the lock.
      const gate = await zk.lock('/job');
      survivors = others.map((sid) => call(sid));
      await awaitQueue(3);
      await gate.release();
      await killBoard(victim);
    } else {
      const absent = isWrong ? prng.pick(others) : prng.pick(SIDS);
      survivors = SIDS.filter((sid) => sid !== absent).map((sid) => call(sid));
    }
    await Promise.all(survivors.map((it) => it.awaitSuccess()));
    assert.equal(calls.map((it) => it.output).join(''), 'started\n', `period ${period}`);
    if (ensemble.pid(victim) === undefined) await ensemble.restart(victim);
  }
});
