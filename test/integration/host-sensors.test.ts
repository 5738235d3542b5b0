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
} from '../../firmware-host/host/senses/host-sensors.ts';
import { loadConfig } from '../../node/config/load-config.ts';
import { systemClock } from '../../node/net/system-clock.ts';
import { BoardPrograms } from '../helpers/boards/board-programs.ts';
import { BoardTree } from '../helpers/boards/board-tree.ts';
import { LinkedServer } from '../helpers/boards/linked-server.ts';
import { MountedBoard, mountedBoardsMissing } from '../helpers/boards/mounted-board.ts';
import { UpsServer } from '../helpers/boards/ups-server.ts';
import { statusJson } from '../helpers/commands/status-command.ts';
import { RecordingLog } from '../helpers/net/ports.ts';
import { awaitLeader } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];
const PI5 = 'Raspberry Pi 5 Model B Rev 1.0';
const FACTS = { model: PI5, memory: '8.2 GB (7.1 free)' };
const skip = mountedBoardsMissing() ?? false;

const boards = new Map<number, MountedBoard>();
let ensemble: PicketEnsemble;
let programs: BoardPrograms;
let tree: BoardTree;

before(async () => {
  if (skip !== false) return;
  programs = new BoardPrograms();
  programs.use();
  tree = new BoardTree('pi5');
  for (const sid of SIDS) boards.set(sid, new MountedBoard('pi5'));
  ensemble = await PicketEnsemble.start(3, {
    within: (sid) => boards.get(sid)?.within ?? [],
    env: boards.get(1)?.env ?? {},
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
  happens: () => Promise<void>,
): Promise<void> {
  const lines = ['dataDir=/var/lib/picket', 'clientPort=2181', ...keys];
  const { config } = loadConfig(lines.join('\n'), { file: 'zoo.cfg', readText: () => undefined });
  const peer = new LinkedServer(path.join(ensemble.server(sid).dir, 'data'));
  const context = { config, clock: systemClock, log: new RecordingLog(), clusterKey: undefined };
  const options: HostSensorsOptions = { root: tree.root, readFacts: async () => FACTS };
  const sensors = new HostSensors({ ...context, peer }, options);
  await until('the first status', WAIT_MS, () => peer.word !== null);
  await sensors.start();
  try {
    await happens();
  } finally {
    await sensors.stop();
    peer.close();
  }
}

test('a leader with a sagging power supply transfers leadership', { skip }, async () => {
  const weak = await awaitLeader(ensemble);
  programs.firmware({ volts: 4.58 });
  await withSensors(weak, [], async () => {
    await until('a new leader', WAIT_MS, async () => (await awaitLeader(ensemble)) !== weak);
  });
  assert.match(ensemble.log(weak, 400), /the input voltage was 4\.58 V, below its limit/);
  programs.firmware({});
});

test('a server reports the hardware of the other boards', { skip }, async () => {
  const [reporting = 0, asked = 0] = SIDS;
  await withSensors(reporting, [], async () => {
    await until('the hardware description to arrive', WAIT_MS, async () => {
      const { boards: all } = await statusJson(ensemble.server(asked).clientPort);
      return all.find(({ sid }) => sid === reporting)?.facts.model === PI5;
    });
  });
});

test('a nearly empty UPS halts the server, and the others continue', { skip }, async () => {
  const dark = await awaitLeader(ensemble);
  const service = await UpsServer.start({ 'ups.status': 'OB DISCHRG LB', 'battery.charge': '31' });
  const { name, host, port } = service.ups;
  try {
    await withSensors(dark, [`picket.ups=${name}@${host}:${port}`], async () => {
      await until('the server to halt', WAIT_MS, () => ensemble.exitCode(dark) === 26);
    });
  } finally {
    await service.stop();
  }
  await awaitLeader(ensemble, dark);
});
