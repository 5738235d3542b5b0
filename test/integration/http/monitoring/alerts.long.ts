/**
 * Prometheus scrapes three servers on simulated boards. No alert is active while they are healthy,
 * each fault raises exactly its alerts, and every query of the dashboard returns data.
 */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { after, afterEach, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { publishCardSpeed } from '../../../../node/tools/lab/boards/speed/card-speed.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../../helpers/boards/mounted-board.ts';
import { connectClient } from '../../../helpers/clients/client-tree.ts';
import { picketOutput } from '../../../helpers/commands/run-picket.ts';
import { softwareMissing } from '../../../helpers/interop/software.ts';
import { startMosquitto } from '../../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../../helpers/servers/picket.ts';
import { damageJournal } from '../../../helpers/storage/damage-journal.ts';
import { until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { createTestAuthority, validDays } from '../../../helpers/tls/certificates.ts';
import { Prometheus } from './prometheus.ts';
import { ALERT_NAMES, DASHBOARD, DASHBOARD_QUERIES } from './rules.ts';

const WAIT_MS = 240_000;
const SIDS = [1, 2, 3];
const DISK = 'sys/dev/block/179:0';
/** The life estimate needs a board that has been up for an hour. */
const MOUNT_UPTIME = 'mount --bind "$0/proc/uptime" /proc/uptime && exec "$@"';

assert.equal(softwareMissing(['prometheus', 'mosquitto']) ?? mountedBoardsSkipReason(), undefined);
const dir = tempDir();
const boards = SIDS.map(() => new MountedBoard('cm4'));
const boardOf = (sid: number): MountedBoard => boards[sid - 1] ?? assert.fail(`no board ${sid}`);
/** The boards' files are in memory, so this machine's disk cannot make a flush slow. */
const fileOf = (sid: number, name: string): string => path.join(boardOf(sid).tree.root, name);
const ports = await claimPorts(6);
const targetOf = (sid: number): string => `127.0.0.1:${ports[sid - 1]}`;
const broker = (await startMosquitto()) ?? assert.fail('no broker');
const authority = await createTestAuthority('CA');
for (const sid of SIDS) {
  boardOf(sid).tree.mapJournalDisk(fileOf(sid, '.'));
  await installCertificate(sid, 365);
}
const ensemble = await PicketEnsemble.start(3, {
  wait: false,
  tickTimeMs: 3000,
  dataDirs: SIDS.map((sid) => fileOf(sid, 'data')),
  // With the faster board clock, a board recovers in seconds.
  main: path.join(import.meta.dirname, '../../../helpers/boards/quick-board.js'),
  nodeFlags: ['--import', path.join(import.meta.dirname, 'slow-disk.js')],
  commandPrefix: (sid) => [
    ...[...boardOf(sid).commandPrefix, 'sh', '-c', MOUNT_UPTIME, fileOf(sid, '.'), 'env'],
    ...[`SLOW_DATA_DIR=${fileOf(sid, 'data')}`, `PICKET_BACKUP_TIMER=${fileOf(sid, 'timer')}`],
  ],
  configOf: (sid) => [
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    ...['metricsProvider.httpHost=127.0.0.1', `metricsProvider.httpPort=${ports[sid - 1]}`],
    ...['secureClientPortAddress=127.0.0.1', `secureClientPort=${ports[sid + 2]}`],
    ...['ssl.clientAuth=none', `ssl.keyStore.location=${fileOf(sid, 'board.pem')}`],
    `picket.mqtt.url=${broker.url}`,
    'picket.scrub.intervalMs=5000',
    ...STABLE_LEADER,
  ],
});
const prometheus = await Prometheus.start(dir);
const fired = new Set<string>();
after(async () => {
  await Promise.all([prometheus.stop(), ensemble.stop(), broker.stop()]);
  for (const board of boards) board.remove();
});
// Every test repairs its fault.
afterEach(() => expectAlerts());

test('no target', async () => {
  await expectAlerts('PicketNotScraped');
  await until('a leader', WAIT_MS, () => ensemble.leader());
  await ensemble.awaitServing();
  prometheus.setTargets(SIDS.map(targetOf));
});

test('a healthy ensemble under writes raises no alert', async () => {
  await until('three servers', WAIT_MS, async () => (await numberOf('sum(has_leader)')) === 3);
  await expectAlerts();
  const scrapeTime = 'sum(timestamp(has_leader)) / 3';
  const startSeconds = await numberOf(scrapeTime);
  await whileWriting(() =>
    until('ten scrapes', WAIT_MS, async () => {
      assert.deepEqual(await alertsIn('firing'), []);
      return (await numberOf(scrapeTime)) > startSeconds + 30;
    }),
  );
});

test('a backup timer without a backup, and then an old backup', async () => {
  fs.writeFileSync(fileOf(1, 'timer'), '');
  await expectAlerts('PicketBackupMissing');
  await backUp(1);
  await expectAlerts();

  await ensemble.kill(1, 'SIGTERM');
  fs.writeFileSync(
    fileOf(1, 'data/last-backup'),
    `${Math.floor(Date.now() / 1000) - 3 * 86_400}\n`,
  );
  await ensemble.restart(1, false);
  await expectAlerts('PicketBackupOld');
  await backUp(1);
});

test('every query of the dashboard returns data', async () => {
  const isNumber = ({ value }: { value: readonly [number, string] }) => Number.isFinite(+value[1]);
  await whileWriting(async () => {
    for (const template of DASHBOARD_QUERIES) {
      const query = template.replaceAll('$job', 'picket').replaceAll('$__rate_interval', '15s');
      await until(query, WAIT_MS, async () => (await prometheus.query(query)).some(isNumber));
    }
  });
  const variable = DASHBOARD.templating.list.at(-1)?.query ?? '';
  const [, series = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(variable) ?? [];
  assert.equal((await prometheus.query(series))[0]?.metric[label], 'picket');
});

test('a hot board', async () => {
  boardOf(2).setTemperature(82);
  await expectAlerts('PicketBoardDegraded 2');
  boardOf(2).setTemperature(50);
});

test('a slow disk', async () => {
  publishCardSpeed(fileOf(1, 'slow'), { flushDelayMs: 600 });
  await whileWriting(() => expectAlerts('PicketDiskSlow 1'));
  fs.rmSync(fileOf(1, 'slow'));
});

test('an eMMC that reports wear, and a disk that has used its rated writes', async () => {
  const written = 'sys/fs/ext4/mmcblk0p2/lifetime_write_kbytes';
  boardOf(2).tree.put(`${DISK}/device/life_time`, '0x01 0x09');
  boardOf(3).tree.put(written, '10000000000');
  await expectAlerts('PicketDiskWorn 2', 'PicketDiskWorn 3');
  boardOf(2).tree.put(`${DISK}/device/life_time`, '0x01 0x03');
  boardOf(3).tree.put(written, '1000');
});

test('a certificate with ten days left', async () => {
  await installCertificate(3, 10);
  await expectAlerts('PicketCertificateExpiring 3');
  await installCertificate(3, 365);
});

test('a frozen broker', async () => {
  process.kill(broker.program.pid, 'SIGSTOP');
  await expectAlerts(...SIDS.map((sid) => `PicketBridgeStalled ${sid}`)).finally(() => {
    process.kill(broker.program.pid, 'SIGCONT');
  });
});

test('damaged data, and then its repair at startup', async () => {
  const restart = () => ensemble.kill(2, 'SIGTERM').then(() => ensemble.restart(2));
  damageJournal(fileOf(2, 'data'));
  await expectAlerts('PicketDataDamaged 2', 'PicketNoFailureTolerance');
  fs.appendFileSync(path.join(ensemble.server(2).dir, 'zoo.cfg'), '\npicket.repair=true\n');
  await restart();
  await expectAlerts('PicketDataRepaired 2');
  await restart();
});

test('a dead server, with and without its target, and then a second one', async () => {
  await ensemble.kill(3);
  await expectAlerts('PicketNoFailureTolerance', 'PicketServerAbsent 3');
  prometheus.setTargets([1, 2].map(targetOf));
  await expectAlerts('PicketMemberMissing', 'PicketNoFailureTolerance');
  await ensemble.kill(2);
  await expectAlerts('PicketNoLeader', 'PicketServerAbsent 2');
  for (const sid of [2, 3]) await ensemble.restart(sid, false);
  prometheus.setTargets(SIDS.map(targetOf));
});

test('a wiped server that founds a second ensemble', async () => {
  const file = path.join(ensemble.server(3).dir, 'zoo.cfg');
  const original = fs.readFileSync(file, 'utf8');
  const restartEmpty = async (text: string): Promise<void> => {
    await ensemble.kill(3);
    fs.writeFileSync(file, text);
    await picketOutput(['set-aside', file, '--new-ensemble']);
    await ensemble.restart(3);
  };
  await restartEmpty(
    `${original.replace(/^(server\.[12]|picket\.mqtt\.).*\n/gm, '')}standaloneEnabled=false\n`,
  );
  const splitBrain = SIDS.map((sid) => `PicketSplitBrain ${sid}`);
  await expectAlerts('PicketMemberMissing', 'PicketNoFailureTolerance', ...splitBrain);
  await restartEmpty(original);
});

test('every alert has fired', () => {
  assert.deepEqual([...fired].sort(), ALERT_NAMES.toSorted());
});

/** Each as its name and, if it concerns one server, that server's id. */
async function alertsIn(state: 'pending' | 'firing'): Promise<string[]> {
  const alerts = (await prometheus.alerts()).filter((alert) => alert.state === state);
  const names = alerts.map(({ labels: { alertname, instance }, annotations }) => {
    assert.doesNotMatch(annotations.summary, /<no value>|error expanding|%!| {2}/);
    const sid = SIDS.find((it) => targetOf(it) === instance);
    return sid === undefined ? alertname : `${alertname} ${sid}`;
  });
  return names.sort();
}

/** Waits until exactly these alerts fire, and no other is pending. */
async function expectAlerts(...expected: string[]): Promise<void> {
  const read = async () => ({
    firing: await alertsIn('firing'),
    pending: await alertsIn('pending'),
  });
  const wanted = { firing: expected, pending: [] };
  await until('the alerts', WAIT_MS, async () => isDeepStrictEqual(await read(), wanted)).catch(
    async () => assert.deepEqual(await read(), wanted),
  );
  for (const alert of expected) fired.add(alert.replace(/ .*/, ''));
}

async function numberOf(query: string): Promise<number> {
  return Number((await prometheus.query(query))[0]?.value[1]);
}

async function whileWriting(action: () => Promise<unknown>): Promise<void> {
  const client = await connectClient(ensemble, [1]);
  let isDone = false;
  const write = () => client.create(`/load-${randomUUID()}`, '');
  const writes = until('the action', 10 * WAIT_MS, () => write().then(() => isDone));
  const stop = (): void => {
    isDone = true;
  };
  await Promise.all([action().finally(stop), writes]).finally(() => client.close());
}

/** The certificate lives for a year, because a short-lived one is renewed later. */
async function installCertificate(sid: number, daysLeft: number): Promise<void> {
  const validity = validDays(daysLeft - 366, daysLeft);
  const { file } = await authority.board(`board${sid}`, { validity });
  fs.copyFileSync(file, fileOf(sid, 'board.pem'));
}

async function backUp(sid: number): Promise<void> {
  const config = path.join(ensemble.server(sid).dir, 'zoo.cfg');
  await picketOutput(['backup', dir, '--config', config, '--allow-same-disk']);
}
