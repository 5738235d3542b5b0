/** The repair of damaged data with real processes, and the commands that meet one. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { readFormerData } from '../../../node/storage/offline/former-data.ts';
import { peekEnsembleId, peekJournalId } from '../../../node/storage/replica/ensemble-file.ts';
import { beginRepair, moveDamagedData } from '../../../node/storage/replica/repair/repair-steps.ts';
import {
  assertExit,
  awaitBoards,
  fileOf,
  killAll,
  listRoot,
  recover,
  startAll,
  writeTo,
} from '../../helpers/commands/recover-command.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { restartWith, stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { damageJournal } from '../../helpers/storage/damage-journal.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;

async function start(context: TestContext, options: PicketOptions = {}): Promise<PicketEnsemble> {
  const config = ['picket.repair=true', ...STABLE_LEADER];
  const ensemble = await PicketEnsemble.start(3, { config, clientAddresses: true, ...options });
  context.after(() => ensemble.stop());
  await writeTo(ensemble, [1, 2, 3], '/kept');
  return ensemble;
}

async function damage(ensemble: PicketEnsemble, sid: number): Promise<void> {
  await ensemble.kill(sid);
  damageJournal(fileOf(ensemble, sid, 'data'));
}

/** Leaves the files of a stopped server as a power cut before its new journal would. */
function interruptRepair(ensemble: PicketEnsemble, sid: number) {
  const disk = new OsDisk();
  const dataDir = fileOf(ensemble, sid, 'data');
  const dirs = { dataDir, dataLogDir: dataDir };
  beginRepair(disk, dirs, {
    ensemble: { id: peekEnsembleId(disk, dirs) ?? '', isSettled: true, epoch: 1 },
    journalId: peekJournalId(disk, dirs) ?? '',
    voters: '1:2:3',
    members: null,
  });
  moveDamagedData(disk, dirs);
  return dirs;
}

function awaitRepair(ensemble: PicketEnsemble, sid: number) {
  return until('the repair', WAIT_MS, () => ensemble.log(sid).includes('"event":"repaired"'));
}

function awaitReason(ensemble: PicketEnsemble, sid: number, reason: RegExp) {
  const read = async () => JSON.stringify(await awaitBoards(ensemble, sid));
  return until(`${reason}`, WAIT_MS, async () => reason.test(await read()));
}

test('a damaged server waits for a leader, is repaired, and then completes a quorum', async (context) => {
  const ensemble = await start(context);
  await ensemble.kill(2);
  await damage(ensemble, 1);
  assert.match(await picketOutput(['check', fileOf(ensemble, 1)]), /will copy the data/);
  assert.doesNotMatch((await runPicket(['doctor', fileOf(ensemble, 1)])).output, /set-aside/);
  await startAll(ensemble, [1]);
  const status = await runPicket(['status', '--server', hostPort(ensemble.server(1))]);
  assert.match(status.output, /damaged: waiting\s+for\s+the\s+other\s+servers/);
  assert.match((await recover(fileOf(ensemble, 3))).output, /damaged; its files may hold/);
  await ensemble.kill(1, 'SIGTERM');
  assert.equal(ensemble.exitCode(1), ExitCode.ok);
  await startAll(ensemble, [1, 2]);
  await awaitRepair(ensemble, 1);
  await ensemble.kill(3);
  await writeTo(ensemble, [1, 2], '/later');
  assert.deepEqual(await listRoot(ensemble, 1), ['kept', 'later']);

  await context.test('a restore replaces damaged data and an unfinished repair', async () => {
    const backup = fileOf(ensemble, 1, 'tree.backup');
    await picketOutput(['backup', backup, '--config', fileOf(ensemble, 1), '--allow-same-disk']);
    await killAll(ensemble, [1, 2]);
    await damage(ensemble, 1);
    const { dataDir } = interruptRepair(ensemble, 2);
    const verified = await runPicket(['log', 'verify', dataDir]);
    assertExit(verified, ExitCode.journalDamaged, /repair .* was interrupted/);
    for (const sid of [1, 2])
      await picketOutput(['restore', backup, '--config', fileOf(ensemble, sid), '--yes']);
    await startAll(ensemble, [1, 2]);
    assert.deepEqual(await listRoot(ensemble, 2), ['kept', 'later']);
  });
});

test('after damage on a majority, set-aside and recover restore service', async (context) => {
  const ensemble = await start(context);
  await killAll(ensemble, [1, 2, 3]);
  await damage(ensemble, 1);
  const dirs = interruptRepair(ensemble, 2);
  assert.match(await picketOutput(['check', fileOf(ensemble, 2)]), /a repair has not finished/);
  // A restore or recovery must skip the epochs that only the damaged files still show.
  fs.rmSync(path.join(dirs.dataDir, 'ensemble'));
  assert.ok(readFormerData(dirs).epoch > 0);
  for (const sid of [1, 2])
    assert.match((await recover(fileOf(ensemble, sid))).output, / set-aside/);
  // Server 1 keeps its damaged data until it joins the recovered server.
  await picketOutput(['set-aside', fileOf(ensemble, 2)]);
  await startAll(ensemble, [1, 2]);
  for (const sid of [3, 1]) {
    await ensemble.kill(sid);
    await picketOutput(['recover', fileOf(ensemble, sid), '--yes']);
    await startAll(ensemble, [sid]);
  }
  // These two are a quorum, which the empty server 2 joins by itself.
  await writeTo(ensemble, [1, 2, 3], '/later');
  await ensemble.kill(2);
  const needless = await recover(fileOf(ensemble, 2), ['--yes']);
  assertExit(needless, ExitCode.notRecovered, /has already joined .* start it/);
  await startAll(ensemble, [2]);
  assert.deepEqual(await listRoot(ensemble, 2), ['kept', 'later']);
});

test('a damaged server with the wrong cluster key reports why it is not repaired', async (context) => {
  const config = ['picket.repair=true', ...stageLines('off'), ...STABLE_LEADER];
  const ensemble = await start(context, { config });
  await damage(ensemble, 1);
  await restartWith(ensemble, 1, stageLines('off', 'another-key'), false);
  await awaitReason(ensemble, 1, /the leader does not respond to repair requests/);
  await restartWith(ensemble, 1, stageLines('off'));
  await awaitRepair(ensemble, 1);
  assert.deepEqual(await listRoot(ensemble, 1), ['kept']);
});
