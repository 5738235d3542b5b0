/** Boards that a release has set up, left in a repair or superseded continue with this version. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, test } from 'node:test';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { readRepairRecord } from '../../../node/storage/replica/repair/repair-record.ts';
import { readSuccessor } from '../../../node/storage/replica/superseded-file.ts';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import { isBefore, LAST_RELEASE, RELEASES, type Release } from '../../helpers/apache/released.ts';
import { claimFixtureBoards, loadBoard } from '../../helpers/commands/saved-boards.ts';
import type { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { eventually, killAll, until } from '../../helpers/system/processes.ts';

const FIRST_WITH_BOARDS = '0.4.0';
const WAIT_MS = 60_000;

const boards = await claimFixtureBoards();
const [first, second, third] = boards;

afterEach(async () => {
  killAll();
  // The next test needs the same ports.
  for (const board of boards) await board.server?.exited;
});

async function start(...started: SetupBoard[]): Promise<void> {
  await Promise.all(started.map((board) => board.restart()));
}

async function assertMember(board: SetupBoard, id: string, ...znodes: string[]): Promise<void> {
  await until('the server to serve', WAIT_MS, () => serverReport(board.clientPort));
  for (const znode of znodes) await board.assertHas(znode);
  assert.match(await fourLetter(board.clientPort, 'brds'), new RegExp(`"ensembleId":"${id}"`));
}

const releases = isShortRun ? [LAST_RELEASE] : RELEASES;
for (const release of releases.filter((it) => !isBefore(it, FIRST_WITH_BOARDS))) {
  describe(`boards of ${release.version}`, () => testBoardsOf(release));
}

function testBoardsOf(release: Release): void {
  const fixtures = path.join(REPO_DIR, `test/fixtures/released-${release.version}/boards`);

  function load(board: SetupBoard, name: string): void {
    loadBoard(board, path.join(fixtures, name));
  }

  function storedId(name: string): string {
    const text = fs.readFileSync(path.join(fixtures, name, 'data/ensemble'), 'utf8');
    return /^id=(\w+)$/m.exec(text)?.[1] ?? assert.fail(text);
  }

  test('a board from `picket init` serves its data, and invites another', async () => {
    load(first, 'init');
    second.flash();
    await start(first);
    await assertMember(first, storedId('init'), '/kept');
    const { join } = await first.invite();
    await second.succeeds(join, /server 2\.\n.*Both voters are needed/);
    await assertMember(second, storedId('init'), '/kept');
  });

  for (const name of ['repair-moving', 'repair-copying']) {
    test(`${name}: the repair finishes, and the server completes a quorum`, async () => {
      load(first, 'joined-1');
      load(second, 'joined-2');
      load(third, name);
      const dataDir = third.path('data');
      const record = readRepairRecord(new OsDisk(), { dataDir, dataLogDir: dataDir });
      const [, json = ''] = /^record=(.*)$/m.exec(third.read('data/snapshots/repair')) ?? [];
      assert.deepEqual(record, JSON.parse(json));
      await start(...boards);
      await eventually('the repair', () => !fs.existsSync(third.path('data/snapshots/repair')));
      await assertMember(third, storedId(name), '/kept', '/later');
      await first.server?.stop('SIGTERM');
      await until('a new write', WAIT_MS, () =>
        third.write(`/new-${performance.now()}`).then(
          () => true,
          () => false,
        ),
      );
    });
  }

  test('a superseded server does not vote until it is reinstated', async () => {
    load(second, 'superseded');
    load(third, 'joined-3');
    const id = storedId('superseded');
    const [, ensembleId, epoch] =
      /^successor=(\w+)\nepoch=(\d+)$/m.exec(second.read('data/superseded')) ?? assert.fail();
    assert.deepEqual(readSuccessor(new OsDisk(), second.path('data'), id), {
      ensembleId,
      epoch: Number(epoch),
      reportedBy: '1',
      listsThisServer: false,
    });
    await start(second, third);
    assert.match(await fourLetter(second.clientPort, 'brds'), /a recovery has replaced/);
    await second.server?.stop('SIGTERM');
    await second.succeeds('recover --reinstate', /votes again/);
    await start(second);
    await assertMember(third, id, '/kept', '/later');
  });

  if (isBefore(release, '0.5.0')) return;

  // A server that cannot read the file, or computes other fingerprints, silently starts anew.
  test('a change of the members extends the stored lineage', async () => {
    load(first, 'joined-1');
    load(second, 'joined-2');
    const lineage = (): string[] => first.read('data/lineage').match(/"[0-9a-f]{12}"/g) ?? [];
    const stored = lineage();
    assert.ok(stored.length > 1);
    await start(first, second);
    await assertMember(first, storedId('joined-1'));
    await first.succeeds('members remove 3 --force');
    await eventually('a new fingerprint', () => lineage().at(-1) !== stored.at(-1));
    assert.deepEqual(lineage().slice(0, stored.length), stored);
  });
}
