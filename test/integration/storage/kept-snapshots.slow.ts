/** The snapshots that real servers keep as history. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { loadConfigFile } from '../../../node/common/config/load-config.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { keptName } from '../../../node/storage/log/snapshots/kept-names.ts';
import { readKept } from '../../../node/storage/log/snapshots/kept-space.ts';
import { peekEnsembleId } from '../../../node/storage/replica/ensemble-file.ts';
import { copyData } from '../../../node/tools/cli/recover/apply-plan.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import {
  mountSkipReason,
  mountTmpfs,
  remount,
  ServerHome,
  unmount,
} from '../../helpers/servers/server-home.ts';
import { killAll, type Program, until } from '../../helpers/system/processes.ts';

const MIB = 1024 * 1024;

let home: ServerHome;
let port: number;
let isMounted = false;

beforeEach(async () => {
  home = new ServerHome();
  [port = 0] = await claimPorts(1);
  home.configure(port);
});
afterEach(() => {
  killAll();
  if (isMounted) unmount(home.dataDir);
  isMounted = false;
  home.remove();
});

const historyOf = (folder = ''): string => path.join(home.dataDir, folder, 'snapshots/history');
const kept = (folder = '') => readKept(new OsDisk(), path.dirname(historyOf(folder)));
const ensembleId = () =>
  peekEnsembleId(new OsDisk(), { dataDir: home.dataDir, dataLogDir: home.dataDir });
const newestSnapshot = () => home.files('snapshots').findLast((it) => it.endsWith('.snap'));

/** Writes until `count` more snapshots exist, and the last one has replaced another. */
async function takeSnapshots(count: number): Promise<void> {
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${port}` });
  await client.connect();
  const value = randomBytes(500_000);
  for (let i = 0; i < count; i += 1) {
    const last = newestSnapshot();
    // Just enough for one. Writing on while it is being taken could make another one due.
    for (let write = 0; write < 34; write += 1) await client.setData('/', value);
    await until('a snapshot', 60_000, async () => (newestSnapshot() === last ? undefined : true));
  }
  while (home.files('snapshots').filter((it) => it.endsWith('.snap')).length > 2)
    await client.setData('/', '');
  await client.close();
}

async function withHistory(): Promise<Program> {
  const server = await home.serve();
  await takeSnapshots(3);
  assert.equal(kept().length, 1);
  return server;
}

it('stay private, keep their time across a restart, and go with 0 days', async () => {
  const beforeMs = Date.now();
  await (await withHistory()).stop('SIGTERM');
  const stoppedMs = Date.now();
  const server = await home.serve();
  await takeSnapshots(1);
  await server.stop('SIGTERM');
  assert.equal(kept().length, 2);
  for (const { file, timeMs, ensembleId: id } of kept()) {
    assert.ok(timeMs >= beforeMs && timeMs <= stoppedMs);
    assert.equal(id, ensembleId());
    for (const it of [file, historyOf()]) assert.equal(fs.statSync(it).mode & 0o027, 0);
  }
  home.configure(port, ['picket.history.days=0']);
  await home.serve();
  await takeSnapshots(1);
  assert.deepEqual(kept(), []);
});

it('need no usable folder, and resume once it is deleted', async () => {
  await (await home.serve()).stop('SIGTERM');
  const elsewhere = path.join(home.dir, 'elsewhere');
  fs.mkdirSync(elsewhere);
  fs.writeFileSync(historyOf(), '');
  const server = await home.serve();
  await takeSnapshots(3);
  await server.waitFor(/cannot keep old snapshots in .*history; delete it/);
  for (const target of [elsewhere, 'history']) {
    fs.rmSync(historyOf());
    fs.symlinkSync(target, historyOf());
    await takeSnapshots(1);
  }
  assert.deepEqual(fs.readdirSync(elsewhere), []);
  await picketOutput(['log', 'verify', home.configFile]);
  fs.unlinkSync(historyOf());
  await takeSnapshots(1);
  assert.equal(kept().length, 1);
});

it('are set aside by a restore, whose ensemble keeps only its own states', async () => {
  const backup = path.join(home.dir, 'tree.backup');
  const server = await withHistory();
  await picketOutput(['backup', backup, '--allow-same-disk', '--config', home.configFile]);
  await server.stop('SIGTERM');
  await picketOutput(['restore', backup, '--yes', '--config', home.configFile]);
  assert.deepEqual([kept().length, kept('set-aside.1').length], [0, 1]);
  await withHistory();
});

it('of a member that runs standalone are not taken for those of its new ensemble', async () => {
  await (await withHistory()).stop('SIGTERM');
  fs.writeFileSync(path.join(home.dataDir, 'voters'), '1:2:3\n');
  await home.serve();
  await takeSnapshots(2);
  assert.deepEqual(kept(), []);
  await takeSnapshots(1);
  assert.equal(kept().length, 1);
});

it('are part of the copy that undoes a recovery', async () => {
  await (await withHistory()).stop('SIGTERM');
  copyData(loadConfigFile(home.configFile).config);
  assert.deepEqual([kept().length, kept('set-aside.1').length], [1, 1]);
});

describe('on a full disk', { skip: mountSkipReason() }, () => {
  const filler = (): string => path.join(home.dataDir, 'filler');

  /** Leaves a stopped server with four kept files of 4 MiB. */
  beforeEach(async () => {
    mountTmpfs(home.dataDir, 'size=400m');
    isMounted = true;
    home.configure(port, ['picket.journal.segmentBytes=65536']);
    const server = await home.serve();
    const id = await until('an ensemble id', 60_000, async () => ensembleId() ?? undefined);
    await server.stop('SIGTERM');
    fs.mkdirSync(historyOf());
    for (const zxid of [1, 2, 3, 4]) {
      const name = keptName({ zxid, timeMs: Date.now(), ensembleId: id });
      fs.writeFileSync(path.join(historyOf(), name), Buffer.alloc(4 * MIB));
    }
  });

  function leaveFree(bytes: number): void {
    fs.writeFileSync(filler(), '');
    const { bfree, bsize } = fs.statfsSync(home.dataDir);
    fs.writeFileSync(filler(), Buffer.alloc(bfree * bsize - bytes));
  }

  it('go before a backup is refused, but only if that helps', async () => {
    await home.serve();
    const args = ['backup', home.dataDir, '--allow-same-disk', '--config', home.configFile];
    leaveFree(105 * MIB);
    assertExit(await runPicket(args), ExitCode.snapshotIo, /must leave/);
    assert.equal(kept().length, 4);
    leaveFree(123 * MIB);
    assertExit(await runPicket(args), ExitCode.ok, /deleted old snapshots/);
    assert.deepEqual(
      kept().map(({ zxid }) => zxid),
      [3, 4],
    );
  });

  it('go before a start is refused, or waits for space', async () => {
    const env = { RUNTIME_DIRECTORY: path.join(home.dir, 'run') };
    fs.mkdirSync(env.RUNTIME_DIRECTORY);
    remount(home.dataDir, 'size=20m');
    const outside = path.join(home.dataDir, 'outside');
    fs.renameSync(historyOf(), outside);
    leaveFree(0);
    assertExit(await home.runToExit(home.configFile, env), ExitCode.journalIo, /free space/);
    fs.renameSync(outside, historyOf());
    await picketOutput(['await-space', home.configFile], { env });
    await home.start(home.configFile, env).waitFor(/picket is up/);
    assert.ok(kept().length < 4);
  });
});
