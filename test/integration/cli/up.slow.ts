/** `picket up` with real servers on loopback. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { describe, test } from 'node:test';
import { connectAsync } from 'mqtt';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { makePlan, type UpPlan } from '../../../node/tools/cli/up/plan.ts';
import { runUp, type UpArguments } from '../../../node/tools/cli/up/up-command.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { MAIN, picketOutput, runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { freeBasePort } from '../../helpers/commands/up.ts';
import { Mirror } from '../../helpers/mqtt/mirror.ts';
import { Listener } from '../../helpers/mqtt/mqtt.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 30_000;
const root = tempDir();
let directories = 0;

/** A plan whose ports are all currently free. */
async function freePlan(peers: number): Promise<UpPlan & { basePort: number }> {
  directories += 1;
  const dir = path.join(root, String(directories));
  const basePort = await freeBasePort(peers);
  return { ...makePlan({ peers, dir, basePort }), basePort };
}

function up(plan: UpPlan & { basePort: number }, ...options: string[]): Program {
  const { peers, dir, basePort } = plan;
  const count = ['--peers', String(peers.length)];
  const locationArgs = ['--dir', dir, '--base-port', String(basePort)];
  const args = [...count, ...locationArgs, ...options];
  return startPicket(['up', ...args]);
}

async function cli(plan: UpPlan, ...commandArgs: string[]): Promise<string> {
  return await picketOutput(['cli', '-server', plan.connectString, ...commandArgs]);
}

/** Runs `picket up` in-process, expecting it to fail. Returns its exit code and output. */
async function runExpectingFailure(
  options: UpArguments,
  command?: readonly string[],
): Promise<{ code: number; text: string }> {
  const printed: string[] = [];
  const print = (text: string) => printed.push(text);
  const code = await runUp(
    options,
    command === undefined ? { print } : { print, command: () => command },
  );
  return { code, text: printed.join('\n') };
}

describe('picket up', () => {
  test('can be closed, because its own broker serves only this machine', async (context) => {
    const plan = await freePlan(1);
    const program = up(plan);
    context.after(() => program.stop('SIGINT'));
    await program.waitFor(/Ctrl-C/, WAIT_MS);
    const close = ['access', 'close', '--yes', '--config', plan.peers[0]?.configFile ?? ''];
    assert.match(await picketOutput(close), /Closed the ensemble/);
  });

  test('three servers publish events, survive a leader kill, stop on Ctrl-C and keep their data', async (context) => {
    const plan = await freePlan(3);
    const first = up(plan);
    context.after(() => first.stop());
    const [, , pidText = ''] = await first.waitFor(/server (\d) {2}leader .* pid (\d+)/, WAIT_MS);
    await first.waitFor(/Ctrl-C/);
    assert.ok(first.output.includes(`Clients connect to  ${plan.connectString}`));
    assert.ok(first.output.includes(`mosquitto_sub -v -h 127.0.0.1 -p ${plan.mqttPort} -t '#'`));

    const subscriber = await Listener.start(plan.mqtt.url);
    context.after(() => subscriber.stop());
    await cli(plan, 'create', '/osgi', 'hello');
    await subscriber.until('the event', () => subscriber.events().some((e) => e.path === '/osgi'));
    const mirror = new Mirror(plan.mqtt.url, '/osgi');
    context.after(() => mirror.stop());
    await mirror.until('the state', () => mirror.tree.znodes.get('/osgi')?.data === 'hello');

    process.kill(Number(pidText), 'SIGKILL');
    const killMatch = await first.waitFor(
      /server (\d) \(pid (\d+)\) was killed by SIGKILL; servers (\d), (\d) keep running/,
    );
    assert.equal(killMatch[2], pidText);
    const dead = plan.peers.find(({ sid }) => String(sid) === killMatch[1]);
    assert.ok(dead !== undefined);
    await first.waitFor(/restart it in another terminal: .* server .*zoo\.cfg/);
    await first.waitFor(/server \d is now the leader/, WAIT_MS);
    await cli(plan, 'set', '/osgi', 'again');
    await subscriber.until('the event', () => subscriber.events().some((e) => e.data === 'again'));
    await mirror.until('the change', () => mirror.tree.znodes.get('/osgi')?.data === 'again');
    await mirror.stop();

    // `status` and `doctor` on a survivor both know how to start it.
    const survivor = plan.peers.find((it) => it !== dead) ?? assert.fail();
    const advice = await until('the advice', WAIT_MS, async () => {
      const { stdout } = await runPicket([
        'status',
        '--server',
        `127.0.0.1:${survivor.clientPort}`,
      ]);
      return /is offline\.\n.*start it:\n {4}picket (.*)/.exec(stdout)?.[1];
    });
    const diagnosis = await runPicket(['doctor', survivor.configFile]);
    assert.ok(diagnosis.stdout.includes(`start it: picket ${advice}`), diagnosis.stdout);
    const manual = startPicket(advice.split(' '));
    context.after(() => manual.stop());
    await first.waitFor(new RegExp(`server ${dead.sid} is back`), WAIT_MS);
    assert.deepEqual(await first.stop('SIGINT'), { code: 0, signal: null });
    assert.match(
      first.output,
      new RegExp(`server ${dead.sid} was started manually and is left running: kill ${manual.pid}`),
    );
    for (const server of plan.peers) {
      if (server !== dead) assert.equal(await serverReport(server.clientPort), undefined);
    }
    const blocked = await runExpectingFailure({ peers: 3, dir: plan.dir, basePort: plan.basePort });
    assert.equal(blocked.code, 2);
    assert.match(
      blocked.text,
      new RegExp(`server ${dead.sid} \\(pid ${manual.pid}\\) .*kill ${manual.pid}$`, 's'),
    );
    assert.deepEqual(await manual.stop('SIGTERM'), { code: 0, signal: null });

    const second = up(plan);
    context.after(() => second.stop());
    await second.waitFor(/Ctrl-C/, WAIT_MS);
    assert.match(await cli(plan, 'get', '/osgi'), /again/);
    assert.deepEqual(await second.stop('SIGTERM'), { code: 0, signal: null });
    assert.ok(!fs.existsSync(path.join(plan.dir, 'up.json')));
  });

  test('starts a standalone server with a super user login', async (context) => {
    const plan = await freePlan(1);
    const running = up(plan);
    context.after(() => running.stop());
    await running.waitFor(/server 1 {2}leader/, WAIT_MS);
    await running.waitFor(/Ctrl-C/);
    const subscriber = await Listener.start(plan.mqtt.url);
    context.after(() => subscriber.stop());
    await cli(plan, 'create', '/a', 'x');
    await subscriber.until('the event', () => subscriber.events().some((e) => e.path === '/a'));

    const [, password = ''] = /login {8}super, password (\w{20})$/m.exec(running.output) ?? [];
    const client = new ZooKeeperClient({ connectString: plan.connectString });
    context.after(() => client.close());
    await client.connect();
    await client.addAuth('digest', `super:${password}`);
    assert.ok((await client.whoAmI()).some(({ scheme }) => scheme === 'super'));
    await client.close();
    assert.equal(fs.statSync(path.join(plan.dir, 'password')).mode & 0o777, 0o600);
    for (const name of ['zoo.cfg', 'peer.log']) {
      assert.ok(!fs.readFileSync(path.join(plan.dir, '1', name), 'utf8').includes(password));
    }
    assert.deepEqual(await running.stop('SIGINT'), { code: 0, signal: null });
  });

  test('offers values, writing and Home Assistant discovery at its own broker', async (context) => {
    const plan = await freePlan(1);
    const running = up(plan, '--mqtt-values', '--mqtt-writable', '/home', '--mqtt-home-assistant');
    context.after(() => running.stop());
    const hint = /mosquitto_pub -h 127\.0\.0\.1 -p (\d+) -t (\S+) -m on$/m;
    const [, port, topic = ''] = await running.waitFor(hint, WAIT_MS);
    const client = await connectAsync(`mqtt://127.0.0.1:${port}`);
    context.after(() => client.endAsync(true));
    const received = new Map<string, string>();
    client.on('message', (name, payload) => received.set(name, payload.toString()));
    await client.subscribeAsync('#');
    // A set is lost if the bridge has not subscribed yet.
    await until('the value', WAIT_MS, async () => {
      await client.publishAsync(topic, 'on', { qos: 1 });
      return received.get('picket/value/home/lamp') === 'on';
    });
    await until('a device', WAIT_MS, () =>
      [...received.keys()].some((name) => /^homeassistant\/device\/.+\/config$/.test(name)),
    );
    assert.deepEqual(await running.stop('SIGINT'), { code: 0, signal: null });
  });

  test('finds all servers left behind by a killed `picket up`', async (context) => {
    const plan = await freePlan(3);
    const running = up(plan);
    await running.waitFor(/Ctrl-C/, WAIT_MS);
    const pids = [...running.output.matchAll(/pid (\d+)/g)].map(([, pid]) => Number(pid));
    assert.equal(pids.length, 3);
    context.after(() => {
      for (const pid of pids) process.kill(pid, 'SIGKILL');
    });
    await running.stop('SIGKILL');
    const retry = await runExpectingFailure({
      peers: 3,
      dir: plan.dir,
      basePort: (await freePlan(3)).basePort,
    });
    assert.equal(retry.code, 2);
    const serverList = pids.map((pid, i) => `server ${i + 1} \\(pid ${pid}\\)`).join(', ');
    assert.match(retry.text, new RegExp(`${serverList} .*kill ${pids.join(' ')}$`, 's'));
  });

  test('when the output is closed, up stops its servers and cli exits, both silently', async () => {
    const plan = await freePlan(3);
    const { peers, dir, basePort } = plan;
    const args = `--peers ${peers.length} --dir ${dir} --base-port ${basePort}`;
    const run = (command: string) => {
      const program = `'${process.execPath}' '${MAIN}' ${command} 2>&1`;
      // Print the exit code last, because the program may exit before head prints.
      const piped = `{ ${program}; echo $? >&3; } | head -n 1 >&4`;
      const line = `exec 4>&1; echo "end $({ ${piped}; } 3>&1)"`;
      return new Program('sh', ['-c', line]).awaitSuccess(WAIT_MS);
    };
    assert.equal(await run(`up ${args}`), 'Starting 3 servers ...\nend 0\n');
    for (const { clientPort } of peers) assert.equal(await serverReport(clientPort), undefined);
    const output = await run(`cli -server 127.0.0.1:${basePort} -timeout 1000 nosuch`);
    assert.match(output, /^Connecting to .*\nend \d+\n$/);
  });

  test('lists the ports that are in use and starts nothing', async (context) => {
    const plan = await freePlan(3);
    const server = net.createServer();
    context.after(() => server.close());
    const port = plan.peers[1]?.electionPort;
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const { code, text } = await runExpectingFailure({
      peers: 3,
      dir: plan.dir,
      basePort: plan.basePort,
    });
    assert.equal(code, 2);
    assert.match(text, new RegExp(`port ${port} \\(election port of server 2\\) is in use`));
    assert.match(text, /--base-port/);
    assert.ok(!fs.existsSync(plan.dir));
  });

  test('reports invalid broker options without printing secrets', async () => {
    const { dir, basePort, mqtt } = await freePlan(1);
    const login = { mqtt: mqtt.url, mqttUsername: 'u' };
    for (const [options, message] of [
      [{ mqtt: 'mqtt://u:sesame@127.0.0.1' }, /--mqtt must be a broker URL like/],
      [{ mqttTopic: 'a//b' }, /--mqtt-topic must be/],
      [{ mqttWritable: 'home' }, /--mqtt-writable must be znode paths .* must start with \//],
      [{ mqttWritable: '/a\ndataDir=/b' }, /--mqtt-writable must be znode paths/],
      [{ mqttWritable: '' }, /--mqtt-writable is empty/],
      [{ mqttUsername: 'u' }, /--mqtt-username requires --mqtt$/],
      [{ ...login, mqttPasswordFile: path.join(root, 'none') }, /none/],
    ] as const) {
      const { code, text } = await runExpectingFailure({ dir, basePort, ...options });
      assert.equal(code, 2);
      assert.match(text, message);
      assert.ok(!text.includes('sesame') && !fs.existsSync(dir));
    }
  });

  test('refuses to shrink an existing ensemble, and suggests alternatives', async () => {
    const plan = await freePlan(3);
    for (const { dataDir, sid } of plan.peers) {
      fs.mkdirSync(dataDir, { recursive: true });
      fs.writeFileSync(path.join(dataDir, 'myid'), String(sid));
    }
    const { code, text } = await runExpectingFailure({
      peers: 2,
      dir: plan.dir,
      basePort: plan.basePort,
    });
    assert.equal(code, 2);
    assert.match(text, /holds the data of 3 servers/);
    assert.match(text, /Continue with 3: .* up --dir \S+ --base-port \d+$/m);
    assert.match(text, /Start fresh with 2: .* up --peers 2 --dir \S+-2 --base-port \d+$/m);
  });

  test('prints the log of a server that exits immediately, and stops the others', async () => {
    const plan = await freePlan(2);
    const failing = [process.execPath, '-e', 'console.error("no such card"); process.exit(22)'];
    const { code, text } = await runExpectingFailure(
      { peers: 2, dir: plan.dir, basePort: plan.basePort },
      failing,
    );
    assert.equal(code, 1);
    assert.match(text, /2 servers tolerate no more failures than 1/);
    assert.match(text, /server \d exited with code 22 \(another process is using/);
    assert.match(text, /no such card/);
  });

  test('a second Ctrl-C kills a server that ignores the stop request during startup', async () => {
    const plan = await freePlan(1);
    const ignoreSigterm =
      'process.on("SIGTERM", () => {}); console.log("deaf"); setInterval(() => {}, 1e6)';
    const printed: string[] = [];
    const stop = new AbortController();
    const kill = new AbortController();
    const exit = runUp(
      { peers: 1, dir: plan.dir, basePort: plan.basePort },
      {
        command: () => [process.execPath, '-e', ignoreSigterm],
        print: (text) => printed.push(text),
        stop: stop.signal,
        kill: kill.signal,
      },
    );
    const [server] = plan.peers;
    assert.ok(server !== undefined);
    const isReady = () =>
      fs.existsSync(server.logFile) && fs.readFileSync(server.logFile).length > 0;
    await until('the server to ignore SIGTERM', WAIT_MS, isReady);
    stop.abort();
    await until('the first attempt', WAIT_MS, () => printed.some((line) => /Stopping/.test(line)));
    kill.abort();
    assert.equal(await exit, 0);
    assert.ok(printed.includes('server 1 did not stop: sending SIGKILL'));
  });
});
