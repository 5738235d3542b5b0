import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import {
  awaitStatus,
  form,
  type SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';

/** The session timeout and `syncLimit`. */
const HOLD_MS = 2000;
const SETTINGS = ['tickTime=200', 'initLimit=50', 'syncLimit=5', 'maxSessionTimeout=1000'];
const ACCESS = /^access +closed\nusers +ana\nallowed +192.0.2.7$/m;
const PRINTED = / (restore --manage-services --join .* --yes)/;

describe('--manage-services on boards that have joined', () => {
  const systemds = new Map<SetupBoard, FakeSystemd>();
  let a: SetupBoard, b: SetupBoard, c: SetupBoard;
  const pidOf = (board: SetupBoard) => systemds.get(board)?.pid;
  const restoreOn = (board: SetupBoard) =>
    `restore ${board.path('own.backup')} --manage-services --yes`;
  const identityOf = (board: SetupBoard) => [
    ...['data/myid', 'cluster-key', 'super-login'].map((name) => board.read(name)),
    board.read().match(/^(?!server\.)[^#\n].*/gm),
  ];

  before(async () => {
    [a, b, c] = await threeBoards(...SETTINGS);
    for (const board of [a, b, c]) {
      const systemd = new FakeSystemd(board.file);
      systemds.set(board, systemd);
      board.options = { env: systemd.env };
    }
    await (await form(a, b, c)).program.stop('SIGINT');
    await a.succeeds('user add ana --subtree /apps/ana');
    await b.succeeds('allow 192.0.2.7');
    b.set('picket.domain.2=power=ups2');
    await b.succeeds(`backup ${b.path('own.backup')} --allow-same-disk`);
    await a.write('/later');
    await a.succeeds(`backup ${a.path('own.backup')} --allow-same-disk`);
  });

  after(async () => {
    for (const systemd of systemds.values()) systemd.kill();
    await killAll();
  });

  /** Runs `check` while a restore waits for the other boards, and then gives that restore up. */
  async function whileWaiting(check: (printed: string, source: Program) => Promise<void>) {
    const source = b.start(restoreOn(b));
    try {
      const [, printed = ''] = await source.waitFor(PRINTED);
      await source.waitFor(/Waiting, because/);
      await check(printed, source);
    } finally {
      await source.stop();
      for (const board of [b, c])
        await new Program('systemctl', ['start', 'picket'], board.options).awaitSuccess();
      await awaitStatus(a, /^Healthy/);
    }
  }

  it('stops no server for a mistyped id', () =>
    whileWaiting(async (printed) => {
      const pid = pidOf(c);
      const mistyped = printed.replace(/(?<=--join \w{15})\w/, (it) => (it === '0' ? '1' : '0'));
      await c.refuses(`${mistyped} --wait 0`, 40, /mistyped/);
      assert.equal(pidOf(c), pid);
    }));

  it('says how to end the command of a cut SSH session', () =>
    whileWaiting(async (_, source) => {
      const { output } = await b.run(restoreOn(b));
      const [kill] = new RegExp(`kill .* ${source.pid}$`, 'm').exec(output) ?? assert.fail(output);
      await new Program('sh', ['-c', kill]).awaitSuccess();
      await source.exited;
    }));

  it('restores a board whose file is outdated, and keeps ids, secrets and units', async () => {
    const identities = [a, b, c].map(identityOf);
    const callCounts = [...systemds.values()].map(({ calls }) => calls.length);
    await b.refuses('restore --manage-services --join nonsense', 2, /takes an ensemble id/);
    const mistaken = 'restore --manage-services --join 0123456789abcdef --yes --wait 0';
    await b.refuses(mistaken, 40, /no board has begun/);
    assert.notEqual(pidOf(b), undefined);

    const alone = await b.run(`${restoreOn(b)} --wait 0`);
    assertExit(alone, 42, /old ensemble serves on servers 1.*data is unchanged/s);
    assert.match(alone.output, ACCESS);
    assert.doesNotMatch(alone.output, /ACL/);
    assert.equal(pidOf(b), undefined);
    await a.write('/meanwhile');

    const stoppedMs = performance.now();
    const follower = c.succeeds(PRINTED.exec(alone.output)?.[1] ?? '', /Serving the restored/);
    const source = b.start(restoreOn(b));
    await source.waitFor(/read back and compared/);
    assert.ok(performance.now() - stoppedMs >= HOLD_MS);
    assertExit(await source.awaitExit(60_000), 0, /Serving the restored.*board of server 1/s);
    await follower;

    const other = await a.run(restoreOn(a));
    assertExit(other, 40, /has been given other data than this backup/);
    const mistyped = await a.run(mistaken);
    assertExit(mistyped, 40, /no board has begun/);
    assert.notEqual(pidOf(a), undefined);
    assert.equal(PRINTED.exec(mistyped.output)?.[1], PRINTED.exec(other.output)?.[1]);
    await a.succeeds(PRINTED.exec(other.output)?.[1] ?? '', /set aside.*Serving the restored/s);
    await a.assertHas('/kept');
    const client = await connect(`127.0.0.1:${a.clientPort}`);
    assert.ok(!(await client.get('/later').finally(() => client.close())));
    await awaitStatus(a, /^Healthy/);
    assert.deepEqual([a, b, c].map(identityOf), identities);
    const calls = [...systemds.values()].flatMap((it, index) => it.calls.slice(callCounts[index]));
    assert.deepEqual(new Set(calls), new Set(['stop picket.service', 'start picket.service']));
  });

  it('recovers only after comparing and confirming, and waits for the sessions', async () => {
    const pid = pidOf(a);
    await a.refuses('recover --manage-services --yes', 49, /nothing to recover/);
    for (const board of [b, c]) systemds.get(board)?.kill();
    await awaitStatus(a, /^Unhealthy/);
    const server = `--server 127.0.0.1:${a.clientPort}`;
    const [removal, read] = await Promise.all([
      a.run(`members remove 3 ${server}`),
      runPicket(`get /kept --timeout 2 ${server}`.split(' ')),
    ]);
    for (const exit of [removal, read]) assertExit(exit, 42, /^[^(]*there is no quorum.* status/);
    await a.refuses('recover', 22, /next to be recovered.* recover --manage-services \S+zoo.cfg$/m);
    await a.refuses(`restore ${a.path('own.backup')} --yes`, 22, /add --manage-services/);
    await a.refuses('recover --manage-services', 49, /will be LOST.*not confirmed/s);
    assert.equal(pidOf(a), pid);

    const recovery = a.start('recover --manage-services --off server.2,server.3 --yes');
    await recovery.waitFor(/Waiting 2 s/);
    const waitingMs = performance.now();
    await recovery.waitFor(/Copied the data/);
    assert.ok(performance.now() - waitingMs >= HOLD_MS / 2);
    assertExit(await recovery.awaitExit(60_000), 0, ACCESS);
    await a.assertHas('/kept');
    await a.succeeds('user remove ana');
  });

  it("does not take the line of the board that has got a lost board's id", async () => {
    // An inviter skips the ids in its file, but that need not have listed the lost boards.
    fs.writeFileSync(a.file, a.read().replace(/^# Before picket .*\n/gm, ''));
    c.flash(...SETTINGS);
    const invitation = await a.invite();
    await c.succeeds(invitation.join, /Joined as server 2/);
    await b.refuses('recover --yes', 49, /id 2 now belongs to .* leave --local/s);
    await b.succeeds('leave --local');
    const report = (await runPicket(['doctor', b.file], b.options)).output;
    assert.match(report, /has left its ensemble/);
    assert.doesNotMatch(report, /server 1\b|start it/);
    await b.succeeds(invitation.join, /Joined as server 3/);
  });
});
