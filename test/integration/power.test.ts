/**
 * `picket power` on three boards with real servers and relays that kill them: forwarding, the order
 * of the steps, refusals, and verification of the effect.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import { after, afterEach, before, describe, it } from 'node:test';
import { openRelay } from '../../firmware-host/relays/open-relay.ts';
import { runPower } from '../../node/cli/power/power-command.ts';
import { querySpare } from '../../node/cli/spare/spare-answer.ts';
import { systemTimers } from '../../node/net/system-clock.ts';
import { PlugRelay, type PlugRelayOptions } from '../helpers/boards/plug-relay.ts';
import { type HostPlan, KEY, PowerBoards, QUICK_CLOCK } from '../helpers/boards/power-boards.ts';
import { NO_SOCAT } from '../helpers/boards/serial-cable.ts';
import { UsbDevice } from '../helpers/relays/usb-devices.ts';
import { awaitLeader } from '../helpers/servers/ensemble.ts';
import { until } from '../helpers/system/processes.ts';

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
    await boards.peers.serving();
    await until('all servers to be in sync', WAIT_MS, async () => {
      return (await Promise.all([1, 2, 3].map((sid) => isSpare(sid, 1, 2)))).every(Boolean);
    });
  });

  /** Whether the queried server reports `sid` as safe to take down, with enough others online. */
  async function isSpare(sid: number, asked: number, left = 0): Promise<boolean> {
    const { clientPort: port } = boards.peers.server(asked);
    const outcome = await querySpare(String(sid), [{ host: '127.0.0.1', port }]);
    assert.equal(outcome.kind, 'answered');
    return outcome.answer.isSpare && outcome.answer.left.length >= left;
  }

  /** Kills a server and waits until `sid` is no longer safe to take down. */
  async function lose(lost: number, sid: number, asked: number): Promise<void> {
    await boards.peers.kill(lost);
    await until(
      'the board to become unsafe to take down',
      WAIT_MS,
      async () => !(await isSpare(sid, asked)),
    );
  }

  function relayOf(sid: number, options: PlugRelayOptions = {}): PlugRelay {
    return new PlugRelay(boards.plugOf(sid), options);
  }

  /** Returns the leader, followed by the two other servers. */
  async function roles(): Promise<[number, number, number]> {
    const leader = await awaitLeader(boards.peers);
    const [first = 0, second = 0] = [1, 2, 3].filter((sid) => sid !== leader);
    return [leader, first, second];
  }

  it('shuts the leader down gracefully and cuts its power through another board', async () => {
    const [leader, asked, switching] = await roles();
    const relay = relayOf(leader);
    await boards.startHost(leader);
    await boards.startHost(asked);
    await boards.startHost(switching, { relays: new Map([[leader, relay]]) });
    const { code, text } = await boards.runCli(asked, 'off', leader, '--for', '20m');
    assert.equal(code, 0, text);
    assert.match(text, new RegExp(`^Board ${leader} is off\\. .* returns in 20 min\\.$`, 'm'));
    assert.doesNotMatch(text, /stop it first/);
    assert.deepEqual(relay.commands, ['off 1200000']);
    // A killed process would have no exit code.
    assert.equal(boards.peers.exitCode(leader), 0);
    assert.notEqual(await awaitLeader(boards.peers), leader);

    const shown = await boards.power(asked, 'status');
    assert.match(shown.text, new RegExp(`^${leader} .* off +\\d+ s +20 min +the relay of`, 'm'));
    const on = await boards.power(asked, 'on', leader);
    assert.equal(on.code, 0, on.text);
    assert.match(on.text, /is on, and its server is online\.$/m);
    assert.deepEqual(relay.commands, ['off 1200000', 'on']);
    assert.match(
      (await boards.power(switching, 'status')).text,
      new RegExp(`^${leader} .* on `, 'm'),
    );
  });

  it('forwards the command to the board that has the LCUS', { skip: NO_SOCAT }, async (test) => {
    const [switching, asked, other] = await roles();
    const device = await UsbDevice.start('lcus');
    test.after(() => device.stop());
    const lcusAt = async (port: string) => {
      const line = { driver: 'lcus', port, relay: 2, contact: 'no' } as const;
      const relay = await openRelay(line, { timers: systemTimers, supervisor: null });
      return { relays: new Map([[other, relay]]) };
    };
    await boards.startHost(other);
    await boards.startHost(asked, await lcusAt(`${device.cable.path}.absent`));
    const nowhere = await boards.power(asked, 'off', other);
    assert.match(nowhere.text, /cannot open .*absent/);
    assert.ok(fs.existsSync(boards.kernelOf(other)), 'the board must not be shut down');

    await boards.startHost(switching, await lcusAt(device.cable.path));
    const { code, text } = await boards.power(asked, 'off', other);
    assert.equal(code, 0, text);
    await until('the power to be cut', WAIT_MS, () => !device.isOn);
  });

  it('cancels a command from a second board that can reach the relay, and forwards progress', async () => {
    const [, asked, other] = await roles();
    const [third = 0] = [1, 2, 3].filter((sid) => sid !== asked && sid !== other);
    const relay = relayOf(other);
    const plan: HostPlan = {
      relays: new Map([[other, relay]]),
      timeouts: { pollMs: 10, downMsMax: 60_000 },
    };
    await boards.startHost(other, { keepsRunning: true });
    await boards.startHost(asked, plan);
    await boards.startHost(third, plan);
    let output = '';
    const print = (text: string): void => {
      output += text;
    };
    const options = { config: boards.configOf(other), now: false, json: false };
    const off = runPower('off', `${other}`, options, { print, printError: print });
    await until('a progress report', WAIT_MS, () =>
      /^After \d+ s: waiting .* To cancel/m.test(output),
    );
    // The board forwards its own command to the first other board.
    const on = await boards.power(Math.max(asked, third), 'on', other);
    assert.equal(on.code, 0, on.text);
    assert.equal(await off, 36);
    assert.match(output, /^Canceled: the power was not cut/m);
    assert.deepEqual(relay.commands, []);
  });

  it('cuts the power with --now, and restores it after a cycle', async () => {
    const [, asked, other] = await roles();
    const relay = relayOf(other);
    await boards.startHost(asked, { relays: new Map([[other, relay]]), clock: QUICK_CLOCK });
    const pid = boards.peers.pid(other);
    const { code, text } = await boards.power(asked, 'cycle', other, NOW);
    assert.equal(code, 0, text);
    assert.equal(boards.peers.exitCode(other), null);
    assert.notEqual(boards.peers.pid(other), pid);
    assert.equal(relay.commands.at(-1), 'on');
  });

  it('refuses to switch off a needed board without the confirmation number', async () => {
    const [lost, asked, other] = await roles();
    const relay = relayOf(other, { reportsState: false });
    await boards.startHost(asked, { relays: new Map([[other, relay]]) });
    assert.equal((await boards.power(asked, 'off', other, NOW)).code, 0);
    // The board is already off, so extending the time is harmless.
    assert.equal((await boards.power(asked, 'off', other, { now: true, for: 3_600_000 })).code, 0);
    assert.deepEqual(relay.commands, ['off 600000', 'off 3600000']);
    // Simulates the relay's button: the host agent assumes the board is off, but must still repeat
    // the safety check.
    await relay.on();
    await boards.peers.serving([other]);
    await lose(lost, other, asked);
    const numbers: string[] = [];
    for (let times = 0; times < 2; times += 1) {
      const { code, text } = await boards.power(asked, 'off', other, NOW);
      assert.equal(code, 35, text);
      assert.match(text, /^No\. /m);
      numbers.push(/--anyway (\d{4})$/m.exec(text)?.[1] ?? '');
    }
    assert.equal(relay.commands.length, 3);
    const [, last = ''] = numbers;
    const { code, text } = await boards.runCli(asked, 'off', other, '--now', '--anyway', last);
    assert.equal(code, 0, text);
    assert.deepEqual(relay.commands.slice(3), ['off 600000']);
  });

  it('reports a board that keeps running after its relay was switched off', async () => {
    const [, asked, other] = await roles();
    const exchanged = { isInverted: true, reportsState: false };
    const relay = relayOf(other, exchanged);
    await boards.startHost(asked, { relays: new Map([[other, relay]]), clock: QUICK_CLOCK });
    const { code, text } = await boards.power(asked, 'off', other, { now: true, for: 5000 });
    assert.equal(code, 36);
    assert.match(text, /its server still responds\. The relay contact is inverted/);
    // Switching on after the off time would have cut its power.
    assert.match((await boards.power(asked, 'status')).text, /unknown +– +– /);
    assert.deepEqual(relay.commands, ['off 5000']);
  });

  it('uses another board to switch off the local one', async () => {
    const [, own, other] = await roles();
    const relay = relayOf(own);
    await boards.startHost(own, { relays: new Map([[own, relay]]) });
    const alone = await boards.power(own, 'off', own);
    assert.equal(alone.code, 36);
    assert.match(alone.text, /cannot cut its own power once it is down: another board must/);
    await boards.startHost(other, { relays: new Map([[own, relay]]) });
    const { code, text } = await boards.power(own, 'off', own);
    assert.equal(code, 0, text);
    assert.equal(boards.peers.exitCode(own), 0);
  });

  it('does not switch if the relay reports off while the board runs', async () => {
    const [, asked, other] = await roles();
    const relay = relayOf(other, { isInverted: true });
    await boards.startHost(asked, { relays: new Map([[other, relay]]) });
    for (const action of ['off', 'on', 'cycle'] as const) {
      const { code, text } = await boards.power(asked, action, other, NOW);
      assert.equal(code, 36);
      assert.match(text, /reports that it is off, but its server responds/);
    }
    assert.deepEqual(relay.commands, []);
  });

  it('restores power immediately if the relay switched the wrong board', async () => {
    const [leader, asked, other] = await roles();
    const wrong = relayOf(other);
    await boards.startHost(asked, { relays: new Map([[leader, wrong]]) });
    const { code, text } = await boards.power(asked, 'off', leader, NOW);
    assert.equal(code, 36);
    assert.match(
      text,
      new RegExp(`board ${other} went offline instead, and its power was restored`),
    );
    assert.deepEqual(wrong.commands, ['off 600000', 'on']);
  });

  it('does not cut the power of a board that cannot shut down', async () => {
    const [, asked, other] = await roles();
    const relay = relayOf(other);
    const plan = { relays: new Map([[other, relay]]), clock: QUICK_CLOCK };
    await boards.startHost(asked, plan);
    const noHost = await boards.power(asked, 'off', other);
    assert.equal(noHost.code, 36);
    assert.match(
      noHost.text,
      /The host agent of board \d does not respond\. Its power was not cut/,
    );

    // Accepts connections but never responds, like a hung host agent.
    const mute = net.createServer(() => undefined);
    await new Promise<void>((done) => mute.listen(boards.hostPort, `127.0.0.${other}`, done));
    try {
      const hanging = await boards.power(asked, 'off', other);
      assert.equal(hanging.code, 36);
      assert.match(hanging.text, /does not respond\. Its power was not cut; --now cuts it/);
    } finally {
      mute.close();
    }
    assert.deepEqual(relay.commands, []);
    assert.ok(boards.peers.pid(other) !== undefined);
  });

  it('rejects a wrong key, and does not switch other boards without a key', async () => {
    const [, asked, other] = await roles();
    const [third = 0] = [1, 2, 3].filter((sid) => sid !== asked && sid !== other);
    const [relay, far] = [relayOf(other), relayOf(third)];
    const key = Buffer.from('a key that nobody else has');
    await boards.startHost(asked, { relays: new Map([[other, relay]]), key });
    await boards.startHost(other, { relays: new Map([[third, far]]) });
    const refusal = `The host agent of board ${other} rejects commands from this board: .*keyFile`;
    const foreign = await boards.power(asked, 'off', third, NOW);
    assert.equal(foreign.code, 36);
    assert.match(foreign.text, new RegExp(refusal));
    const unlike = await boards.power(asked, 'off', other);
    assert.equal(unlike.code, 36);
    assert.match(unlike.text, new RegExp(`^${refusal}.* Its power was not cut\\.$`, 'm'));
    assert.ok(boards.log.lines.some((line) => /not valid under the cluster key/.test(line)));
    assert.deepEqual([...relay.commands, ...far.commands], []);

    await boards.stopHosts();
    const relays = new Map([other, third].map((sid) => [sid, relay]));
    await boards.startHost(third, { relays, key: undefined });
    const alone = await boards.power(third, 'off', other, NOW);
    assert.equal(alone.code, 36);
    assert.match(alone.text, /Without picket\.cluster\.keyFile, .* cannot switch other boards/);
    const itself = await boards.power(third, 'off', third);
    assert.equal(itself.code, 36);
    assert.match(itself.text, /another board must do it, which requires picket\.cluster\.keyFile/);
    const isOpen = await new Promise((resolve) => {
      const socket = net.connect(boards.hostPort, `127.0.0.${third}`);
      socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    });
    assert.equal(isOpen, false);
    assert.ok(boards.peers.pid(other) !== undefined);
    assert.deepEqual(relay.commands, ['close']);
  });

  it('never switches two boards off at the same time', async () => {
    const [leader, first, second] = await roles();
    const [one, two] = [relayOf(first), relayOf(second)];
    // Each is safe to take down, and each one's relay is attached to the other board.
    await boards.startHost(first, { relays: new Map([[second, two]]) });
    await boards.startHost(second, { relays: new Map([[first, one]]) });
    await boards.startHost(leader);
    const ends = await Promise.all([
      boards.power(first, 'off', second, NOW),
      boards.power(second, 'off', first, NOW),
    ]);
    const done = ends.filter(({ code }) => code === 0);
    assert.ok(done.length <= 1, ends.map(({ text }) => text).join('\n'));
    assert.ok(one.commands.length + two.commands.length <= 1);
    assert.equal(await awaitLeader(boards.peers), leader);
  });

  it('accepts commands only from the owner of the data', async () => {
    await boards.startHost(1, { key: KEY });
    const socket = `${boards.peers.server(1).dir}/data/picket-power.sock`;
    assert.equal(fs.statSync(socket).mode & 0o777, 0o600);
  });
});
