/** `picket backup` and `picket restore` on a real ensemble. The cases build on each other. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import {
  ADMIN_CONFIG,
  awaitAdminPort,
  httpRequest,
  SUPER_LOGIN,
} from '../../helpers/admin/admin-port.ts';
import { fourLetter, parseMntr, serverReport } from '../../helpers/admin/four-letter.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitEqualZxids, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import {
  flipByte,
  mountSkipReason,
  mountTmpfs,
  remount,
  ServerHome,
  unmount,
} from '../../helpers/servers/server-home.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
/** Several pieces on the local link, and several chunks of the stream. */
const DATA = Buffer.alloc(300_000, 'ü');

interface Report {
  readonly file: string;
  readonly ensembleId: string;
  readonly zxid: string;
  readonly znodes: number;
  readonly digest: string;
}

async function assertFails(code: number, message: RegExp, args: readonly string[]): Promise<void> {
  const result = await runPicket(args);
  // The order in which two pipes are read is arbitrary.
  assert.match(result.stdout + result.stderr, message);
  assert.equal(result.code, code, result.output);
}

describe('picket backup and restore', () => {
  const home = new ServerHome();
  const backups = path.join(home.dir, 'backups');
  const timerLink = path.join(home.dir, 'timer');
  let ensemble: PicketEnsemble;
  let empty: Report;
  let good: Report;

  const configOf = (sid: number): string => path.join(ensemble.server(sid).dir, 'zoo.cfg');
  const dataOf = (sid: number): string => path.join(ensemble.server(sid).dir, 'data');
  const backupArgs = (...args: string[]): string[] => {
    return ['backup', '--config', configOf(1), '--allow-same-disk', ...args];
  };
  const restoreArgs = (sid: number, ...args: string[]): string[] => {
    return ['restore', good.file, '--config', configOf(sid), ...args];
  };
  const backUp = async (...args: string[]): Promise<Report> => {
    const { code, stdout, output } = await runPicket(backupArgs('--json', '--wait', '60', ...args));
    assert.equal(code, 0, output);
    return JSON.parse(stdout);
  };
  const metricOf = async (sid: number): Promise<string | undefined> => {
    const metrics = await until('the metrics', WAIT_MS, async () => {
      const found = parseMntr(await fourLetter(ensemble.server(sid).clientPort, 'mntr'));
      return found.has('zk_znode_count') && found;
    });
    return metrics.get('zk_backup_last_success_timestamp_seconds');
  };
  const awaitEnsembleId = (): Promise<string> =>
    until('an ensemble id', WAIT_MS, async () => {
      const response = await fourLetter(ensemble.server(1).clientPort, 'brds');
      return /"ensembleId": ?"(\w+)"/.exec(response)?.[1];
    });
  const digestOf = async (sid: number): Promise<number> => {
    const port = await awaitAdminPort(ensemble, sid);
    return JSON.parse((await httpRequest(port, '/commands/hash')).text).digests.at(-1).digest;
  };
  const withClient = async <T>(use: (client: ZooKeeperClient) => Promise<T>): Promise<T> => {
    const client = new ZooKeeperClient({ connectString: hostPort(ensemble.server(1)) });
    await client.connect();
    return await use(client).finally(() => client.close());
  };

  before(async () => {
    fs.mkdirSync(backups);
    ensemble = await PicketEnsemble.start(3, {
      clientAddresses: true,
      config: [...ADMIN_CONFIG, 'admin.rateLimiterIntervalInMS=0'],
      env: { PICKET_BACKUP_TIMER: timerLink },
    });
    await withClient((client) => client.sync('/'));
    empty = await backUp(path.join(home.dir, 'empty.backup'), '--config', configOf(3));
    await withClient((client) => client.create('/data', DATA));
    await awaitEqualZxids(ensemble);
  });
  after(async () => {
    await ensemble.stop();
    home.remove();
  });

  it('reports no backup time until the timer is enabled, and then 0', async () => {
    assert.equal(await metricOf(1), undefined);
    fs.writeFileSync(timerLink, '');
    assert.equal(await metricOf(1), '0');
  });

  it('refuses an unsafe destination, and writes nothing', async () => {
    const refused = (message: RegExp, args: string[]) =>
      assertFails(ExitCode.invalidInvocation, message, args);
    await Promise.all([
      refused(/same file system.*--allow-same-disk/, ['backup', backups, '--config', configOf(1)]),
      refused(/unmounted does not exist/, backupArgs(path.join(backups, 'unmounted'))),
      refused(/timer exists/, backupArgs(timerLink)),
      refused(/timer does not exist/, backupArgs(path.join(timerLink, 'tree.backup'))),
      refused(/destination is empty/, backupArgs('')),
    ]);
    assert.deepEqual(fs.readdirSync(backups), []);
  });

  it('leaves space for the server on its disk', { skip: mountSkipReason() }, async (t) => {
    const disk = path.join(home.dir, 'disk');
    mountTmpfs(disk, 'size=128m');
    t.after(() => unmount(disk));
    fs.writeFileSync(home.configFile, `dataDir=${dataOf(1)}\ndataLogDir=${disk}\n`);
    const args = backupArgs(disk, '--config', home.configFile, '--wait', '60');
    await assertFails(ExitCode.snapshotIo, /must leave 128\.3 MiB/, args);
    assert.deepEqual(fs.readdirSync(disk), []);
    assert.equal(await metricOf(1), '0');
    remount(disk, 'size=130m');
    await backUp(disk, '--config', home.configFile, '--no-record');
    assert.equal(await metricOf(1), '0');
  });

  it('writes one private file while a server is down, and deletes the older one', async () => {
    const ensembleId = await awaitEnsembleId();
    await ensemble.kill(3);
    const first = await backUp(backups);
    const startedAtSeconds = Math.floor(Date.now() / 1000);
    good = await backUp(backups, '--keep', '1');
    assert.notEqual(good.file, first.file);
    const verified = await runPicket(['log', 'verify', '--json', good.file]);
    assert.equal(JSON.parse(verified.stdout).znodes, good.znodes);
    assert.deepEqual(fs.readdirSync(backups), [path.basename(good.file)]);
    assert.equal(fs.statSync(good.file).mode & 0o777, 0o600);
    assert.deepEqual([good.ensembleId, good.znodes], [ensembleId, 6]);
    assert.equal(Number(`0x${good.digest}`), await digestOf(1));
    assert.ok(Number(await metricOf(1)) >= startedAtSeconds);
    assert.equal(await metricOf(2), '0');
  });

  it('fails if it cannot delete an old backup', async () => {
    const stuck = path.join(home.dir, 'stuck');
    fs.mkdirSync(path.join(stuck, path.basename(good.file)), { recursive: true });
    const args = backupArgs(stuck, '--keep', '1');
    await assertFails(ExitCode.snapshotIo, /complete, but an old one cannot be deleted/, args);
  });

  it('downloads a backup only with a login', async () => {
    const url = `http://127.0.0.1:${await awaitAdminPort(ensemble, 2)}`;
    const [file, login] = [path.join(home.dir, 'remote.backup'), path.join(home.dir, 'login')];
    const args = backupArgs(file, '--url', url, '--wait', '60');
    await assertFails(ExitCode.denied, /status 403.*--login-file/, args);
    fs.writeFileSync(login, `${SUPER_LOGIN}\r\n`, { mode: 0o600 });
    const remote = await backUp(file, '--url', url, '--login-file', login);
    assert.deepEqual([remote.ensembleId, remote.digest], [good.ensembleId, good.digest]);
  });

  it('keeps the old backup if the new one fails verification', async (t) => {
    const damaged = fs.readFileSync(good.file).fill(0, 1000, 1001);
    const server = http.createServer((_request, response) => {
      response.writeHead(200, { last_zxid: good.zxid }).end(damaged);
    });
    const [port] = await claimPorts(1);
    await once(server.listen(port, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const args = backupArgs(backups, '--keep', '1', '--url', `http://127.0.0.1:${port}`);
    await assertFails(ExitCode.journalDamaged, /checksum is wrong/, args);
    assert.deepEqual(fs.readdirSync(backups), [path.basename(good.file)]);
  });

  it('does not restore one member of a serving ensemble', async () => {
    await assertFails(ExitCode.dataDirInUse, /Stop the server/, restoreArgs(1, '--yes'));
    // Servers that answer too late are recognized by their open ports.
    const refusal = /the ensemble is serving|a quorum of the voters is running/;
    await assertFails(ExitCode.rejected, refusal, restoreArgs(3));
  });

  it('recognizes running servers whose lines name no client port', async () => {
    const file = path.join(home.dir, 'no-client-ports.cfg');
    const text = fs.readFileSync(configOf(3), 'utf8');
    const ownPort = `clientPort=${ensemble.server(3).clientPort}`;
    fs.writeFileSync(file, `${text.replace(/;.*|^clientPort=.*/gm, '')}\n${ownPort}\n`);
    const args = ['restore', good.file, '--config', file];
    await assertFails(ExitCode.rejected, /a quorum of the voters is running/, args);
  });

  it('takes no backup without a quorum', async () => {
    await withClient((client) => client.setData('/data', 'after the backup'));
    await ensemble.kill(2);
    await until('the loss of the quorum', WAIT_MS, async () => {
      return /not currently serving/.test(await fourLetter(ensemble.server(1).clientPort, 'srvr'));
    });
    await assertFails(ExitCode.rejected, /not in a quorum/, backupArgs(backups));
    await ensemble.kill(1);
    await assertFails(ExitCode.unreachable, /no server is running/, backupArgs(backups));
  });

  it('shows the backup, and changes nothing without a confirmation', async () => {
    const { ensembleId, zxid } = good;
    const shown = new RegExp(`${ensembleId}\nstate .*zxid ${zxid}\ntree +6 znodes[^]*pass --yes`);
    await assertFails(ExitCode.invalidInvocation, shown, restoreArgs(1));
    assert.ok(!fs.existsSync(path.join(dataOf(1), 'set-aside.1')));
  });

  it('warns of an empty backup', async () => {
    const show = ({ file }: Report) => runPicket(['restore', file, '--dry-run']);
    assert.match((await show(empty)).stderr, /empty\.backup is empty/);
    assert.equal((await show(good)).stderr, '');
  });

  it('does not take the snapshot in a data directory for a backup', async () => {
    const snapshot = path.join(home.dir, 'version-2/snapshot.1');
    fs.cpSync(good.file, snapshot);
    const args = ['restore', snapshot, '--dry-run'];
    await assertFails(ExitCode.invalidInvocation, /is in a data directory.* import/, args);
  });

  it('restores the digest under a new ensemble id, on used and on new disks', async () => {
    fs.rmSync(dataOf(3), { recursive: true });
    // As root, the files must go to the owner of the directory.
    const owner = process.getuid?.() || 4711;
    fs.chownSync(dataOf(2), owner, -1);
    for (const { code, output } of await Promise.all(
      [1, 2, 3].map((sid) => runPicket(restoreArgs(sid, '--yes', '--sid', String(sid)))),
    ))
      assert.equal(code, 0, output);
    assert.ok(fs.existsSync(path.join(dataOf(1), 'set-aside.1/journal')));
    const journal = path.join(dataOf(2), 'journal');
    for (const name of ['.', ...fs.readdirSync(journal)])
      assert.equal(fs.statSync(path.join(journal, name)).uid, owner);

    await Promise.all([1, 2, 3].map((sid) => ensemble.restart(sid)));
    assert.notEqual(await awaitEnsembleId(), good.ensembleId);
    const restored = await until('a report', WAIT_MS, () => {
      return serverReport(ensemble.server(3).clientPort);
    });
    assert.equal(restored.nodeCount, good.znodes);
    assert.deepEqual((await withClient((client) => client.getData('/data'))).data, DATA);
    assert.ok(Number(await metricOf(1)) > 0, 'the backup time survives a restart');
  });

  it("keeps and lists the former ensemble's last backup", async () => {
    const first = await backUp(backups, '--keep', '1');
    assert.equal(first.digest, good.digest);
    const damaged = await backUp(backups);
    flipByte(damaged.file, 1000);
    const { code, output } = await runPicket(['restore', backups, '--dry-run']);
    const listed = Array.from(output.matchAll(/^backup +(.*)/gm), ([, file]) => file);
    assert.deepEqual([code, listed], [0, [first.file, good.file]], output);
    const args = ['restore', damaged.file, '--config', configOf(1), '--yes'];
    await assertFails(ExitCode.journalDamaged, /is damaged/, args);
  });

  it('also lists the last backup before most znodes were lost', async () => {
    const nights = path.join(home.dir, 'nights');
    fs.mkdirSync(nights);
    const show = async () => {
      const { code, stdout, stderr } = await runPicket(['restore', nights, '--dry-run']);
      assert.equal(code, 0, stderr);
      return { listed: stdout.match(/(?<=^backup +)\S.*/gm), stderr };
    };
    const paths = Array.from({ length: 100 }, (_, i) => `/setting-${i}`);
    const remove = (some: string[]) =>
      withClient((client) => Promise.all(some.map((it) => client.delete(it))));

    await withClient(async (client) => {
      await Promise.all(paths.map((it) => client.create(it, '')));
      const flags = CreateMode.ephemeralSequential;
      await Promise.all(Array.from({ length: 200 }, () => client.create('/lock-', '', { flags })));
      await backUp(nights);
    });
    await remove(paths.splice(0, 10));
    const full = await backUp(nights);
    assert.deepEqual(await show(), { listed: [full.file], stderr: '' }, 'ordinary changes');

    await remove(paths);
    await backUp(nights);
    const newest = await backUp(nights);
    const { listed, stderr } = await show();
    assert.deepEqual(listed, [newest.file, full.file]);
    assert.match(stderr, /^warning: .* from 91 to 1 .*\n$/);
    assert.ok(stderr.endsWith(`picket revert PATH --backup ${full.file}\n`), stderr);
    const revert = ['revert', '/setting-99', '--backup', full.file, '--config', configOf(1)];
    assert.match((await runPicket([...revert, '--yes'])).output, /^Reverted 1 znode\.$/m);
  });

  it('stops reporting the backup time when its file is deleted', async () => {
    fs.rmSync(timerLink);
    fs.rmSync(path.join(dataOf(1), 'last-backup'));
    assert.equal(await metricOf(1), undefined);
  });
});
