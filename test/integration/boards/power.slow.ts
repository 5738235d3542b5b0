/**
 * `picket power` on three boards with real servers and relays that kill them: forwarding, the order
 * of the steps, refusals, and verification of the effect.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import { after, afterEach, before, describe, it } from 'node:test';
import { openRelay } from '../../../firmware-host/relays/open-relay.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import { querySpare } from '../../../node/server/ensemble/spare-answer.ts';
import { runPower } from '../../../node/tools/cli/power/power-command.ts';
import { PlugRelay, type PlugRelayOptions } from '../../helpers/boards/plug-relay.ts';
import {
  FAST_CLOCK,
  type HostOptions,
  KEY,
  PowerBoards,
} from '../../helpers/boards/power-boards.ts';
import { NO_SOCAT } from '../../helpers/boards/serial-cable.ts';
import { UsbDevice } from '../../helpers/relays/usb-devices.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const NOW = { now: true };

describe('picket power', () => {
  let boards: PowerBoards;

  before(async () => {
    boards = await PowerBoards.start();
  });

  after(() => boards.stop());

  afterEach(async () => {
    await boards.stopHosts();
    for (const sid of [1, 2, 3]) await boards.plugOf(sid).plugIn();
    await boards.ensemble.awaitServing();
    await until('all servers to be in sync', WAIT_MS, async () => {
      return (await Promise.all([1, 2, 3].map((sid) => isSpare(sid, 1, 2)))).every(Boolean);
    });
  });

  /** Whether the queried server reports `sid` as safe to take down, with enough others online. */
  async function isSpare(sid: number, entrySid: number, othersMin = 0): Promise<boolean> {
    const { clientPort: port } = boards.ensemble.server(entrySid);
    const outcome = await querySpare(String(sid), [{ host: '127.0.0.1', port }]);
    assert.equal(outcome.kind, 'answered');
    return outcome.answer.isSpare && outcome.answer.left.length >= othersMin;
  }

  /** Kills server `killedSid`, and waits until server `sid` is no longer safe to take down. */
  async function killServer(killedSid: number, sid: number, entrySid: number): Promise<void> {
    await boards.ensemble.kill(killedSid);
    await until(
      'the board to become unsafe to take down',
      WAIT_MS,
      async () => !(await isSpare(sid, entrySid)),
    );
  }

  function createRelay(sid: number, options: PlugRelayOptions = {}): PlugRelay {
    return new PlugRelay(boards.plugOf(sid), options);
  }

  /** Returns the leader, followed by the two other servers. */
  async function findRoles(): Promise<[number, number, number]> {
    const leader = await awaitLeader(boards.ensemble);
    const [first = 0, second = 0] = [1, 2, 3].filter((sid) => sid !== leader);
    return [leader, first, second];
  }

  it('shuts the leader down gracefully and cuts its power through another board', async () => {
    const [leader, entrySid, relaySid] = await findRoles();
    const relay = createRelay(leader);
    await boards.startHost(leader);
    await boards.startHost(entrySid);
    await boards.startHost(relaySid, { relays: new Map([[leader, relay]]) });
    const { code, output } = await boards.runCli(entrySid, 'off', leader, '--for', '20m');
    assert.equal(code, 0, output);
    assert.match(output, new RegExp(`^Board ${leader} is off\\. .* returns in 20 min\\.$`, 'm'));
    assert.doesNotMatch(output, /stop it first/);
    assert.deepEqual(relay.commands, ['off 1200000']);
    // A killed process would have no exit code.
    assert.equal(boards.ensemble.exitCode(leader), 0);
    assert.notEqual(await awaitLeader(boards.ensemble), leader);

    const status = await boards.power(entrySid, 'status');
    assert.match(status.output, new RegExp(`^${leader} .* off +\\d+ s +20 min +the relay of`, 'm'));
    const on = await boards.power(entrySid, 'on', leader);
    assert.equal(on.code, 0, on.output);
    assert.match(on.output, /is on, and its server is online\.$/m);
    assert.deepEqual(relay.commands, ['off 1200000', 'on']);
    assert.match(
      (await boards.power(relaySid, 'status')).output,
      new RegExp(`^${leader} .* on `, 'm'),
    );
  });

  it('forwards the command to the board with the LCUS relay', { skip: NO_SOCAT }, async (test) => {
    const [relaySid, entrySid, targetSid] = await findRoles();
    const device = await UsbDevice.start('lcus');
    test.after(() => device.stop());
    const lcusOptions = async (port: string) => {
      const line = { driver: 'lcus', port, relay: 2, contact: 'no' } as const;
      const relay = await openRelay(line, { timers: systemTimers, supervisor: null });
      return { relays: new Map([[targetSid, relay]]) };
    };
    await boards.startHost(targetSid);
    await boards.startHost(entrySid, await lcusOptions(`${device.cable.path}.absent`));
    const noRelayResult = await boards.power(entrySid, 'off', targetSid);
    assert.match(noRelayResult.output, /cannot open .*absent/);
    assert.ok(fs.existsSync(boards.kernelFileOf(targetSid)), 'the board must not be shut down');

    await boards.startHost(relaySid, await lcusOptions(device.cable.path));
    const { code, output } = await boards.power(entrySid, 'off', targetSid);
    assert.equal(code, 0, output);
    await until('the power to be cut', WAIT_MS, () => !device.isOn);
  });

  it('forwards progress, and lets a second board with relay access cancel the command', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const [thirdSid = 0] = [1, 2, 3].filter((sid) => sid !== entrySid && sid !== targetSid);
    const relay = createRelay(targetSid);
    const hostOptions: HostOptions = {
      relays: new Map([[targetSid, relay]]),
      timeouts: { pollMs: 10, shutdownMsMax: 60_000 },
    };
    await boards.startHost(targetSid, { keepsRunning: true });
    await boards.startHost(entrySid, hostOptions);
    await boards.startHost(thirdSid, hostOptions);
    let output = '';
    const print = (text: string): void => {
      output += text;
    };
    const options = { config: boards.configOf(targetSid), now: false, json: false };
    const off = runPower('off', `${targetSid}`, options, { print, printError: print });
    await until('a progress report', WAIT_MS, () =>
      /^After \d+ s: waiting .* To cancel/m.test(output),
    );
    // The target forwarded its `off` to the other board with the lower sid, so cancel through the
    // one with the higher sid.
    const on = await boards.power(Math.max(entrySid, thirdSid), 'on', targetSid);
    assert.equal(on.code, 0, on.output);
    assert.equal(await off, 36);
    assert.match(output, /^Canceled: the power was not cut/m);
    assert.deepEqual(relay.commands, []);
  });

  it('cuts the power with --now, and restores it after a cycle', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const relay = createRelay(targetSid);
    // The clock is accelerated, but the server starts in real time.
    const timeouts = { startMsMax: 600_000 };
    await boards.startHost(entrySid, {
      relays: new Map([[targetSid, relay]]),
      clock: FAST_CLOCK,
      timeouts,
    });
    const pid = boards.ensemble.pid(targetSid);
    const { code, output } = await boards.power(entrySid, 'cycle', targetSid, NOW);
    assert.equal(code, 0, output);
    assert.equal(boards.ensemble.exitCode(targetSid), null);
    assert.notEqual(boards.ensemble.pid(targetSid), pid);
    assert.equal(relay.commands.at(-1), 'on');
  });

  it('asks a mains plug on another board for a longer cycle, unless --for is given', async () => {
    const [relaySid, entrySid, targetSid] = await findRoles();
    const off = (forMs: number) => Promise.reject(new Error(`no cut for ${forMs} ms`));
    const relay = Object.assign(createRelay(targetSid), { isMains: true, off });
    await boards.startHost(relaySid, { relays: new Map([[targetSid, relay]]) });
    await boards.startHost(entrySid);
    const cycle = async (options: object) =>
      (await boards.power(entrySid, 'cycle', targetSid, { ...NOW, ...options })).output;
    // The relay's own timer is a fallback, and gets another minute.
    assert.match(await cycle({}), /no cut for 120000 ms/);
    assert.match(await cycle({ for: 5000 }), /no cut for 65000 ms/);
    assert.equal((await boards.power(entrySid, 'on', targetSid)).code, 0);
  });

  it('refuses to switch off a needed board without the confirmation number', async () => {
    const [killedSid, entrySid, targetSid] = await findRoles();
    const relay = createRelay(targetSid, { reportsState: false });
    await boards.startHost(entrySid, { relays: new Map([[targetSid, relay]]) });
    assert.equal((await boards.power(entrySid, 'off', targetSid, NOW)).code, 0);
    // The board is already off, so extending the time is harmless.
    assert.equal(
      (await boards.power(entrySid, 'off', targetSid, { now: true, for: 3_600_000 })).code,
      0,
    );
    assert.deepEqual(relay.commands, ['off 600000', 'off 3600000']);
    // Simulate a press of the relay's button. The host agent still assumes that the board is off,
    // but must repeat the safety check.
    await relay.on();
    await boards.ensemble.awaitServing([targetSid]);
    await killServer(killedSid, targetSid, entrySid);
    const numbers: string[] = [];
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const { code, output } = await boards.power(entrySid, 'off', targetSid, NOW);
      assert.equal(code, 35, output);
      assert.match(output, /^No\. /m);
      numbers.push(/--anyway (\d{4})$/m.exec(output)?.[1] ?? '');
    }
    assert.equal(relay.commands.length, 3);
    const [, last = ''] = numbers;
    const { code, output } = await boards.runCli(
      entrySid,
      'off',
      targetSid,
      '--now',
      '--anyway',
      last,
    );
    assert.equal(code, 0, output);
    assert.deepEqual(relay.commands.slice(3), ['off 600000']);
  });

  it('reports a board that keeps running after its relay was switched off', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const invertedOptions = { isInverted: true, reportsState: false };
    const relay = createRelay(targetSid, invertedOptions);
    await boards.startHost(entrySid, { relays: new Map([[targetSid, relay]]), clock: FAST_CLOCK });
    const { code, output } = await boards.power(entrySid, 'off', targetSid, {
      now: true,
      for: 5000,
    });
    assert.equal(code, 36);
    assert.match(output, /its server still responds\. The relay contact is inverted/);
    // No switch-on is scheduled: with an inverted contact, it would cut the board's power.
    assert.match((await boards.power(entrySid, 'status')).output, /unknown +– +– /);
    assert.deepEqual(relay.commands, ['off 5000']);
  });

  it('uses another board to switch off the local one', async () => {
    const [, localSid, targetSid] = await findRoles();
    const relay = createRelay(localSid);
    await boards.startHost(localSid, { relays: new Map([[localSid, relay]]) });
    const localResult = await boards.power(localSid, 'off', localSid);
    assert.equal(localResult.code, 36);
    assert.match(
      localResult.output,
      /cannot cut its own power once it is down: another board must/,
    );
    await boards.startHost(targetSid, { relays: new Map([[localSid, relay]]) });
    const { code, output } = await boards.power(localSid, 'off', localSid);
    assert.equal(code, 0, output);
    assert.equal(boards.ensemble.exitCode(localSid), 0);
  });

  it('does not switch if the relay reports off while the board runs', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const relay = createRelay(targetSid, { isInverted: true });
    await boards.startHost(entrySid, { relays: new Map([[targetSid, relay]]) });
    for (const action of ['off', 'on', 'cycle'] as const) {
      const { code, output } = await boards.power(entrySid, action, targetSid, NOW);
      assert.equal(code, 36);
      assert.match(output, /reports that it is off, but its server responds/);
    }
    assert.deepEqual(relay.commands, []);
  });

  it('restores power immediately if the relay switched the wrong board', async () => {
    const [leader, entrySid, targetSid] = await findRoles();
    const miswiredRelay = createRelay(targetSid);
    await boards.startHost(entrySid, { relays: new Map([[leader, miswiredRelay]]) });
    const { code, output } = await boards.power(entrySid, 'off', leader, NOW);
    assert.equal(code, 36);
    assert.match(
      output,
      new RegExp(`board ${targetSid} went offline instead, and its power was restored`),
    );
    assert.deepEqual(miswiredRelay.commands, ['off 600000', 'on']);
  });

  it('does not cut the power of a board that cannot shut down', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const relay = createRelay(targetSid);
    const hostOptions = { relays: new Map([[targetSid, relay]]), clock: FAST_CLOCK };
    await boards.startHost(entrySid, hostOptions);
    const noAgentResult = await boards.power(entrySid, 'off', targetSid);
    assert.equal(noAgentResult.code, 36);
    assert.match(
      noAgentResult.output,
      /The host agent of board \d does not respond\. Its power was not cut/,
    );

    // Accepts connections but never responds, like a hung host agent.
    const hungServer = net.createServer(() => undefined);
    await new Promise<void>((done) =>
      hungServer.listen(boards.hostPort, `127.0.0.${targetSid}`, done),
    );
    try {
      const hungResult = await boards.power(entrySid, 'off', targetSid);
      assert.equal(hungResult.code, 36);
      assert.match(hungResult.output, /does not respond\. Its power was not cut; --now cuts it/);
    } finally {
      hungServer.close();
    }
    assert.deepEqual(relay.commands, []);
    assert.ok(boards.ensemble.pid(targetSid) !== undefined);
  });

  it('rejects a wrong key, and does not switch other boards without a key', async () => {
    const [, entrySid, targetSid] = await findRoles();
    const [thirdSid = 0] = [1, 2, 3].filter((sid) => sid !== entrySid && sid !== targetSid);
    const [relay, remoteRelay] = [createRelay(targetSid), createRelay(thirdSid)];
    const key = { first: Buffer.from('a key that nobody else has') };
    await boards.startHost(entrySid, { relays: new Map([[targetSid, relay]]), key });
    await boards.startHost(targetSid, { relays: new Map([[thirdSid, remoteRelay]]) });
    const refusal = `host agent of board ${targetSid} rejects commands from this board: .*keyFile`;
    const forwardedResult = await boards.power(entrySid, 'off', thirdSid, NOW);
    assert.equal(forwardedResult.code, 36);
    assert.match(forwardedResult.output, new RegExp(refusal));
    const shutdownResult = await boards.power(entrySid, 'off', targetSid);
    assert.equal(shutdownResult.code, 36);
    assert.match(
      shutdownResult.output,
      new RegExp(`^The ${refusal}.* Its power was not cut\\.$`, 'm'),
    );
    assert.ok(boards.log.lines.some((line) => /not valid under the cluster key/.test(line)));
    assert.deepEqual([...relay.commands, ...remoteRelay.commands], []);

    await boards.stopHosts();
    const relays = new Map([targetSid, thirdSid].map((sid) => [sid, relay]));
    await boards.startHost(thirdSid, { relays, key: undefined });
    const localResult = await boards.power(thirdSid, 'off', targetSid, NOW);
    assert.equal(localResult.code, 36);
    assert.match(
      localResult.output,
      /Without picket\.cluster\.keyFile, .* cannot switch other boards/,
    );
    const selfResult = await boards.power(thirdSid, 'off', thirdSid);
    assert.equal(selfResult.code, 36);
    assert.match(
      selfResult.output,
      /another board must do it, which requires picket\.cluster\.keyFile/,
    );
    const isOpen = await new Promise((resolve) => {
      const socket = net.connect(boards.hostPort, `127.0.0.${thirdSid}`);
      socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    });
    assert.equal(isOpen, false);
    assert.ok(boards.ensemble.pid(targetSid) !== undefined);
    assert.deepEqual(relay.commands, ['close']);
  });

  it('never switches two boards off at the same time', async () => {
    const [leader, first, second] = await findRoles();
    const [firstRelay, secondRelay] = [createRelay(first), createRelay(second)];
    // Either board alone is safe to take down, and each one's relay is attached to the other.
    await boards.startHost(first, { relays: new Map([[second, secondRelay]]) });
    await boards.startHost(second, { relays: new Map([[first, firstRelay]]) });
    await boards.startHost(leader);
    const results = await Promise.all([
      boards.power(first, 'off', second, NOW),
      boards.power(second, 'off', first, NOW),
    ]);
    const done = results.filter(({ code }) => code === 0);
    assert.ok(done.length <= 1, results.map(({ output }) => output).join('\n'));
    assert.ok(firstRelay.commands.length + secondRelay.commands.length <= 1);
    assert.equal(await awaitLeader(boards.ensemble), leader);
  });

  it('accepts commands only from the owner of the data', async () => {
    await boards.startHost(1, { key: KEY });
    const socket = `${boards.ensemble.server(1).dir}/data/picket-power.sock`;
    assert.equal(fs.statSync(socket).mode & 0o777, 0o600);
  });
});
