/**
 * What follows the member list in force while servers 1 to 3 give way to 4 to 6. Server 9 is an
 * observer that never runs. Cases build on each other.
 */
import assert from 'node:assert/strict';
import dgram from 'node:dgram';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { after, before, describe, it } from 'node:test';
import type { Client, Lock, Reconfiguration } from '../../../node/client/library/index.ts';
import { connect, isError } from '../../../node/client/library/index.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { type PowerCliAction, runPower } from '../../../node/tools/cli/power/power-command.ts';
import {
  awaitAdminPort,
  httpRequest,
  openRequest,
  withLogin,
} from '../../helpers/admin/admin-port.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { readRetained, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { Tasmota } from '../../helpers/relays/network-devices.ts';
import { type EnsembleServer, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  linesOf,
  RECONFIG_LINES,
  SUPER_LOGIN,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 60_000;
const login = { scheme: 'digest', credentials: SUPER_LOGIN };
const directory = tempDir();
const ensembles = new Map<number, PicketEnsemble>();
const cleanups: (() => unknown)[] = [];
let broker: TestBroker;
let admin: Client;
let absentPorts = '';

const ensembleOf = (sid: number): PicketEnsemble => ensembles.get(sid) ?? assert.fail();
const serverOf = (sid: number): EnsembleServer => ensembleOf(sid).server(sid);
const fileOf = (sid: number): string => path.join(serverOf(sid).dir, 'zoo.cfg');

function editFile(sid: number, edit: (text: string) => string): void {
  fs.writeFileSync(fileOf(sid), edit(fs.readFileSync(fileOf(sid), 'utf8')));
}

function startProgram(...args: string[]): Program {
  const program = startPicket(args);
  cleanups.push(() => program.stop());
  return program;
}

/** Repeats the change while a newcomer does not count yet, or leadership is moving. */
async function reconfig(change: Reconfiguration): Promise<void> {
  await until('the change to be accepted', WAIT_MS, () =>
    admin.reconfig(change).catch((error) => {
      if (isError(error, 'NewConfigNoQuorum', 'ReconfigInProgress', 'ConnectionLoss')) return false;
      throw error;
    }),
  );
  await admin.sync();
}

function moveAbsentTo(host: string): Promise<void> {
  return reconfig({ add: [`server.9=${host}:${absentPorts};1`] });
}

async function power(action: PowerCliAction, board?: string) {
  let output = '';
  const print = (text: string): void => {
    output += text;
  };
  const options = { config: fileOf(1), now: action === 'off', json: false };
  const code = await runPower(action, board, options, { print, printError: print });
  return { code, output };
}

async function awaitPower(row: RegExp): Promise<void> {
  await until(String(row), WAIT_MS, async () => row.test((await power('status')).output));
}

async function get(sid: number, target: string, host = 'localhost') {
  const port = await awaitAdminPort(ensembleOf(sid), sid);
  return await httpRequest(port, target, { headers: { host, 'user-agent': 'Mozilla/5.0' } });
}

/** Waits until exactly these servers have a state, a board and a Home Assistant device. */
async function awaitTopics(sids: readonly number[]): Promise<void> {
  const patterns = [/peer\/(\d)\/state$/, /peer\/(\d)\/board$/, /picket_picket_(\d)\/config$/];
  let topics: string[] = [];
  await until(`the topics of servers ${sids}`, WAIT_MS, async () => {
    const filters = ['picket/peer/#', 'homeassistant/#'];
    topics = [];
    for (const filter of filters) topics.push(...(await readRetained(broker.url, filter)).keys());
    return patterns.every(
      (it) => `${topics.flatMap((topic) => it.exec(topic)?.[1] ?? []).sort()}` === `${sids}`,
    );
  }).catch((error) => assert.fail(`${error}: ${topics}`));
}

describe('after a reconfiguration', { timeout: 300_000 }, () => {
  let agent: Program;
  let holder: Client;
  let lock: Lock;
  let pinned: Client;
  let script: Program;

  before(async () => {
    broker = await TestBroker.start();
    const [agentPort, quorumPort, electionPort] = await claimPorts(3);
    absentPorts = `${quorumPort}:${electionPort}:observer`;
    const keyFile = path.join(directory, 'key');
    fs.writeFileSync(keyFile, 'a key that only these boards have\n', { mode: 0o600 });
    const config = [
      ...RECONFIG_LINES,
      ...STABLE_LEADER,
      'maxSessionTimeout=60000',
      'picket.trial=true',
      `picket.cluster.keyFile=${keyFile}`,
      `picket.host.port=${agentPort}`,
      `picket.mqtt.url=${broker.url}`,
      'picket.mqtt.homeAssistant=true',
      'admin.enableServer=true',
      'admin.serverAddress=127.0.0.1',
      'admin.serverPort=0',
    ];
    const first = await PicketEnsemble.start(3, { config, clientAddresses: true });
    for (const { sid } of first.servers) ensembles.set(sid, first);
    agent = startProgram('host', fileOf(1), '--watch');
    await Promise.all(
      [4, 5, 6].map(async (sid) =>
        ensembles.set(sid, await startNewcomer(sid, first.servers, { config })),
      ),
    );
    admin = await connect(hostPort(serverOf(1)), {
      login,
      timeoutMs: WAIT_MS,
      learnServers: false,
    });
    await agent.waitFor(/the host agent is up/);
  });
  after(async () => {
    await Promise.all([admin, holder, pinned].map((client) => client?.close()));
    for (const cleanup of cleanups) await cleanup();
    for (const ensemble of new Set(ensembles.values())) await ensemble.stop();
    await broker.stop();
  });

  it("the HTTP ports accept a new member's host name", async () => {
    assert.equal((await get(1, '/commands/ruok', 'board9.test')).status, 421);
    await reconfig({ add: [`server.9=127.0.0.9:${absentPorts};board9.test:1`] });
    assert.equal((await get(1, '/commands/ruok', 'board9.test')).status, 200);
    await reconfig({ remove: [9] });
    assert.equal((await get(1, '/commands/ruok', 'board9.test')).status, 421);
  });

  it('the host agent switches by the latest zoo.cfg, but not for an id that has moved', async () => {
    const [oldPlug, newPlug] = [new Tasmota(), new Tasmota()];
    for (const plug of [oldPlug, newPlug]) {
      await plug.reconnect();
      cleanups.push(() => plug.stop());
    }
    editFile(1, (text) => `${text}picket.power.9=tasmota,url=${oldPlug.url}\n`);
    await awaitPower(/^9 +not a member +on /m);
    await moveAbsentTo('127.0.0.9');
    await awaitPower(/^9 +127\.0\.0\.9 +on /m);
    await moveAbsentTo('127.0.0.10');
    await awaitPower(/server 9 is on 127\.0\.0\.10, but its relay is configured for 127\.0\.0\.9/);
    assert.equal((await power('off', '9')).code, ExitCode.notSwitched);
    editFile(1, (text) => `${text}server.9=127.0.0.9:${absentPorts};1\n`);
    const { output } = await runPicket(['check', fileOf(1)]);
    assert.match(output, /picket\.power\.9.*is not used while server 9 is on 127\.0\.0\.10/);
    editFile(1, (text) => text.replace(oldPlug.url, newPlug.url).replace('.0.9:', '.0.10:'));
    await awaitPower(/^9 +127\.0\.0\.10 +on /m);
    const off = await power('off', '9');
    assert.deepEqual([off.code, newPlug.isOn], [ExitCode.ok, false], off.output);
    await reconfig({ remove: [9] });
    assert.match((await power('on', '9')).output, /Board 9 is on\. Its server is not a member/);
    assert.deepEqual([oldPlug.commands, newPlug.isOn], [[], true]);
  });

  it('MQTT, Home Assistant and the metrics have the added servers', async () => {
    await awaitTopics([1, 2, 3]);
    await until('three followers without a vote', WAIT_MS, async () => {
      const leader = await ensembleOf(1).leader();
      const text =
        leader === undefined ? '' : await fourLetter(serverOf(leader).clientPort, 'mntr');
      return parseMntr(text).get('zk_synced_non_voting_followers') === '3';
    });
    await reconfig({ add: [4, 5, 6].map((sid) => linesOf([serverOf(sid)])) });
    const mntr = parseMntr(await fourLetter(serverOf(1).clientPort, 'mntr'));
    assert.equal(mntr.get('zk_quorum_size'), '6');
    await awaitTopics([1, 2, 3, 4, 5, 6]);
  });

  it("the host agent's dying gasp reaches an added server", async () => {
    const socket = dgram.createSocket('udp4');
    cleanups.push(() => socket.close());
    await once(socket.bind(Number(absentPorts.split(':')[1]), '127.0.0.1'), 'listening');
    await moveAbsentTo('127.0.0.1');
    await awaitPower(/server 9 is on 127\.0\.0\.1, but/);
    await admin.close();
    admin = await connect(hostPort(serverOf(4)), { login, timeoutMs: WAIT_MS });
    const received = once(socket, 'message', { signal: AbortSignal.timeout(WAIT_MS) });
    await ensembleOf(1).kill(1, 'SIGSTOP');
    await received.catch(() => assert.fail(agent.output));
    await agent.waitFor(/sent a dying gasp for server 1/);
  });

  it('MQTT and Home Assistant lose the removed servers, running or not', async () => {
    const options = { sessionTimeoutMs: 60_000, timeoutMs: WAIT_MS };
    const server = hostPort(serverOf(2));
    await admin.create('/app');
    holder = await connect(`${server}/app`, options);
    lock = await holder.lock('/lock');
    pinned = await connect(server, { ...options, learnServers: false });
    const echo = [process.execPath, '-e', 'console.log("held"); process.stdin.resume()'];
    script = startProgram(
      'lock',
      '/job',
      '--server',
      server,
      '--session-timeout',
      '60',
      '--',
      ...echo,
    );
    await script.waitFor(/held/);
    await reconfig({ remove: [1, 3, 9] });
    await awaitTopics([2, 4, 5, 6]);
    await reconfig({ add: [linesOf([serverOf(3)])], remove: [2] });
    await awaitTopics([3, 4, 5, 6]);
    await reconfig({ remove: [3] });
    await awaitTopics([4, 5, 6]);
  });

  it('the library and `picket lock` keep their locks without any original server', async () => {
    const { sessionId } = holder;
    const [contender] = await admin.contenders('/job');
    await holder.sync();
    await until('both clients to read the list again', WAIT_MS, async () =>
      /config\n(\t0x\w+\n){2}/.test(await fourLetter(serverOf(2).clientPort, 'wchp')),
    );
    for (const sid of [2, 3]) await ensembleOf(sid).kill(sid);
    await holder.sync();
    await holder.transaction().guard(lock).create('/done').commit();
    assert.deepEqual([holder.sessionId, lock.isHeld], [sessionId, true]);
    await assert.rejects(pinned.sync({ timeoutMs: 500 }), { code: 'Timeout' });
    assert.deepEqual(await admin.contenders('/job'), [contender]);
    script.closeInput();
    await script.awaitSuccess();
    assert.deepEqual(await admin.contenders('/job', { sync: true }), []);
  });

  it('the web UI, the AdminServer and `status` show the list, and the latest domains', async () => {
    const { boards } = JSON.parse((await get(4, '/api/boards')).text);
    assert.deepEqual(
      boards.map(({ sid }: EnsembleServer) => sid),
      [4, 5, 6],
    );
    const votingView = JSON.parse((await get(4, '/commands/voting_view')).text);
    assert.deepEqual(Object.keys(votingView.current_config), ['4', '5', '6']);
    const status = async (): Promise<string> =>
      (await runPicket(['status', '--server', hostPort(serverOf(4))])).output.replace(/\s+/g, ' ');
    assert.match(await status(), /those of reconfiguration \w+, not those in/);
    const lines = [4, 5, 6].map(
      (sid) => `${linesOf([serverOf(sid)])}\npicket.domain.${sid}=power=${sid === 6 ? 'b' : 'a'}\n`,
    );
    editFile(4, (text) => text.replace(/^server\..*\n/gm, '') + lines.join(''));
    await until('the new domains', WAIT_MS, async () =>
      /if power=a fails.*servers 4 and 5/.test((await get(4, '/api/boards')).text),
    );
    assert.match(await status(), /those of reconfiguration \w+\./);
  });

  it("a backup and an export are restored with the file's list", async () => {
    const backup = path.join(directory, 'backup');
    const port = await awaitAdminPort(ensembleOf(4), 4);
    const response = await openRequest(port, '/commands/snapshot', withLogin(SUPER_LOGIN));
    await fs.promises.writeFile(backup, response);
    await ensembleOf(4).kill(4, 'SIGTERM');
    const exported = path.join(directory, 'exported');
    const { output } = await runPicket(['export', fileOf(4), '--to', exported]);
    const [, dynamicFile = ''] = /^dynamicConfigFile=(.*)$/m.exec(output) ?? [];
    assert.match(fs.readFileSync(dynamicFile, 'utf8'), /^(server\.[456]=.*\n){3}$/);
    const line = `server.1=127.0.0.1:${absentPorts.replace('observer', 'participant')}`;
    const cases = [
      [backup, [...RECONFIG_LINES, 'standaloneEnabled=false', line], `${line}\nversion=0`],
      [exported, [], ''],
    ] as const;
    for (const [source, config, members] of cases) {
      const dataDir = `${source}-data`;
      const result = await runPicket(['import', source, '--to', dataDir, '--sid', '1']);
      assert.match(result.output, /had been reconfigured.*\n(server\.[456]=.*\n){3}/);
      const restored = await PicketEnsemble.start(1, { dataDirs: [dataDir], config });
      cleanups.push(() => restored.stop());
      const client = await connect(restored.connectString, { timeoutMs: WAIT_MS });
      const state = [(await client.getConfig()).text(), await client.children('/app')];
      await client.close();
      assert.deepEqual([state[0], state[1]?.includes('done')], [members, true]);
    }
  });
});
