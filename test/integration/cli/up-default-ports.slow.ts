/** `picket up` when the default ports are in use. Runs in a private network namespace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { MOSQUITTO_PROGRAM, mosquittoSkipReason } from '../../helpers/mqtt/mqtt.ts';
import { awaitExit } from '../../helpers/servers/server-home.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const hasNamespaces = spawnSync('unshare', ['-n', 'ip', 'link']).status === 0;
const skip = mosquittoSkipReason() || (!hasNamespaces && 'needs root and iproute2');

test('starts although a mosquitto and another ensemble are running', { skip }, async (context) => {
  const root = tempDir();
  const broker = new Program('unshare', [
    '-n',
    'sh',
    '-c',
    `ip link set lo up; ${MOSQUITTO_PROGRAM}; true`,
  ]);
  const programs = [broker];
  context.after(async () => {
    for (const program of programs.reverse()) await program.stop('SIGTERM');
  });
  await broker.waitFor(/running/);
  const start = (dir: string, ...options: string[]): Program => {
    const args = [MAIN, 'up', '--peers', '1', '--dir', path.join(root, dir), ...options];
    const program = new Program('nsenter', [
      '-n',
      '-t',
      `${broker.pid}`,
      process.execPath,
      ...args,
    ]);
    programs.push(program);
    return program;
  };
  const up = async (dir: string, ...options: string[]): Promise<Program> => {
    const program = start(dir, ...options);
    await program.waitFor(/Ctrl-C/);
    return program;
  };

  const first = await up('a');
  assert.match(first.output, /port 1883 is in use, so the MQTT broker is on 1893\.\n.*--mqtt /);
  assert.match(first.output, /connect to {2}127\.0\.0\.1:2181\n.*:8080\/.*:2058\/ISoS.* -p 1893 /s);
  const second = await up('b');
  assert.match(second.output, /client port of server 1 is on 2191\.\n.*another Picket server/);
  assert.match(second.output, /127\.0\.0\.1:8090\/.* -p 1903 /s);
  assert.match(first.output, /ws:\/\/127\.0\.0\.1:9001\n/);
  assert.match(second.output, /ws:\/\/127\.0\.0\.1:9011\n/);
  await second.stop('SIGTERM');
  const explicitPort = await awaitExit(start('b', '--base-port', '2181'));
  assert.equal(explicitPort.code, 2);
  assert.match(explicitPort.output, /port 2181 \(client port of server 1\) is in use/);
  await first.stop('SIGTERM');
  assert.doesNotMatch(broker.output, /New connection/, 'no connection without --mqtt');

  const restarted = await up('b', '--mqtt', 'mqtt://127.0.0.1', '--mqtt-topic', 'trial');
  assert.match(restarted.output, /is on 2191, as last time\.\n.*find nothing there/);
  assert.match(restarted.output, /-p 1883 -t 'trial\/#'/);
  assert.doesNotMatch(restarted.output, /ws:|WebSocket/);
  await broker.waitFor(/ as trial-1 /);
  const login = /password \w+/;
  assert.equal(login.exec(restarted.output)?.[0], login.exec(second.output)?.[0]);
  assert.notEqual(login.exec(restarted.output)?.[0], login.exec(first.output)?.[0]);
});

test('starts without WebSockets if no port is left for them', { skip }, async (context) => {
  const dir = tempDir();
  // As 0.4.0 saved it: without a WebSocket port.
  fs.writeFileSync(path.join(dir, 'ports.json'), '{"mqtt":1893,"client.1":2191}');
  const occupy = `for (let port = 9001; port <= 11001; port += 10) net.createServer().listen(port);
    console.log('listening');`;
  const script = 'ip link set lo up; exec "$0" -e "$1"';
  const other = new Program('unshare', ['-n', 'sh', '-c', script, process.execPath, occupy]);
  context.after(() => other.stop());
  await other.waitFor(/listening/);
  const args = [process.execPath, MAIN, 'up', '--peers', '1', '--dir', dir];
  const up = new Program('nsenter', ['-n', '-t', `${other.pid}`, ...args]);
  context.after(() => up.stop('SIGTERM'));
  await up.waitFor(/Ctrl-C/);
  assert.match(up.output, /WebSockets is off, .*:9001\n.*127\.0\.0\.1:2191\n.* -p 1893 /s);
  assert.doesNotMatch(up.output, /ws:/);
});
