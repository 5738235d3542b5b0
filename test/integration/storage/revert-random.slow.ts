/**
 * Reverts random histories to random moments, on three real servers. The expected states are
 * backups, which come from a server's memory and not from the files that `picket revert` reads.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ZooKeeperError } from '../../../node/client/session/client-error.ts';
import { createRequest } from '../../../node/client/session/create-request.ts';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { aclText, parseAcl } from '../../../node/common/formats/acl-text.ts';
import { Prng } from '../../../node/core/prng.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type MultiOp } from '../../../node/core/request/requests.ts';
import { ownerKind } from '../../../node/core/tree/owner.ts';
import { isInSubtree } from '../../../node/core/tree/path.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { readBackup } from '../../../node/storage/apache/backup-file.ts';
import { LocalSource } from '../../../node/tools/cli/backup/local-source.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { RECONFIG_LINES, SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';

const { PICKET_REVERT_SEEDS = isShortRun ? '1' : '1,2,3' } = process.env;
const ROUNDS = 12;
const READERS = ['ip:10.0.0.1', 'ip:10.0.0.2', 'ip:10.0.0.3'];
const ACLS = [
  'world:anyone:cdrwa',
  'world:anyone:r',
  'ip:10.0.0.1:cdrwa',
  'ip:10.0.0.2:r,ip:10.0.0.1:w',
  'ip:10.0.0.1:r,ip:10.0.0.2:ra',
].map((it) => parseAcl(it, assert.fail) ?? []);
const MODES = [
  { flags: CreateMode.persistent },
  { flags: CreateMode.persistent },
  { flags: CreateMode.persistentSequential },
  { flags: CreateMode.ephemeral },
  { flags: CreateMode.container },
  { flags: CreateMode.persistentWithTtl, ttlMs: 3_600_000 },
  { flags: CreateMode.persistentWithTtl, ttlMs: 7_200_000 },
];

interface Content {
  readonly data: string | null;
  readonly acl: string;
}

interface Moment {
  readonly zxid: string;
  /** All but the ephemeral znodes. */
  readonly znodes: Record<string, Content & { type: string }>;
}

for (const seed of PICKET_REVERT_SEEDS.split(',').map(Number)) {
  test(`reverts random histories to random moments, seed ${seed}`, async (t) => {
    const prng = new Prng(seed);
    // Without expiry, an empty container stays as the revert has left it.
    const config = [...STABLE_LEADER, ...RECONFIG_LINES, 'znode.container.checkIntervalMs=9999999'];
    const ensemble = await PicketEnsemble.start(3, { config });
    t.after(() => ensemble.stop());
    for (const { dir } of ensemble.servers)
      fs.writeFileSync(path.join(dir, 'super-login'), SUPER_LOGIN, { mode: 0o600 });
    const connect = async (sid: number): Promise<ZooKeeperClient> => {
      const client = await connectClient(ensemble, [sid]);
      await client.addAuth('digest', SUPER_LOGIN);
      return client;
    };
    const observe = async (): Promise<Moment> =>
      readMoment(ensemble.server(await awaitLeader(ensemble)).dir);
    const run = (...args: string[]): Promise<string> => {
      const { dir } = ensemble.server(1 + prng.below(3));
      return picketOutput([...args, '--config', path.join(dir, 'zoo.cfg')]);
    };

    let earlier: Moment[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      const moments: Moment[] = [];
      for (let part = 0; part < 3; part += 1) {
        const client = await connect(1 + prng.below(3));
        for (let i = 0; i < 60; i += 1) await writeAtRandom(client, prng);
        moments.push(await observe());
        // Enough for several snapshots in all, while the last two rounds stay within the journal.
        await client.create('/filler', '').catch(() => undefined);
        for (let i = 0; i < 2; i += 1) await client.setData('/filler', Buffer.alloc(900_000));
        for (let i = 0; i < 20; i += 1) await writeAtRandom(client, prng);
        await client.close();
        if (!prng.oneIn(8)) continue;
        const leader = await awaitLeader(ensemble);
        await ensemble.kill(leader);
        await awaitLeader(ensemble, leader);
        await ensemble.restart(leader);
        await ensemble.awaitServing();
      }
      const [before, target] = [await observe(), prng.pick([...earlier, ...moments])];
      earlier = moments;
      const known = Object.keys(target.znodes).filter((it) => it.split('/').length <= 3);
      const root = prng.oneIn(2) ? '/' : prng.pick(known);
      const output = await run('revert', root, '--to', target.zxid, '--delete-new', '--yes');
      const label = `seed ${seed}, round ${round}:\n${output}`;
      const after = await observe();
      const pick = ({ znodes }: Moment, isInside: boolean) =>
        Object.entries(znodes).filter(([it]) => isInSubtree(it, root) === isInside);
      assert.deepEqual(pick(after, true), pick(target, true), label);
      for (const [it, znode] of pick(after, false))
        assert.deepEqual(znode, before.znodes[it] ?? target.znodes[it], `${it}, ${label}`);
      assertNothingExposed(JSON.parse(await run('history', '-r', '/a', '--json')), before, target);

      const undo = /^To undo this revert: .* (revert .*) --config/m.exec(output)?.[1];
      if (undo === undefined || !prng.oneIn(2)) continue;
      await run(...undo.split(' '), '--yes');
      assert.deepEqual(pick(await observe(), true), pick(before, true), `undoing ${label}`);
    }
    assert.match(ensemble.log(1, 10_000), /wrote a snapshot/);
  });
}

async function writeAtRandom(client: ZooKeeperClient, prng: Prng): Promise<void> {
  const randomPath = (): string =>
    Array.from({ length: 1 + prng.below(3) }, () => `/${prng.pick(['a', 'b'])}`).join('');
  const randomData = () => prng.pick([null, Buffer.alloc(0), Buffer.from(`${prng.below(1e6)}`)]);
  const randomOp = (): MultiOp => {
    const [path, data, kind] = [randomPath(), randomData(), prng.below(5)];
    if (kind === 0) return { type: OpCode.setData, path, data, version: -1 };
    if (kind === 1) return { type: OpCode.delete, path, version: -1 };
    return createRequest(OpCode.create, path, data, { acl: prng.pick(ACLS), ...prng.pick(MODES) });
  };
  const deleteAll = async (path: string): Promise<void> => {
    for (const name of await client.getChildren(path)) await deleteAll(`${path}/${name}`);
    await client.delete(path);
  };
  try {
    if (prng.oneIn(25)) await deleteAll(randomPath());
    else if (prng.oneIn(4)) {
      const path = randomPath();
      await client.setAcl(path, prng.pick(ACLS));
      if (prng.oneIn(2)) await client.setData(path, randomData());
    } else await client.multi(Array.from({ length: prng.pick([1, 1, 2, 3]) }, randomOp));
  } catch (error) {
    const expected = /NoNode|NodeExists|NotEmpty|NoChildrenForEphemerals/;
    if (!(error instanceof ZooKeeperError && expected.test(error.name))) throw error;
  }
}

async function readMoment(dir: string): Promise<Moment> {
  const chunks: Uint8Array[] = [];
  const source = new LocalSource(path.join(dir, 'data'));
  await source.download({ expect() {}, write: (data) => chunks.push(Buffer.from(data)) });
  const file = path.join(dir, 'moment.backup');
  fs.writeFileSync(file, Buffer.concat(chunks));
  const entries: [string, Moment['znodes'][string]][] = [];
  const { dumpEndZxid } = await readBackup(
    file,
    {
      addSession() {},
      addNode({ path, data, acl, ephemeralOwner: owner }) {
        if (/^\/(zookeeper|filler)/.test(path) || ownerKind(owner) === 'session') return;
        const text = data && Buffer.from(data).toString();
        entries.push([path, { data: text, acl: aclText(acl), type: `${owner}` }]);
      },
    },
    () => {},
  );
  entries.sort(([a], [b]) => (a < b ? -1 : 1));
  return { zxid: formatZxid(dumpEndZxid), znodes: Object.fromEntries(entries) };
}

/** After each write of the revert, a value has only readers that it had before or in the target. */
function assertNothingExposed(
  history: readonly (Partial<Content> & { kind: string; zxid: string; path: string })[],
  before: Moment,
  target: Moment,
): void {
  const mayRead = (reader: string, acl: string): boolean =>
    new RegExp(`(world:anyone|${reader}):c?d?r`).test(acl);
  const znodes: Record<string, Content> = { ...before.znodes };
  for (const { kind, zxid, path, ...fields } of history.toReversed()) {
    if (!(Number(zxid) > Number(before.zxid)) || kind === 'delete') continue;
    if (target.znodes[path] === undefined) continue;
    const { data = null, acl = '' } = { ...znodes[path], ...fields };
    znodes[path] = { data, acl };
    const allowed = [before.znodes[path], target.znodes[path]].filter((it) => it?.data === data);
    for (const reader of READERS.filter((it) => mayRead(it, acl))) {
      const isAllowed = allowed.some((it) => mayRead(reader, it?.acl ?? ''));
      assert.ok(isAllowed, `${reader} can read ${path} at ${zxid}`);
    }
  }
}
