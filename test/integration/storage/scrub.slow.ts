/** Running servers find and rewrite damage in real files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import {
  assertExit,
  awaitBoards,
  fileOf,
  writeTo,
} from '../../helpers/commands/recover-command.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { hostPort } from '../../helpers/servers/ensemble.ts';
import { claimMembers, PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const SIDS = [1, 2, 3];
const SCRUB = ['picket.scrub.intervalMs=1000', 'picket.journal.segmentBytes=262144'];

/** Overwrites bytes in place, because the server may be writing elsewhere in the file. */
function damage(directory: string, suffix: string, offset: number): void {
  const name = fs.readdirSync(directory).find((it) => it.endsWith(suffix)) ?? assert.fail(suffix);
  const fd = fs.openSync(path.join(directory, name), 'r+');
  fs.writeSync(fd, 'damage', offset);
  fs.closeSync(fd);
}

function awaitData(ensemble: PicketEnsemble, sid: number, pattern: RegExp) {
  return until(`data like ${pattern}`, 30_000, async () =>
    pattern.test(JSON.stringify((await awaitBoards(ensemble, sid)).data)),
  );
}

function zero(file: string): void {
  fs.writeFileSync(file, Buffer.alloc(fs.statSync(file).size), { flag: 'r+' });
}

for (const isStandalone of [true, false]) {
  const name = isStandalone ? 'a standalone server' : 'an ensemble of one';
  test(`the remedies for damage work on ${name}`, async (context) => {
    const members = await claimMembers(1);
    const lines = members.map((it) => `server.1=127.0.0.1:${it.quorumPort}:${it.electionPort}`);
    const config = isStandalone ? SCRUB : [...SCRUB, ...lines, 'standaloneEnabled=false'];
    const ensemble = await PicketEnsemble.start(1, { members, config });
    context.after(() => ensemble.stop());
    const [file, journal] = [fileOf(ensemble, 1), fileOf(ensemble, 1, 'data/journal')];
    const assertKept = async (): Promise<void> => {
      await ensemble.restart(1);
      assert.ok((await assertEqualTrees(ensemble)).has('/kept'));
    };
    await writeTo(ensemble, [1], '/kept');
    const segments = () => fs.readdirSync(journal).filter((it) => it.endsWith('.seg'));
    for (const it of segments()) zero(path.join(journal, it));
    await awaitData(ensemble, 1, /set picket.repair=true in its zoo.cfg.*"fails"/);
    fs.appendFileSync(file, 'picket.repair=true\n');
    await awaitData(ensemble, 1, /"intact".*"repairs":1/);
    await ensemble.kill(1);
    await assertKept();

    fs.writeFileSync(fileOf(ensemble, 1, 'data/snapshots/repaired.3'), '');
    // The rewrite has left a snapshot that covers the oldest segment.
    await writeTo(ensemble, [1], '/later');
    damage(journal, '.seg', 20);
    await awaitData(ensemble, 1, /replace it","repairs"/);
    await writeTo(ensemble, [1], '/last');
    for (const it of segments()) zero(path.join(journal, it));
    await awaitData(ensemble, 1, /replace it; take a backup before you stop this server/);
    const backup = fileOf(ensemble, 1, 'tree.backup');
    await picketOutput(['backup', backup, '--config', file, '--allow-same-disk']);
    await ensemble.kill(1);
    assertExit(await runPicket(['server', file]), ExitCode.journalDamaged, /Restore a backup/);
    await picketOutput(['set-aside', file]);
    await picketOutput(['restore', backup, '--config', file, '--sid', '1', '--yes']);
    await assertKept();
  });
}

test('spare and status name a server that would not return', async (context) => {
  const config = [...STABLE_LEADER, ...SCRUB];
  const ensemble = await PicketEnsemble.start(3, { config, clientAddresses: true });
  context.after(() => ensemble.stop());
  await writeTo(ensemble, SIDS, '/kept');
  const leader = (await ensemble.leader()) ?? assert.fail();
  const sid = (leader % 3) + 1;
  const picket = (...args: string[]) =>
    runPicket([...args, '--server', hostPort(ensemble.server(leader))]);
  const awaitTolerance = (count: number) =>
    until(
      'the report',
      60_000,
      async () => (await awaitBoards(ensemble, leader)).mayFail === count,
    );
  await awaitTolerance(1);
  for (const name of ['data/voters', 'data/myid']) zero(fileOf(ensemble, sid, name));
  await awaitTolerance(0);
  const { boardNeeded, impaired } = ExitCode;
  assertExit(await picket('spare', `${sid}`), boardNeeded, /^No.*would not return.*is damaged/);
  assertExit(await picket('spare', `${leader}`), boardNeeded, /has damaged data, and would not/);
  assertExit(await picket('status'), impaired, /Tolerates no failures.*would not return/s);
  const file = fileOf(ensemble, sid);
  fs.appendFileSync(file, 'picket.repair=true\n');
  await awaitTolerance(1);

  const text = fs.readFileSync(file);
  zero(file);
  await awaitData(ensemble, sid, /zoo.cfg or a file named there is invalid.*"fails"/);
  fs.writeFileSync(file, text);
  await awaitData(ensemble, sid, /"intact"/);
  await ensemble.kill(sid);
  await ensemble.restart(sid);
});

test('all three servers rewrite damage under load, and survive a blackout', async (context) => {
  const keys = ['picket.repair=true', ...SCRUB];
  const ensemble = await PicketEnsemble.start(3, { config: [...STABLE_LEADER, ...keys] });
  context.after(() => ensemble.stop());
  const count = (sid: number, event: string): number =>
    ensemble.log(sid, 10_000).split(`"event":"${event}"`).length - 1;
  const client = await connectClient(ensemble, SIDS);
  context.after(() => client.close());
  const created = [await client.create('/first', '')];
  const targets = [
    ['journal', '.seg', 4100],
    ['snapshots', '.snap', 100],
  ] as const;
  for (const [round, [folder, suffix, offset]] of targets.entries()) {
    for (const { dir } of ensemble.servers) damage(path.join(dir, 'data', folder), suffix, offset);
    await until(`the repair of the ${folder}`, 60_000, async () => {
      const paths = Array.from({ length: 10 }, (_, i) => `/n${created.length + i}`);
      created.push(...(await Promise.all(paths.map((it) => client.create(it, it)))));
      return SIDS.every((sid) => count(sid, 'repaired') > round);
    });
  }
  const epochOf = async (znode = ''): Promise<number> =>
    Math.floor(Number((await client.getData(znode)).stat.czxid) / 2 ** 32);
  assert.equal(await epochOf(created.at(-1)), await epochOf('/first'), 'there was no election');
  await client.close();

  await Promise.all(SIDS.map((sid) => ensemble.kill(sid)));
  await Promise.all(SIDS.map((sid) => ensemble.restart(sid, false)));
  await ensemble.awaitServing();
  const tree = await assertEqualTrees(ensemble);
  for (const znode of created) assert.ok(tree.has(znode), znode);
  for (const sid of SIDS) assert.equal(count(sid, 'damaged'), 2, ensemble.log(sid));
});
