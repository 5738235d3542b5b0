/** Real servers detect damage at the journal's end, and start despite damage that they can skip. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { END_MARK_NAME } from '../../../node/storage/log/journal/end-mark.ts';
import { RecordType } from '../../../node/storage/log/journal/record.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { flipByte } from '../../helpers/servers/server-home.ts';
import { awaitSeal, readEnd } from '../../helpers/storage/journal-end.ts';
import { until } from '../../helpers/system/processes.ts';

const ERASE_BYTES = 128 * 1024;

async function start(context: TestContext, count: number, options: PicketOptions = {}) {
  const config = [...STABLE_LEADER, ...(options.config ?? [])];
  const ensemble = await PicketEnsemble.start(count, { ...options, config });
  context.after(() => ensemble.stop());
  return ensemble;
}

const dataOf = (ensemble: PicketEnsemble, sid: number): string =>
  path.join(ensemble.server(sid).dir, 'data');
const configOf = (ensemble: PicketEnsemble, sid: number): string =>
  path.join(ensemble.server(sid).dir, 'zoo.cfg');

async function withClient<T>(
  ensemble: PicketEnsemble,
  sid: number,
  body: (client: ZooKeeperClient) => Promise<T>,
): Promise<T> {
  const client = await connectClient(ensemble, [sid]);
  return await body(client).finally(() => client.close());
}

async function awaitRefusal(ensemble: PicketEnsemble, sid: number): Promise<void> {
  await ensemble.restart(sid, false);
  await until('a refusal', 30_000, async () => ensemble.exitCode(sid) === ExitCode.journalDamaged);
}

test('a bit flip in the last write of an idle follower does not lose it', async (context) => {
  const ensemble = await start(context, 3);
  const leader = (await ensemble.leader()) ?? assert.fail();
  const [follower = 0, absent = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  await ensemble.kill(absent);
  const client = await connectClient(ensemble, [leader]);
  await client.create('/last', 'acknowledged');
  await awaitSeal(dataOf(ensemble, follower));
  await Promise.all([ensemble.kill(follower), ensemble.kill(leader)]);
  await client.close();
  const { file, records } = readEnd(dataOf(ensemble, follower));
  flipByte(file, (records.findLast(({ type }) => type === RecordType.txn)?.offset ?? 0) + 40);
  const verified = await runPicket(['log', 'verify', dataOf(ensemble, follower)]);
  assert.equal(verified.code, ExitCode.journalDamaged, verified.output);
  await ensemble.restart(absent, false);
  await awaitRefusal(ensemble, follower);
  await ensemble.restart(leader);
  await ensemble.awaitServing([absent]);
  const { data } = await withClient(ensemble, absent, (it) => it.getData('/last'));
  assert.equal(String(data), 'acknowledged');
});

test('a killed server detects that the 128 KiB at its end are garbled', async (context) => {
  const ensemble = await start(context, 1);
  const dataDir = dataOf(ensemble, 1);
  await withClient(ensemble, 1, async (client) => {
    for (let i = 0; i < 43; i += 1) await client.create(`/n${i}`, 'x');
  });
  await awaitSeal(dataDir);
  await ensemble.kill(1);
  const { file, end } = readEnd(dataDir);
  const from = end - (end % ERASE_BYTES);
  assert.ok(from > 0 && from < end);
  fs.writeFileSync(file, fs.readFileSync(file).fill(0xa5, from, from + ERASE_BYTES));
  const { code, output } = await runPicket(['log', 'verify', dataDir]);
  assert.equal(code, ExitCode.journalDamaged, output);
  assert.match(output, /^damaged \w+\.seg .* which was flushed up to byte/m);
  await awaitRefusal(ensemble, 1);
});

test('a majority with damage that its snapshots cover serves, and the tools agree', async (context) => {
  const ensemble = await start(context, 3, { config: ['reconfigEnabled=true'] });
  await withClient(ensemble, 1, async (client) => {
    await client.create('/large', '');
    await until('snapshots', 60_000, async () => {
      await client.setData('/large', Buffer.alloc(900_000, 7));
      return [1, 2].every((sid) => ensemble.log(sid).includes('wrote a snapshot'));
    });
    await client.create('/last', 'acknowledged');
  });
  await Promise.all([1, 2, 3].map((sid) => ensemble.kill(sid)));
  for (const [sid, offset] of [
    [1, 20],
    [2, 500_000],
  ] as const) {
    flipByte(path.join(dataOf(ensemble, sid), 'journal/0000000000000001.seg'), offset);
  }
  const verified = await runPicket(['log', 'verify', dataOf(ensemble, 1)]);
  assert.equal(verified.code, ExitCode.snapshotIo, verified.output);
  assert.match(verified.output, /no data is missing; the server can start/);
  await picketOutput(['check', configOf(ensemble, 1)]);
  await picketOutput(['log', 'wear', dataOf(ensemble, 1)]);
  const recovery = await runPicket(['recover', configOf(ensemble, 1)]);
  assert.match(recovery.output, /^1 .*zxid 0x[0-9a-f]{9}/m);
  assert.doesNotMatch(recovery.output, /damaged/);
  await ensemble.restart(1, false);
  await ensemble.restart(2);
  await ensemble.awaitServing([1]);
  const { data } = await withClient(ensemble, 1, (it) => it.getData('/last'));
  assert.equal(String(data), 'acknowledged');
  for (const sid of [1, 2]) {
    assert.match(ensemble.log(sid, 200), /"event":"damaged".*no data is missing/);
    await picketOutput(['log', 'verify', dataOf(ensemble, sid)]);
  }
  const { output } = await runPicket(['doctor', configOf(ensemble, 1)]);
  assert.match(output, /0001\.seg\.damaged/);
  await ensemble.kill(1);
  for (const [name, code, summary] of [
    ['voters', ExitCode.journalDamaged, /^damaged: .*voters is damaged/m],
    ['myid', ExitCode.journalDamaged, /^damaged: .*myid/m],
    [`snapshots/${END_MARK_NAME}`, ExitCode.ok, /^the end mark is unreadable/m],
  ] as const) {
    const file = path.join(dataOf(ensemble, 1), name);
    const content = fs.readFileSync(file);
    fs.writeFileSync(file, Buffer.alloc(content.length));
    const result = await runPicket(['log', 'verify', dataOf(ensemble, 1)]);
    assert.equal(result.code, code, result.output);
    assert.match(result.output, summary);
    fs.writeFileSync(file, content);
  }
});
