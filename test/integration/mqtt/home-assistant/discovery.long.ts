/**
 * Real servers on fake boards, Mosquitto, and Home Assistant's own MQTT integration. The settings,
 * the broker ACL and the recipes come from docs/use/home-assistant.md. Each step starts where the
 * previous one ended.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { MixedEnsemble, type MixedPlan } from '../../../helpers/apache/mixed.ts';
import {
  FAKE_SIGNALS_ONLY,
  MountedBoard,
  mountedBoardsSkipReason,
} from '../../../helpers/boards/mounted-board.ts';
import { softwareMissing } from '../../../helpers/interop/software.ts';
import { MOSQUITTO_PROGRAM, readRetained, retain } from '../../../helpers/mqtt/mqtt.ts';
import {
  awaitRetained,
  BridgedServer,
  cleanUp,
  cleanups,
  connect,
} from '../../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { settingsOf } from '../../../helpers/repository/page-settings.ts';
import { blocksOf } from '../../../helpers/repository/pages.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { awaitLeader } from '../../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../../helpers/servers/picket.ts';
import { Program, until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { HomeAssistant, WAIT_MS } from './home-assistant.ts';

const SIDS = [1, 2, 3];
const QUICK_BOARD = path.resolve(import.meta.dirname, '../../../helpers/boards/quick-board.js');
const LEADER = 'sensor.picket_ensemble_leader';
const TOLERATED = 'sensor.picket_ensemble_tolerated_failures';
const NO_QUORUM = { [LEADER]: 'unavailable', [TOLERATED]: 'unavailable' };
/** What Home Assistant logs while the test has stopped the broker. */
const BROKER_DOWN = [
  /mqtt\.client: (Error re-connecting|Disconnected from|Error returned from) MQTT/,
  /paho\.mqtt\.client: failed to receive on socket/,
  /name='mqtt re-subscribe and birth'.*mqtt_broker_error/,
];

const missing =
  mountedBoardsSkipReason() ?? softwareMissing(['homeAssistant', 'mosquitto', 'zookeeper']);
if (missing !== undefined) throw new Error(missing);

const dir = tempDir();
const runDir = tempDir();
const aclFile = path.join(dir, 'acl');
/** Only the servers' port has an ACL. */
const [serverPort = 0, openPort = 0] = await claimPorts(2);
const url = `mqtt://127.0.0.1:${openPort}`;
/** An eMMC, an SD card, and a board without sensors. */
const boards = [new MountedBoard('cm4'), new MountedBoard('pi4'), new MountedBoard('container')];
let broker: Program;
let ensemble: PicketEnsemble;
let home: HomeAssistant;

const entity = (sid: number, field: string, base = 'picket') =>
  `sensor.${base}_server_${sid}_${field}`;
const device = (sid: number, title = 'Picket') => `${title} server ${sid} (127.0.0.1)`;
const devicesOf = (sids: number[], title = 'Picket') => [
  ...sids.map((sid) => device(sid, title)),
  `${title} ensemble`,
];
const each = (sids: number[], field: string, state: string | RegExp) =>
  Object.fromEntries(sids.map((sid) => [entity(sid, field), state]));

const BLOCKS = blocksOf(readFile('docs/use/home-assistant.md'));

function fromPage(language: string): string {
  return BLOCKS.flatMap((it) => (it.language === language ? it.text : [])).join('');
}

async function startBroker(): Promise<void> {
  const file = path.join(dir, 'mosquitto.conf');
  const lines = [
    ...['per_listener_settings true', 'user root', 'persistence true'],
    ...[`persistence_location ${dir}/`, 'autosave_interval 1', 'autosave_on_changes true'],
    ...[`listener ${serverPort} 127.0.0.1`, 'allow_anonymous true', `acl_file ${aclFile}`],
    ...[`listener ${openPort} 127.0.0.1`, 'allow_anonymous true'],
  ];
  fs.writeFileSync(file, `${lines.join('\n')}\n`);
  broker = new Program(MOSQUITTO_PROGRAM ?? '', ['-c', file]);
  await broker.waitFor(/running/);
}

/** Kills the broker without wills, once it has saved everything so far. */
async function crashBroker(): Promise<void> {
  const marker = `saved-${performance.now()}`;
  await retain(url, 'marker', marker);
  const database = path.join(dir, 'mosquitto.db');
  await until('the broker to save', WAIT_MS, () => fs.readFileSync(database).includes(marker));
  await broker.stop('SIGKILL');
  await home.awaitStates(each(SIDS, 'role', 'unavailable'));
}

/** Waits until Home Assistant shows three healthy servers. Resolves to them, the leader first. */
async function awaitHealthy(): Promise<[number, number, number]> {
  await home.awaitStates({
    ...each(SIDS, 'health', 'healthy'),
    ...each(SIDS, 'role', /^(leading|following)$/),
    [TOLERATED]: '1',
  });
  const leader = await awaitLeader(ensemble);
  const [one = 0, other = 0] = SIDS.filter((sid) => sid !== leader);
  await home.awaitStates({
    ...each([leader], 'role', 'leading'),
    ...each([one, other], 'role', 'following'),
    [LEADER]: String(leader),
  });
  return [leader, one, other];
}

/** Restarts them as after a reboot, which forgets their faults. */
async function restartStopped(): Promise<void> {
  for (const name of fs.readdirSync(runDir))
    fs.rmSync(path.join(runDir, name), { recursive: true });
  for (const sid of SIDS) if (ensemble.pid(sid) === undefined) await ensemble.restart(sid, false);
  await awaitHealthy();
}

/** Restarts a server without the matching lines of its zoo.cfg. */
async function restartWithout(sid: number, pattern: RegExp): Promise<void> {
  await ensemble.kill(sid, 'SIGTERM');
  const file = path.join(ensemble.server(sid).dir, 'zoo.cfg');
  const lines = fs.readFileSync(file, 'utf8').split('\n');
  fs.writeFileSync(file, lines.filter((line) => !pattern.test(line)).join('\n'));
  await ensemble.restart(sid, false);
}

async function startMixed(topic: string, plan: MixedPlan): Promise<MixedEnsemble> {
  const keys = [`url=${url}`, `topic=${topic}`, 'homeAssistant=true'];
  const picketConfig = keys.map((it) => `picket.mqtt.${it}`);
  const mixed = await MixedEnsemble.start({ ...plan, picketConfig });
  cleanups.push(() => mixed.stop());
  return mixed;
}

async function awaitNoTopics(filter: string, pattern = /./): Promise<void> {
  await until(`no ${pattern} under ${filter}`, WAIT_MS, async () =>
    [...(await readRetained(url, filter)).keys()].every((topic) => !pattern.test(topic)),
  );
}

function assertNoWarnings(): void {
  assert.deepEqual(
    home.warnings.filter((it) => !BROKER_DOWN.some((pattern) => pattern.test(it))),
    [],
  );
}

let hasFailed = false;

/** After a failure, the remaining steps would only time out. */
function step(title: string, run: () => Promise<void>): void {
  it(title, async (context) => {
    if (hasFailed) return context.skip('an earlier step failed');
    hasFailed = true;
    await run().finally(cleanUp);
    hasFailed = false;
    assertNoWarnings();
  });
}

describe('Home Assistant', () => {
  before(async () => {
    fs.writeFileSync(aclFile, 'topic readwrite picket/#\n');
    await startBroker();
    const sensor = blocksOf(readFile('docs/use/mqtt.md')).find((it) => it.language === 'yaml');
    const yaml = fromPage('yaml') + sensor?.text.replace('mqtt:\n', '');
    fs.writeFileSync(path.join(dir, 'configuration.yaml'), yaml);
    home = new HomeAssistant(dir, openPort);
    for (const { tree } of boards.slice(0, 2)) tree.mapJournalDisk(dir);
    boards[2]?.tree.removeFile('sys/class/thermal/thermal_zone0/temp');
    const settings = `picket.mqtt.url=mqtt://127.0.0.1:${serverPort}\n${settingsOf(BLOCKS)}`;
    ensemble = await PicketEnsemble.start(3, {
      main: QUICK_BOARD,
      commandPrefix: (sid) => boards[sid - 1]?.commandPrefix ?? [],
      env: { RUNTIME_DIRECTORY: runDir },
      config: [settings, 'picket.mqtt.locks=true', ...FAKE_SIGNALS_ONLY],
    });
  });

  after(async () => {
    await Promise.allSettled([home?.stop(), ensemble?.stop()]);
    await broker?.stop();
    for (const board of boards) board.remove();
  });

  step('gets the devices once the ACL allows them, and the bridge works meanwhile', async () => {
    const warning = /Not authorized.*cannot publish the Home Assistant devices/;
    await until('the warning', WAIT_MS, () => SIDS.some((sid) => warning.test(ensemble.log(sid))));
    await (await connect(ensemble.server(1).clientPort)).create('/meanwhile', 'x');
    await awaitRetained(url, 'picket/state/meanwhile', /"data":"x"/);
    for (const sid of SIDS) assert.doesNotMatch(ensemble.log(sid, 1000), /broker not reachable/);
    assert.deepEqual(home.current.devices, {});
    fs.writeFileSync(aclFile, fromPage('ini'));
    process.kill(broker.pid, 'SIGHUP');
    await home.awaitDevices(devicesOf(SIDS));
    await awaitHealthy();
    const documented = readFile('docs/use/home-assistant.md').text.match(/(?<=^\| `)sensor\.\w+/gm);
    const { devices } = home.current;
    const entities = [devices[device(1)], devices['Picket ensemble']].flat();
    assert.deepEqual(entities.sort(), documented?.sort());
  });

  step('shows the readings, keeps them current, and shows which board is too hot', async () => {
    await home.awaitStates({
      [entity(1, 'temperature')]: '50',
      [entity(1, 'card_wear')]: '30',
      [entity(2, 'card_wear')]: '0',
      [entity(3, 'temperature')]: 'unknown',
      [entity(3, 'card_wear')]: 'unknown',
      ...each(SIDS, 'reason', ''),
    });
    boards[0]?.setTemperature(51);
    await home.awaitStates({ [entity(1, 'temperature')]: '51' });
    boards[0]?.setTemperature(82);
    await home.awaitStates({
      [entity(1, 'temperature')]: '82',
      [entity(1, 'health')]: 'degraded',
      [entity(1, 'reason')]: /82/,
    });
    await home.awaitStates({ [entity(1, 'findings')]: 'error', [entity(2, 'findings')]: 'ok' });
    await home.until('the alert', ({ notifications }) =>
      notifications.some((it) => /server 1 .* Findings: peer-board/.test(it)),
    );
    boards[0]?.setTemperature(50);
    await awaitHealthy();
    // The third board has lost its sensor.
    await home.awaitStates({ [entity(1, 'findings')]: 'ok', [entity(3, 'findings')]: 'warning' });
  });

  step("runs the manual's switch", async () => {
    const client = await connect(ensemble.server(1).clientPort);
    home.callService('switch', 'turn_on', { entity_id: 'switch.porch_light' });
    await home.awaitStates({ 'switch.porch_light': 'on' });
    await client.sync('/home/porch');
    assert.equal(Buffer.from((await client.getData('/home/porch')).data ?? []).toString(), 'on');
    await client.setData('/home/porch', 'off');
    await home.awaitStates({ 'switch.porch_light': 'off' });
  });

  step("shows the pump's board", async () => {
    const client = await connect(ensemble.server(1).clientPort);
    const contender = '/locks/pump/lock-0000000001';
    for (const path of ['/locks', '/locks/pump']) await client.create(path, '');
    await client.create(contender, 'board2', { flags: CreateMode.ephemeral });
    await home.awaitStates({ 'sensor.pump_board': 'board2' });
    await client.setData(contender, '10.0.0.2');
    await home.awaitStates({ 'sensor.pump_board': 'unnamed' });
    await client.delete(contender);
    await home.awaitStates({ 'sensor.pump_board': 'nobody' });
  });

  step('has the same entities and states after its restart', async () => {
    const { devices } = home.current;
    await home.stop();
    assertNoWarnings();
    home = new HomeAssistant(dir, openPort);
    await awaitHealthy();
    await home.awaitStates({ [entity(1, 'temperature')]: '50' });
    assert.deepEqual(home.current.devices, devices);
  });

  step("follows one, two and all failed boards, and raises the manual's alert", async () => {
    const [leader, second, last] = await awaitHealthy();
    await ensemble.kill(leader, 'SIGPWR');
    await home.awaitStates({
      [entity(leader, 'health')]: 'failed',
      [entity(leader, 'reason')]: /power is failing/,
      [entity(leader, 'temperature')]: 'unavailable',
      [LEADER]: new RegExp(`^[${second}${last}]$`),
      [TOLERATED]: '0',
    });
    await ensemble.kill(second);
    await home.awaitStates({
      [entity(second, 'health')]: 'offline',
      [entity(last, 'health')]: 'healthy',
      [entity(last, 'role')]: 'looking',
      ...NO_QUORUM,
    });
    await awaitRetained(url, `picket/peer/${second}/board`, /"state":"offline"/);
    await awaitRetained(url, 'picket/ensemble', /"leader":null,"toleratedFailures":null/);
    await ensemble.kill(last);
    await home.awaitStates({
      ...each(SIDS, 'role', 'offline'),
      ...each([second, last], 'health', 'offline'),
      ...NO_QUORUM,
    });
    const alerts = [
      `server ${leader} .* is failed. .*power is failing`,
      ...[second, last].map((sid) => `server ${sid} .* is offline`),
      'ensemble Leader is unavailable',
    ];
    await home.until(`the alerts ${alerts}`, ({ notifications }) =>
      alerts.every((alert) => notifications.some((it) => new RegExp(alert, 's').test(it))),
    );
    const failures = home.current.notifications.filter((it) => !it.includes('Findings'));
    assert.equal(failures.length, alerts.length);
  });

  step('cuts a long reason, and accepts cleared topics and unknown values', async () => {
    const reason = `{{ "ü" }} ${'é'.repeat(300)}`;
    await retain(url, 'picket/peer/1/board', JSON.stringify({ state: 'failed', sid: 1, reason }));
    await retain(url, 'picket/peer/2/state', '{"state":"new","sid":2,"health":"new"}');
    for (const topic of ['ensemble', 'peer/3/board', 'peer/3/state'])
      await retain(url, `picket/${topic}`, '');
    await home.awaitStates({
      [entity(1, 'reason')]: reason.slice(0, 255),
      ...each([2, 3], 'role', 'unknown'),
      ...each([2, 3], 'health', 'unknown'),
    });
    await restartStopped();
  });

  step('tells a clean stop from a failure', async () => {
    const [leader] = await awaitHealthy();
    await ensemble.kill(leader, 'SIGTERM');
    await home.awaitStates({ [entity(leader, 'health')]: 'stopped', [TOLERATED]: '0' });
    await restartStopped();
  });

  step('recovers from the wills that a stopping broker publishes for running servers', async () => {
    await broker.stop('SIGTERM');
    await home.awaitStates(each(SIDS, 'role', 'unavailable'));
    await startBroker();
    await awaitHealthy();
  });

  step('notices servers that died while the broker was down', async () => {
    const [leader, second, last] = await awaitHealthy();
    await crashBroker();
    await Promise.all([ensemble.kill(leader), ensemble.kill(second)]);
    await startBroker();
    await home.awaitStates({
      ...each([leader, second], 'health', 'offline'),
      [entity(last, 'role')]: 'looking',
      ...NO_QUORUM,
    });
    await restartStopped();
  });

  step('expires the ensemble if all servers died while the broker was down', async () => {
    await crashBroker();
    await Promise.all(SIDS.map((sid) => ensemble.kill(sid)));
    await startBroker();
    await home.awaitStates({ ...each(SIDS, 'health', 'healthy'), ...NO_QUORUM });
    await restartStopped();
  });

  step('shows a second ensemble under a ZooKeeper leader', async () => {
    const plan = { apache: 2, picket: 2, picketObservers: 1, first: 'apache' } as const;
    const mixed = await startMixed('attic', plan);
    const leader = await awaitLeader(mixed);
    const states = {
      'sensor.picket_attic_ensemble_leader': String(leader),
      'sensor.picket_attic_ensemble_tolerated_failures': 'unknown',
      [entity(leader, 'role', 'picket_attic')]: 'leading',
      [entity(3 - leader, 'role', 'picket_attic')]: 'unknown',
      [entity(4, 'role', 'picket_attic')]: 'observing',
    };
    await home.awaitStates({ ...states, [entity(3, 'role', 'picket_attic')]: 'following' });
    await mixed.kill(3);
    await awaitRetained(url, 'attic/peer/3/board', /"state":"offline"/);
    await home.awaitStates({ ...states, [entity(3, 'health', 'picket_attic')]: 'offline' });
    await awaitHealthy();
  });

  step('shows a ZooKeeper follower through its leader', async () => {
    const mixed = await startMixed('lab/zk', { apache: 1, picket: 2, first: 'picket' });
    const [role, health] = ['role', 'health'].map((it) => entity(1, it, 'picket_lab_zk'));
    const tolerated = 'sensor.picket_lab_zk_ensemble_tolerated_failures';
    await home.awaitStates({
      [`${role}`]: 'following',
      [`${health}`]: 'unknown',
      [tolerated]: '1',
    });
    await mixed.kill(1);
    await home.awaitStates({ [`${role}`]: 'offline', [`${health}`]: 'offline', [tolerated]: '0' });
  });

  step('shows a standalone server', async () => {
    const keys = ['topic=solo', 'homeAssistant=true'].map((it) => `picket.mqtt.${it}`);
    await new BridgedServer().start(url, ...keys);
    await home.awaitStates({
      'sensor.picket_solo_ensemble_leader': '1',
      'sensor.picket_solo_ensemble_tolerated_failures': '0',
      [entity(1, 'role', 'picket_solo')]: 'leading',
    });
  });

  step('knows every key of the entities', async () => {
    const payloads = [...(await readRetained(url, 'homeassistant/#')).values()];
    const components = payloads.flatMap((it) => Object.values(JSON.parse(it).components));
    home.callService('trial', 'check_keys', { components });
    // The three ZooKeeper servers have no findings.
    await home.awaitStates({ 'trial.checked': String(8 * 6 + 3 * 5 + 4 * 2) });
  });

  const others = [
    ...['Picket solo server 1 (localhost)', 'Picket solo ensemble'],
    ...devicesOf([1, 2, 3, 4], 'Picket attic'),
    ...devicesOf(SIDS, 'Picket lab/zk'),
  ];

  step('loses the device of a removed server', async () => {
    await Promise.all(SIDS.map((sid) => ensemble.kill(sid, 'SIGTERM')));
    for (const sid of [1, 2]) await restartWithout(sid, /^server\.3=/);
    await home.awaitDevices([...devicesOf([1, 2]), ...others]);
    await home.awaitStates({ [LEADER]: /^[12]$/, [TOLERATED]: '0' });
    await awaitNoTopics('picket/peer/3/#');
  });

  step('loses all devices of an ensemble that switches discovery off', async () => {
    for (const sid of [1, 2]) await restartWithout(sid, /homeAssistant/);
    await home.awaitDevices(others);
    await home.until('the entities to go', ({ states }) =>
      Object.keys(states).every((id) => !/^sensor\.picket_(server|ensemble)_/.test(id)),
    );
    await awaitNoTopics('homeassistant/#', /picket_picket_/);
    await awaitNoTopics('picket/#', /^picket\/(ensemble|discovery)$/);
  });
});
