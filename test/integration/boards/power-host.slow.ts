/** Power control in host agent processes that are killed or stopped. No server runs. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, it } from 'node:test';
import { runPicketPower } from '../../helpers/boards/power-boards.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import type { ServerExit } from '../../helpers/servers/server-home.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const PROGRAM = path.join(import.meta.dirname, '../../helpers/boards/power-host-program.js');
const WAIT_MS = 20_000;
const HOUR_MS = 3_600_000;

let dir = '';
let relay = '';

beforeEach(async () => {
  dir = tempDir();
  relay = path.join(dir, 'relay');
  fs.writeFileSync(relay, '');
  const [port, client] = await claimPorts(2);
  for (const sid of [1, 2]) {
    const data = path.join(dir, `data${sid}`);
    fs.mkdirSync(data);
    fs.writeFileSync(path.join(data, 'myid'), `${sid}\n`);
    const lines = [
      `dataDir=${data}`,
      `clientPort=${client}`,
      'clientPortAddress=127.0.0.1',
      'picket.trial=true',
      `picket.host.port=${port}`,
      ...[1, 2, 3].map((it) => `server.${it}=127.0.0.${it}:2888:3888`),
    ];
    fs.writeFileSync(configOf(sid), `${lines.join('\n')}\n`);
  }
});

afterEach(() => {
  killAll();
});

function configOf(sid: number): string {
  return path.join(dir, `host${sid}.cfg`);
}

/** Starts the host agent of board `sid`, with the relay of board `board`. */
async function startHost(sid: number, board: number): Promise<Program> {
  const host = new Program(process.execPath, [PROGRAM, configOf(sid), String(board), relay]);
  await host.waitFor(/the host agent is up/, WAIT_MS);
  return host;
}

function relayCommands(): string[] {
  return fs.readFileSync(relay, 'utf8').split('\n').filter(Boolean);
}

/**
 * Switches a board off with `--anyway`, because no server is running to confirm that this is safe.
 */
async function switchOff(sid: number, board: number): Promise<ServerExit> {
  const off = ['off', board, '--now', '--for', '3h'] as const;
  const refusal = await runPicketPower(configOf(sid), ...off);
  assert.equal(refusal.code, 35, refusal.output);
  const [, number = ''] = /--anyway (\d+)$/m.exec(refusal.output) ?? [];
  return await runPicketPower(configOf(sid), ...off, '--anyway', number);
}

/** Simulates `ms` passing while no host agent runs. */
function advanceTime(ms: number): void {
  const file = path.join(dir, 'data1/picket-power.json');
  const times: { sinceMs: number }[] = JSON.parse(fs.readFileSync(file, 'utf8'));
  const shifted = times.map((time) => ({ ...time, sinceMs: time.sinceMs - ms }));
  fs.writeFileSync(file, JSON.stringify(shifted));
}

it('a killed host agent restores power on restart if the off time has passed', async () => {
  const first = await startHost(1, 2);
  const { code, output } = await switchOff(1, 2);
  assert.equal(code, 0, output);
  await first.stop('SIGKILL');
  advanceTime(2 * HOUR_MS);

  const second = await startHost(1, 2);
  assert.match(
    (await runPicketPower(configOf(1), 'status')).output,
    /^2 +\S+ +off +2 h.* +60 min /m,
  );
  await second.stop('SIGKILL');
  assert.deepEqual(relayCommands(), ['off']);
  advanceTime(HOUR_MS);

  const third = await startHost(1, 2);
  await third.waitFor(/restored power to board 2/, WAIT_MS);
  await third.stop('SIGKILL');
  assert.deepEqual(relayCommands(), ['off', 'on']);
  await startHost(1, 2).then((fourth) => fourth.stop('SIGKILL'));
  assert.deepEqual(relayCommands(), ['off', 'on']);
});

it('a hung host agent does not block commands', { timeout: 45_000 }, async () => {
  const healthyHost = await startHost(1, 2);
  const hungHost = await startHost(2, 3);
  process.kill(hungHost.pid, 'SIGSTOP');
  const remoteResult = await runPicketPower(configOf(1), 'on', 3);
  assert.equal(remoteResult.code, 36);
  assert.match(
    remoteResult.output,
    /no relay is configured for board 3: .* board 2 does not respond\./,
  );
  const localResult = await runPicketPower(configOf(2), 'status');
  assert.equal(localResult.code, 36);
  assert.match(localResult.output, /the local host agent has stopped responding/);
  await hungHost.stop('SIGKILL');
  await healthyHost.stop('SIGKILL');
});
