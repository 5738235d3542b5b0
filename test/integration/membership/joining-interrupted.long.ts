/** Kills `picket init`, `invite`, `join` and `leave` at each step. Repeating them must finish. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { killedAt } from '../../helpers/commands/recover-command.ts';
import {
  form,
  planUnattended,
  type SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';

afterEach(killAll);

for (const hasData of [false, true]) {
  test(`init ${hasData ? 'with' : 'without'} standalone data`, async (t) => {
    const [board, card] = await threeBoards();
    if (hasData) {
      await board.restart();
      await board.write('/kept');
      await board.server?.stop();
    }
    card.copyCard(board);
    t.diagnostic(
      await atEachStep(15, async (step) => {
        board.copyCard(card);
        const isKilled = await kill(board, 'init --no-invite', step);
        await board.succeeds('init --no-invite', /Voters: server 1\./);
        await (hasData ? board.assertHas('/kept') : board.write('/new'));
        await board.server?.stop();
        return isKilled;
      }),
    );
  });
}

test('join and leave of the second board', async (t) => {
  const [a, b] = await threeBoards();
  const { join } = await form(a);
  t.diagnostic(
    await atEachStep(28, async (step) => {
      b.flash();
      const isJoinKilled = await kill(b, join, step);
      await a.write(`/${step}`);
      await b.succeeds(join, /Voters: servers 1 and \d+\. Tolerates/);
      await b.assertHas(`/${step}`);
      return (await leave(b, 'leave', step)) || isJoinKilled;
    }),
  );
});

test('leave of the last member, whose file still lists another', async (t) => {
  const [a, b, card] = await threeBoards();
  await (await form(a, b)).program.stop();
  await a.succeeds('leave');
  await b.server?.stop('SIGTERM');
  card.copyCard(b);
  t.diagnostic(
    await atEachStep(15, (step) => {
      b.copyCard(card);
      return leave(b, 'leave --force', step);
    }),
  );
});

test('invite', async (t) => {
  const [a, b] = await threeBoards();
  await a.succeeds('init --no-invite');
  t.diagnostic(
    await atEachStep(10, async (step) => {
      b.flash();
      const first = await a.invite('invite', killedAt(step)).catch(() => undefined);
      if (first !== undefined) await b.run(first.join);
      const exit = await first?.program.stop('SIGINT');
      const { program, join } = await a.invite();
      await b.succeeds(join, /Voters: servers 1 and \d+\. Tolerates/);
      await program.stop('SIGINT');
      assert.match(a.read(), new RegExp(`^server.\\d+=${b.address}:participant`, 'm'));
      await b.succeeds('leave');
      return exit?.code !== 0;
    }),
  );
});

test('init --unattended, which then never opens its invitation again', async (t) => {
  const [a, b] = await threeBoards();
  const { init, join } = await planUnattended(2);
  t.diagnostic(
    await atEachStep(20, async (step) => {
      for (const board of [a, b]) board.flash();
      const joined = b.succeeds(join, /Voters: servers 1 and \d+\./);
      const isKilled = await kill(a, init, step);
      await Promise.all([a.succeeds(init), joined]);
      await a.write('/new');
      await b.assertHas('/new');
      await a.succeeds(init, /^This board is a member .* changed\.\n$/);
      await killAll();
      return isKilled;
    }),
  );
});

test('join --unattended, whose invitation ends meanwhile', async (t) => {
  const [a, b] = await threeBoards();
  const { file, port, join } = await planUnattended(2);
  await a.succeeds('init --no-invite');
  const invite = () => a.start(`invite --secret-file ${file} --port ${port}`);
  let resumed = 0;
  t.diagnostic(
    await atEachStep(28, async (step) => {
      b.flash();
      const invitation = invite();
      const isKilled = await kill(b, join, step);
      const isListed = (await a.succeeds('members')).includes(b.address);
      if (isListed) await invitation.stop('SIGINT');
      if (isListed && isKilled) resumed += 1;
      await b.succeeds(join);
      await invitation.stop('SIGINT');
      assert.match(b.read(), new RegExp(`^server.\\d+=${b.address}:participant`, 'm'));
      assert.ok(!fs.existsSync(b.path('unfinished-setup')));
      await b.succeeds('leave');
      return isKilled;
    }),
  );
  assert.ok(resumed > 0);
});

/** `attempt` returns false once the command has fewer steps. */
async function atEachStep(
  stepsMin: number,
  attempt: (step: number) => Promise<boolean>,
): Promise<string> {
  let step = 1;
  while (await attempt(step).catch((error: Error) => assert.fail(`step ${step}: ${error.stack}`)))
    step += 1;
  assert.ok(step > stepsMin, `only ${step - 1} steps`);
  return `killed at each of ${step - 1} steps`;
}

async function kill(board: SetupBoard, line: string, step: number): Promise<boolean> {
  const { code, output } = await board.run(line, killedAt(step));
  assert.ok(!code, output);
  // The next command must not ask for a second server.
  if (output.includes('Start the server')) await board.server?.waitFor(/picket is up/);
  return code === null;
}

async function leave(board: SetupBoard, line: string, step: number): Promise<boolean> {
  const isKilled = await kill(board, line, step);
  await board.succeeds(line);
  assert.deepEqual(fs.readdirSync(board.dir), ['data', 'zoo.cfg']);
  assert.doesNotMatch(board.read(), /^server\./m);
  assert.ok(
    fs
      .readdirSync(board.path('data'))
      .some((it) => fs.existsSync(board.path(`data/${it}/journal`))),
  );
  return isKilled;
}
