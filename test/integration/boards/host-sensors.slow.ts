/**
 * Three real servers, each on a fake Raspberry Pi 5, with the host agent's sensors: a sagging power
 * supply, a nearly empty UPS, and the hardware description.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  HostSensors,
  type HostSensorsOptions,
} from '../../../firmware-host/host/sensors/host-sensors.ts';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import { BoardPrograms } from '../../helpers/boards/board-programs.ts';
import { BoardTree } from '../../helpers/boards/board-tree.ts';
import { LinkedServer } from '../../helpers/boards/linked-server.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { UpsServer } from '../../helpers/boards/ups-server.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];
const PI5 = 'Raspberry Pi 5 Model B Rev 1.0';
const FACTS = { model: PI5, memory: '8.2 GB (7.1 free)' };
const skip = mountedBoardsSkipReason() ?? false;

const boards = new Map<number, MountedBoard>();
let ensemble: PicketEnsemble;
let programs: BoardPrograms;
let tree: BoardTree;

before(async () => {
  if (skip !== false) return;
  programs = new BoardPrograms();
  programs.install();
  tree = new BoardTree('pi5');
  for (const sid of SIDS) boards.set(sid, new MountedBoard('pi5'));
  ensemble = await PicketEnsemble.start(3, {
    commandPrefix: (sid) => boards.get(sid)?.commandPrefix ?? [],
    env: boards.get(1)?.env ?? {},
    config: STABLE_LEADER,
  });
});

after(async () => {
  if (skip !== false) return;
  await ensemble.stop();
  for (const board of boards.values()) board.remove();
  programs.remove();
  tree.remove();
});

/** Runs the host agent's sensors for server `sid` while the callback runs. */
async function withSensors(
  sid: number,
  keys: readonly string[],
  action: () => Promise<void>,
): Promise<void> {
  const lines = ['dataDir=/var/lib/picket', 'clientPort=2181', ...keys];
  const { config } = loadConfig(lines.join('\n'), { file: 'zoo.cfg', readText: () => undefined });
  const server = new LinkedServer(path.join(ensemble.server(sid).dir, 'data'));
  const context = { config, clock: systemClock, log: new RecordingLog(), clusterKey: undefined };
  const options: HostSensorsOptions = { root: tree.root, readHardwareInfo: async () => FACTS };
  const sensors = new HostSensors({ ...context, server }, options);
  await until('the first status', WAIT_MS, () => server.message !== null);
  await sensors.start();
  try {
    await action();
  } finally {
    await sensors.stop();
    server.close();
  }
}

test('a leader with a sagging power supply transfers leadership', { skip }, async () => {
  const leaderSid = await awaitLeader(ensemble);
  programs.setFirmware({ volts: 4.58 });
  await withSensors(leaderSid, [], async () => {
    const hasNewLeader = async (): Promise<boolean> => (await awaitLeader(ensemble)) !== leaderSid;
    await until('a new leader', WAIT_MS, hasNewLeader).catch((error: Error) =>
      assert.fail(`${error.message}\n${logsOf(ensemble)}`),
    );
  });
  assert.match(ensemble.log(leaderSid, 400), /the input voltage was 4\.58 V, below its limit/);
  programs.setFirmware({});
});

test('a server reports the hardware of the other boards', { skip }, async () => {
  const [reporterSid = 0, queriedSid = 0] = SIDS;
  await withSensors(reporterSid, [], async () => {
    await until('the hardware description to arrive', WAIT_MS, async () => {
      const { boards: views } = await statusJson(ensemble.server(queriedSid).clientPort);
      return views.find(({ sid }) => sid === reporterSid)?.facts.model === PI5;
    });
  });
});

test('a nearly empty UPS halts the server, and the others continue', { skip }, async () => {
  const leaderSid = await awaitLeader(ensemble);
  const service = await UpsServer.start({ 'ups.status': 'OB DISCHRG LB', 'battery.charge': '31' });
  const { name, host, port } = service.ups;
  try {
    await withSensors(leaderSid, [`picket.ups=${name}@${host}:${port}`], async () => {
      await until('the server to halt', WAIT_MS, () => ensemble.exitCode(leaderSid) === 26);
    });
  } finally {
    await service.stop();
  }
  await awaitLeader(ensemble, leaderSid);
});
