/** A backup from before `picket access close` does not open the ensemble again. */
import fs from 'node:fs';
import { after, type TestContext, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { awaitStatus, SetupBoard, threeBoards } from '../../helpers/commands/setup-board.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

after(killAll);

const JOIN = / (restore --manage-services --join .* --yes)/;

const systemctl = (verb: string, ...boards: SetupBoard[]) =>
  Promise.all(
    boards.map((it) => new Program('systemctl', [verb, 'picket'], it.options).awaitSuccess()),
  );

/** Starts an open ensemble of the first `count` boards, from files that are written by hand. */
async function startOpen(t: TestContext, count: number) {
  const timing = ['tickTime=200', 'initLimit=50', 'syncLimit=5', 'maxSessionTimeout=1000'];
  const all = await threeBoards(...timing);
  const boards = all.slice(0, count);
  for (const [index, board] of boards.entries()) {
    board.set(
      ...boards.map((it, at) => `server.${at + 1}=${it.address};127.0.0.1:${it.clientPort}`),
    );
    fs.mkdirSync(board.path('data'));
    fs.writeFileSync(board.path('data/myid'), `${index + 1}\n`);
    const systemd = new FakeSystemd(board.file);
    t.after(() => systemd.kill());
    board.options = { env: systemd.env };
  }
  await systemctl('start', ...boards);
  await awaitStatus(all[0], /^Healthy/);
  return all;
}

test('a managed restore keeps all boards closed, and another is refused', async (t) => {
  const [a, b] = await startOpen(t, 2);
  const backUp = (name: string) => a.succeeds(`backup ${a.path(name)} --allow-same-disk`);
  await backUp('empty.backup');
  await a.succeeds('set /kept x');
  await backUp('plain.backup');
  await a.succeeds('allow 192.0.2.7');
  await backUp('listed.backup');
  await a.succeeds('access close --yes');
  const empty = `restore ${a.path('empty.backup')} --manage-services --yes --wait 0`;
  await a.refuses(empty, ExitCode.invalidInvocation, /would open/);

  for (const [name, entries] of [
    ['listed.backup', /^Closed.*1 allowed entry/s],
    ['plain.backup', /^Closed.*0 allowed entries/s],
  ] as const) {
    const source = a.start(`restore ${a.path(name)} --manage-services --yes`);
    const [, join = ''] = await source.waitFor(JOIN);
    await Promise.all([b.succeeds(join), source.awaitSuccess()]);
    await b.succeeds('access', entries);
  }

  await systemctl('stop', a, b);
  const byHand = `restore ${a.path('plain.backup')} --yes`;
  await a.refuses(byHand, ExitCode.invalidInvocation, /would open.*picket\.access=closed/s);
  fs.appendFileSync(a.file, '# BEGIN picket.cluster\n');
  await a.refuses(byHand, ExitCode.invalidInvocation, /would open/);
  const keyless = b.read();
  for (const board of [a, b]) {
    board.set('picket.access=closed');
    await board.succeeds(`${byHand} --clients-stopped`);
  }
  // A container is often given the key for the restore alone.
  fs.writeFileSync(b.file, keyless);
  await systemctl('start', a, b);
  await awaitStatus(a, /^Healthy/);
  await b.succeeds('access', /^Closed/);
});

test('boards do not serve together if only one has closed the backup', async (t) => {
  const [a, b] = await startOpen(t, 2);
  await a.write('/kept');
  await a.succeeds(`backup ${a.path('open.backup')} --allow-same-disk`);
  await systemctl('stop', a, b);
  a.set('picket.access=closed');
  for (const board of [a, b])
    await board.succeeds(`restore ${a.path('open.backup')} --yes --clients-stopped`);
  await systemctl('start', a, b);
  await awaitStatus(a, /different ensembles/);
});

/** Returns the boards, and the command that restores an open backup on the third. */
async function closeWithoutThird(t: TestContext) {
  const [a, b, c] = await startOpen(t, 3);
  await a.write('/kept');
  await a.succeeds(`backup ${a.path('open.backup')} --allow-same-disk`);
  await systemctl('stop', c);
  await a.succeeds('access close --yes');
  await b.assertHas('/kept');
  return { a, b, c, restore: `restore ${a.path('open.backup')} --manage-services --yes` };
}

test('a board that has missed the closing learns of it from the others', async (t) => {
  const { a, b, c, restore } = await closeWithoutThird(t);
  const restoreOnThird = async () => {
    const source = c.start(restore);
    const [, join = ''] = await source.waitFor(JOIN);
    await Promise.all([a.succeeds(join), b.succeeds(join), source.awaitSuccess()]);
    await a.succeeds('access', /^Closed/);
  };
  await restoreOnThird();

  // Without its data, it must not take the earlier restore for its own.
  await a.write('/later');
  await systemctl('stop', c);
  fs.rmSync(c.path('data'), { recursive: true });
  const refusal = await c.run(`${restore} --sid 3`);
  assertExit(refusal, ExitCode.conflict, /has served since.*--join.*anew, repeat/s);
  await c.succeeds(`${JOIN.exec(refusal.output)?.[1]}`);
  await restoreOnThird();
  await a.succeeds('ls /', /^(?!.*later).*kept/s);
});

test('the others refuse its data if they were stopped before it could ask', async (t) => {
  const { a, b, c, restore } = await closeWithoutThird(t);
  await systemctl('stop', a, b);
  const source = c.start(restore);
  const [, join = ''] = await source.waitFor(JOIN);
  assertExit(await a.run(join), ExitCode.invalidInvocation, /would open.*picket\.access=closed/s);
  for (const board of [a, b, c]) board.set('picket.access=closed');
  await systemctl('restart', c);
  await Promise.all([a.succeeds(join), b.succeeds(join), source.awaitSuccess()]);
  await a.succeeds('access', /^Closed/);
});

test('a board that joins too late warns that the ensemble is open', async (t) => {
  const { a, b, c, restore } = await closeWithoutThird(t);
  await systemctl('stop', a, b);
  fs.rmSync(a.path('data'), { recursive: true });
  const source = c.start(restore);
  const [, join = ''] = await source.waitFor(JOIN);
  await Promise.all([a.succeeds(`${join} --sid 1`), source.awaitSuccess()]);
  await b.succeeds(join, /was closed, but the restored one is open.* access close/s);
});

test('a new card is closed by an open backup, unless its zoo.cfg says otherwise', async () => {
  const board = await SetupBoard.create();
  board.initOptions.push('--open');
  await (await board.invite('init')).program.stop('SIGINT');
  await board.write('/kept');
  const backup = `${tempDir()}/open.backup`;
  await board.succeeds(`backup ${backup} --allow-same-disk`);
  await board.succeeds('access close --yes');
  const saved = board.read();
  const restore = `restore ${backup} --yes --clients-stopped`;
  const loseCard = async (...lines: string[]) => {
    await board.server?.stop();
    fs.rmSync(board.path('data'), { recursive: true });
    fs.writeFileSync(board.file, saved);
    board.set(...lines);
  };
  const startsAs = async (mode: RegExp) => {
    await board.restart();
    await board.assertHas('/kept');
    await board.succeeds('access', mode);
  };

  await loseCard();
  await board.refuses(`${restore} --sid 1`, 2, /would open.*=closed or =open/s);
  await board.succeeds(`${restore} --forget-members`, /no record.* access open/s);
  await board.succeeds(restore, /stays closed/);
  await startsAs(/^Closed/);
  await board.succeeds('access open', /Opened/);
  const later = `${tempDir()}/later.backup`;
  await board.succeeds(`backup ${later} --allow-same-disk`);
  for (const _ of ['first', 'repeated']) {
    await board.server?.stop();
    await board.succeeds(restore.replace(backup, later));
    await startsAs(/^Open/);
  }

  await loseCard('picket.access=open');
  await board.succeeds(`${restore} --sid 1`);
  await startsAs(/^Open/);

  await board.server?.stop();
  board.flash('picket.access=new');
  await board.succeeds(restore, /no record/);

  // The data of another ensemble says nothing about this one, whether it is set aside or not.
  for (const isSetAside of [false, true]) {
    board.flash();
    await board.restart();
    await board.write('/other');
    await board.server?.stop();
    if (isSetAside) await board.succeeds('set-aside');
    board.set('picket.access=new');
    await board.succeeds(restore, /no record/);
  }

  board.flash();
  await board.succeeds(restore);
  await startsAs(/^Open/);
});
