/** A board boots from an image of its card that was taken before the members changed. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { buildReleased, findRelease, releaseSkipReason } from '../../helpers/apache/released.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import {
  awaitStatus,
  diagnose,
  form,
  SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { killAll } from '../../helpers/system/processes.ts';

const STOPPED = /not voting: this server's data is an old copy/;
const SPLIT_BRAIN = /Unhealthy. There is a split brain: .* with other members/;

const fullRunTest = isShortRun ? () => undefined : test;

afterEach(killAll);

test('an image of the first board stops serving, keeps its data, and rejoins', async (t) => {
  const [a, b, c] = await threeBoards();
  const image = await growAfterImage(a, b, c);
  // Once the others run again, the image may stop serving at any moment.
  const client = await whileFrozen([b, c], async () => {
    await boot(a, image);
    await a.write('/forked');
    return await connect(`127.0.0.1:${a.clientPort}`, { onError: () => undefined });
  });
  t.after(() => client.close().catch(() => undefined));
  await a.server?.waitFor(STOPPED, 20_000);
  await assert.rejects(client.create('/late', '', { timeoutMs: 500 }));
  await b.write('/later');
  await awaitStatus(b, /Degraded.*old copy/);

  await c.server?.stop();
  const named = /server 1 \S+ has stopped serving, because its data is an old copy.*join --replace/;
  const waysOut = /bring back 1 of servers 1 and 3.* recover --manage-services /;
  await awaitStatus(b, /^Unhealthy.* 1 of 3 voters is online.* 1 \S+ offline/);
  for (const text of [await awaitStatus(b, waysOut), await diagnose(b)]) {
    for (const pattern of [named, waysOut]) assert.match(text, pattern);
    assert.doesNotMatch(text, /election is in progress/);
  }
  await c.restart();
  await awaitStatus(b, new RegExp(`^Degraded.*${named.source}`));

  await whileFrozen([b, c], async () => {
    await a.restart();
    const remedy = /old copy.* leave --local.* join --replace/;
    await awaitStatus(a, remedy);
    assert.match(await diagnose(a), remedy);
  });
  assert.doesNotMatch(a.server?.output ?? '', /elected leader/);
  await a.succeeds('leave --local');
  await a.succeeds(`${(await b.invite()).join} --replace`, /Joined as server 1/);
  await a.assertHas('/later');
  assert.match(await picketOutput(['log', 'dump', a.path('data/set-aside.1')]), /\/forked/);
});

fullRunTest('if both sides have changed their members, both only report', async () => {
  const [a, b, c] = await threeBoards();
  const d = await SetupBoard.create();
  const image = await growAfterImage(a, b, c);
  await Promise.all([b, c].map((it) => it.server?.stop()));
  await boot(a, image);
  await d.succeeds((await a.invite()).join);
  // They hold an election, in which the image's votes carry the higher version.
  await Promise.all([b, c].map((it) => it.restart()));
  for (const board of [a, b]) await awaitStatus(board, SPLIT_BRAIN);
  assert.match(await diagnose(b), /split brain/);
  for (const board of [a, b]) await board.write('/still');
});

fullRunTest('without authentication, both sides only report', async () => {
  const [a, b, c] = await threeBoards();
  const image = await growAfterImage(a, b, c);
  for (const board of [image, b, c])
    board.set('picket.cluster.tls', 'picket.cluster.keyFile', 'picket.repair', 'picket.voters');
  await Promise.all([b, c].map((it) => it.restart()));
  await boot(a, image);
  for (const board of [a, b]) await awaitStatus(board, SPLIT_BRAIN);
  await a.write('/still');
  assert.ok(!fs.existsSync(a.path('data/superseded')));
});

fullRunTest('a higher version from members --forget does not stop the ensemble', async () => {
  const [a, b, c] = await threeBoards();
  await growAfterImage(a, b, c);
  a.set('server.2', 'server.3');
  await whileFrozen([b, c], () => picketOutput(['members', '--forget', a.file]));
  await a.restart();
  for (const board of [a, b]) await awaitStatus(board, SPLIT_BRAIN);
  for (const board of [a, b]) await board.write('/still');
});

fullRunTest('an image of a board that has left stops, though no member lists it', async () => {
  const [a, b, c] = await threeBoards();
  const { join } = await form(a, b);
  await b.succeeds('leave --force');
  // Neither of the later members has seen this configuration.
  const image = await takeImage(a);
  await c.succeeds(join);
  await a.succeeds('leave --force');
  await b.succeeds((await c.invite()).join);
  await c.succeeds('leave --force');
  await b.restart();
  await boot(a, image);
  await a.server?.waitFor(STOPPED, 30_000);
  await b.write('/later');
});

fullRunTest('images of two boards both stop, though only the follower is a member', async () => {
  const [a, b, c] = await threeBoards();
  const d = await SetupBoard.create();
  const { join } = await form(a, b);
  // Board 2 then leads the old pair, because both have the same history.
  await Promise.all([a, b].map((it) => it.restart()));
  await awaitStatus(a, /Healthy. Leader: server 2/);
  const [imageA, imageB] = [await takeImage(a), await takeImage(b)];
  await c.succeeds(join);
  await d.succeeds(join);
  await b.succeeds('leave --force');
  await a.server?.stop();
  await whileFrozen([c, d], async () => {
    await Promise.all([boot(a, imageA), boot(b, imageB)]);
    await a.write('/forked');
  });
  for (const board of [a, b]) await board.server?.waitFor(STOPPED, 30_000);
  await c.write('/later');
});

fullRunTest('one image from a larger ensemble catches up like any lagging member', async () => {
  const [a, b, c] = await threeBoards();
  const { join } = await form(a, b);
  const image = await takeImage(a);
  await c.succeeds(join);
  await a.server?.stop();
  await Promise.all([b, c].map((it) => it.restart()));
  await b.write('/later');
  await boot(a, image);
  await a.assertHas('/later');
  await awaitStatus(a, /Healthy/);
});

fullRunTest('with a hand-written file, the image rejoins through set-aside', async () => {
  const [a, b, c] = await threeBoards();
  const image = await growAfterImage(a, b, c);
  fs.writeFileSync(image.file, image.read().replace(/^#.*\n/gm, ''));
  image.set('db.autocreate', 'picket.voters', 'picket.repair');
  await boot(a, image);
  await awaitStatus(a, /old copy.*current server lines into .* set-aside/);
  await a.server?.stop();
  await a.refuses('set-aside', ExitCode.invalidInvocation, /lists no other voter/);
  a.set(...(c.read().match(/^server\..*/gm) ?? []));
  await b.write('/later');
  await a.succeeds('set-aside');
  await a.restart();
  await a.assertHas('/later');
});

fullRunTest('in an ensemble of two, the image stops, and the other board recovers', async () => {
  const [a, b] = await threeBoards();
  const { join } = await form(a);
  const image = await takeImage(a);
  await b.succeeds(join);
  await b.write('/later');
  await boot(a, image);
  await a.server?.waitFor(STOPPED, 20_000);

  await Promise.all([a, b].map((it) => it.server?.stop()));
  await a.succeeds('recover --reinstate', /votes again/);
  await a.restart();
  await a.assertHas('/kept');
  await b.restart();
  await a.server?.waitFor(STOPPED, 20_000);

  await b.server?.stop();
  await b.refuses('recover --yes', ExitCode.notRecovered, /server 1 is an old copy. Stop/);
  await a.server?.stop();
  await a.refuses('recover --yes', ExitCode.notRecovered, /this server's data is an old copy/);
  await a.succeeds('leave --local');
  await b.succeeds('recover --off server.1 --yes');
  await b.restart();
  await a.succeeds((await b.invite()).join);
  await a.assertHas('/later');
});

if (!isShortRun) {
  const withoutLineage = findRelease('0.4.0');
  const skip = releaseSkipReason(withoutLineage) ?? false;
  test('an old image is stopped although 0.4.0 stored no lineage', { skip }, async () => {
    const [a, b, c] = await threeBoards();
    const program = [process.execPath, buildReleased(withoutLineage).main];
    for (const board of [a, b, c]) board.options = { program };
    const image = await growAfterImage(a, b, c);
    for (const board of [a, b, c]) {
      await board.server?.stop();
      board.options = {};
    }
    await Promise.all([b, c].map((it) => it.restart()));
    await boot(a, image);
    await a.server?.waitFor(STOPPED, 20_000);
  });
}

/** Returns the image of the first board when it was alone. That board is stopped afterward. */
async function growAfterImage(first: SetupBoard, ...others: SetupBoard[]): Promise<SetupBoard> {
  const { program, join } = await form(first);
  const image = await takeImage(first);
  for (const board of others) await board.succeeds(join);
  await program.stop('SIGINT');
  await first.server?.stop();
  return image;
}

async function takeImage(board: SetupBoard): Promise<SetupBoard> {
  const image = await SetupBoard.create();
  await whileFrozen([board], async () => image.copyCard(board));
  return image;
}

async function boot(board: SetupBoard, image: SetupBoard): Promise<void> {
  await board.server?.stop();
  board.copyCard(image);
  await board.restart();
}

async function whileFrozen<T>(boards: SetupBoard[], work: () => Promise<T>): Promise<T> {
  const signal = (name: string): void => {
    for (const { server } of boards) if (server) process.kill(server.pid, name);
  };
  signal('SIGSTOP');
  return await work().finally(() => signal('SIGCONT'));
}
