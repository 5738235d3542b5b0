/** Every relay driver against a fake device that follows its documentation. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { openRelay, type RelayContext } from '../../../firmware-host/relays/open-relay.ts';
import { SupervisorLink } from '../../../firmware-host/serial/supervisor-link.ts';
import type {
  Contact,
  NetworkAccess,
  PowerSwitchConfig,
} from '../../../node/common/config/keys/power-line.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import type { Timers } from '../../../node/core/clock.ts';
import { type RelayUnderTest, relayContract } from '../../contract/relay-contract.ts';
import { FakeSupervisor } from '../../helpers/boards/fake-supervisor.ts';
import { NO_SOCAT, SerialCable } from '../../helpers/boards/serial-cable.ts';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { quietLog, startMosquitto, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import { RawServer } from '../../helpers/net/raw-sockets.ts';
import { Shelly, Shelly1, Tasmota } from '../../helpers/relays/network-devices.ts';
import type { RelayDevice } from '../../helpers/relays/relay-device.ts';
import { UsbDevice, type UsbKind } from '../../helpers/relays/usb-devices.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

/** Halves the long timeouts, which only expire when no response is coming. */
const context: RelayContext = {
  timers: {
    ...systemTimers,
    after: (ms, action) => systemTimers.after(ms < 5000 ? ms : ms / 2, action),
  },
  supervisor: null,
};

/** Shortens the timeouts for responses that never arrive. */
const fastTimeout: Timers['after'] = (ms, action) => systemTimers.after(ms / 100, action);

/** Filters out the commands that leave the power state unchanged. A board starts with power. */
function stateChanges(commands: readonly boolean[]): boolean[] {
  return commands.filter((hasPower, index) => hasPower !== (commands[index - 1] ?? true));
}

async function createSubject(
  device: RelayDevice,
  line: PowerSwitchConfig,
  contact: Contact,
): Promise<RelayUnderTest> {
  const hasPower = (isOn: boolean): boolean => isOn === (contact === 'no');
  return {
    relay: await openRelay(line, context),
    hasPower: () => hasPower(device.isOn),
    changes: () => stateChanges(device.commands.map(hasPower)),
    disconnect: () => device.disconnect(),
    reconnect: () => device.reconnect(),
    stop: () => device.stop(),
  };
}

function accessOf(device: { url: string; topic: string | undefined }): NetworkAccess {
  return { url: device.url, topic: device.topic, username: undefined, passwordFile: undefined };
}

describe('USB relays', { skip: NO_SOCAT }, () => {
  const lines: Record<UsbKind, (port: string, contact: Contact) => PowerSwitchConfig> = {
    lcus: (port, contact) => ({ driver: 'lcus', port, relay: 2, contact }),
    devantech: (port, contact) => ({ driver: 'devantech', port, relay: 2, contact }),
    numato: (port, contact) => ({ driver: 'numato', port, relay: '1', contact }),
  };
  for (const kind of ['lcus', 'numato', 'devantech'] as const) {
    const contact = kind === 'numato' ? 'no' : 'nc';
    relayContract(`${kind}, ${contact}`, async () => {
      const device = await UsbDevice.start(kind);
      device.states[1] = contact === 'no';
      return await createSubject(device, lines[kind](device.cable.path, contact), contact);
    });
  }

  it('do not switch the other relays of the device', async (test) => {
    for (const kind of ['lcus', 'numato', 'devantech'] as const) {
      const device = await UsbDevice.start(kind);
      test.after(() => device.stop());
      await (await openRelay(lines[kind](device.cable.path, 'no'), context)).off(1000);
      await until('the command to arrive', 10_000, () => !device.isOn);
      assert.deepEqual(device.states, [true, false, true, true]);
    }
  });

  it('clear HUPCL (hang up on close) on the serial port', async (test) => {
    const device = await UsbDevice.start('numato');
    test.after(() => device.stop());
    const { path: port } = device.cable;
    execFileSync('stty', ['-F', port, 'hupcl']);
    await (await openRelay(lines.numato(port, 'no'), context)).isOn();
    assert.match(execFileSync('stty', ['-F', port, '-a'], { encoding: 'utf8' }), /-hupcl/);
  });

  it('report a relay number that the device does not have', async (test) => {
    const device = await UsbDevice.start('numato');
    test.after(() => device.stop());
    const line: PowerSwitchConfig = {
      driver: 'numato',
      port: device.cable.path,
      relay: '7',
      contact: 'no',
    };
    await assert.rejects((await openRelay(line, context)).isOn(), /check the relay number/);
  });
});

describe('network relays', () => {
  let broker: { readonly url: string; stop(): Promise<void> };
  before(async () => {
    broker = (await startMosquitto()) ?? (await TestBroker.start());
  });
  after(() => broker.stop());

  for (const transport of ['MQTT', 'HTTP'] as const) {
    const brokerUrl = (): string | undefined => (transport === 'MQTT' ? broker.url : undefined);
    for (const contact of ['no', 'nc'] as const) {
      relayContract(`Tasmota over ${transport}, ${contact}`, async () => {
        const device = new Tasmota(brokerUrl());
        device.output.isOn = contact === 'no';
        await device.reconnect();
        const line = { driver: 'tasmota', access: accessOf(device), relay: 1, contact } as const;
        return await createSubject(device, line, contact);
      });
    }
    relayContract(`Shelly over ${transport}`, async () => {
      const device = new Shelly(brokerUrl());
      await device.reconnect();
      const line = { driver: 'shelly', relay: 0, contact: 'no', generation: 2 } as const;
      return await createSubject(device, { ...line, access: accessOf(device) }, 'no');
    });
  }

  relayContract('Shelly of generation 1', async () => {
    const device = new Shelly1();
    await device.reconnect();
    const line = { driver: 'shelly', relay: 0, contact: 'no', generation: 1 } as const;
    return await createSubject(device, { ...line, access: accessOf(device) }, 'no');
  });

  it('report a Tasmota that is too old for timers, without switching it', async (test) => {
    for (const device of [new Tasmota(broker.url), new Tasmota()]) {
      await device.reconnect();
      test.after(() => device.stop());
      device.isLegacyVersion = true;
      const line = { driver: 'tasmota', relay: 1, contact: 'no' } as const;
      const relay = await openRelay({ ...line, access: accessOf(device) }, context);
      await assert.rejects(async () => relay.checkOff?.(), /does not support TimedPower/);
      await assert.rejects(
        relay.off(1000),
        /does not support TimedPower; update it to Tasmota 13\.4/,
      );
      assert.equal(device.isOn, true);
    }
  });

  it('detect a locked Tasmota in advance', async (test) => {
    for (const device of [new Tasmota(broker.url), new Tasmota()]) {
      await device.reconnect();
      test.after(() => device.stop());
      const line = { driver: 'tasmota', relay: 1, contact: 'no' } as const;
      const relay = await openRelay({ ...line, access: accessOf(device) }, context);
      device.status.PowerLock = '10';
      await relay.checkOff?.();
      device.status.PowerLock = '01';
      await assert.rejects(async () => relay.checkOff?.(), /is locked; set PowerLock1 0/);
      device.status.PowerOnState = 4;
      await assert.rejects(async () => relay.checkOff?.(), /is locked on; set PowerOnState 1/);
      assert.deepEqual(device.commands, []);
    }
  });

  it('time out on a broker that stops responding after the login', {
    timeout: 20_000,
  }, async (test) => {
    const unresponsive = await RawServer.listen();
    test.after(() => unresponsive.close());
    const access = accessOf({ url: `mqtt://127.0.0.1:${unresponsive.port}`, topic: 'plug4' });
    const timers = { ...systemTimers, after: fastTimeout };
    const line = { driver: 'tasmota', relay: 1, contact: 'no', access } as const;
    const state = (await openRelay(line, { ...context, timers })).isOn();
    const { socket } = await until('the connection', 10_000, () => unresponsive.accepted[0]);
    const CONNACK = Uint8Array.of(0x20, 2, 0, 0);
    socket.write(CONNACK);
    await assert.rejects(state, /does not respond \(timed out after 5 s\)/);
  });

  it("reuse a Shelly's nonce, and wait while it refuses a new one", async (test) => {
    const passwordFile = path.join(tempDir(), 'p');
    const device = new Shelly();
    await device.reconnect();
    test.after(() => device.stop());
    device.password = 'sesame';
    fs.writeFileSync(passwordFile, 'sesame\n');
    const line = { driver: 'shelly', relay: 0, contact: 'no', generation: 2 } as const;
    const after: Timers['after'] = (ms, action) => systemTimers.after(ms < 5000 ? 1 : ms, action);
    const relay = await openRelay(
      { ...line, access: { ...accessOf(device), passwordFile } },
      { ...context, timers: { ...systemTimers, after } },
    );
    for (let count = 0; count < 6; count += 1) await relay.on();
    assert.deepEqual([...device.nonces.values()], [12]);

    device.nonces.clear();
    device.throttledRequests = 3;
    await relay.off(60_000);
    assert.equal(device.isOn, false);

    device.nonces.clear();
    device.throttledRequests = 100;
    await assert.rejects(relay.on(), /stays busy \(status 429\)/);
  });

  it('warn that an unresponsive device may have switched after a command', async (test) => {
    const unresponsive = await RawServer.listen();
    test.after(() => unresponsive.close());
    const timers = { ...systemTimers, after: fastTimeout };
    const access = accessOf({ url: `http://127.0.0.1:${unresponsive.port}`, topic: undefined });
    for (const options of [
      { driver: 'tasmota', relay: 1, contact: 'no' },
      { driver: 'shelly', relay: 0, contact: 'no', generation: 1 },
      { driver: 'shelly', relay: 0, contact: 'no', generation: 2 },
    ] as const) {
      const relay = await openRelay({ ...options, access }, { ...context, timers });
      await assert.rejects(
        relay.isOn(),
        /does not respond \(timed out after 5 s\); check its address/,
      );
      await assert.rejects(
        relay.on(),
        /does not respond \(timed out after 5 s\); check whether it switched/,
      );
    }
  });

  it('report a Shelly that would switch back by itself', async (test) => {
    const device = new Shelly();
    await device.reconnect();
    test.after(() => device.stop());
    const { set } = device.output;
    device.output.set = (isOn, forMs) => set.call(device.output, isOn, forMs || 60_000);
    const line = { driver: 'shelly', relay: 0, contact: 'no', generation: 2 } as const;
    const relay = await openRelay({ ...line, access: accessOf(device) }, context);
    await assert.rejects(
      relay.on(),
      /will switch back by itself; disable its Auto-ON and Auto-OFF/,
    );
  });

  it('send the password if required, and never put it in a message', async (test) => {
    const passwordFile = path.join(tempDir(), 'p');
    const [tasmota, shelly] = [new Tasmota(), new Shelly()];
    for (const [device, options] of [
      [tasmota, { driver: 'tasmota', relay: 1, contact: 'no' }],
      [shelly, { driver: 'shelly', relay: 0, contact: 'no', generation: 2 }],
    ] as const) {
      await device.reconnect();
      test.after(() => device.stop());
      device.password = 'open & sesame';
      const access = accessOf(device);
      const relayWithoutPassword = await openRelay({ ...options, access }, context);
      await assert.rejects(relayWithoutPassword.off(1000), {
        name: 'RelayError',
        message: /password/,
      });
      fs.writeFileSync(passwordFile, 'wrong one\n');
      const line = { ...options, access: { ...access, passwordFile } };
      await assert.rejects((await openRelay(line, context)).off(1000), (error: Error) => {
        return error.name === 'RelayError' && !error.message.includes('wrong one');
      });
      assert.deepEqual(device.commands, []);
      fs.writeFileSync(passwordFile, 'open & sesame\n');
      await (await openRelay(line, context)).off(1000);
      assert.deepEqual(device.commands, [false]);
    }
  });
});

/** Plugs in the cable and waits until the link is up. */
async function connectSupervisor(cable: SerialCable) {
  await cable.plug();
  const events = { onPowerLoss: () => undefined, onState: () => undefined };
  const options = { path: cable.path, sid: 1, timers: systemTimers, log: quietLog };
  const link = new SupervisorLink({ ...options, ...events });
  link.start();
  const awaitLink = async (): Promise<void> => {
    await until('the supervisor to respond', 20_000, () => link.state !== null);
  };
  await awaitLink();
  return {
    relay: await openRelay({ driver: 'supervisor', board: 2 }, { ...context, supervisor: link }),
    disconnect: () => cable.unplug(),
    reconnect: async () => {
      await until('the link to time out', 20_000, () => link.state === null);
      await cable.plug();
      await awaitLink();
    },
    stop: async () => {
      await link.close();
      await cable.dispose();
    },
  };
}

describe('the supervisor', { skip: NO_SOCAT }, () => {
  relayContract('as a fake that follows the protocol', async () => {
    const cable = new SerialCable();
    const supervisor = new FakeSupervisor(cable);
    return {
      ...(await connectSupervisor(cable)),
      hasPower: () => supervisor.states[1] !== 3,
      changes: () => stateChanges(supervisor.switched.map(([, isOff]) => isOff === 0)),
    };
  });

  it('is not trusted when it sends but no longer receives', async (test) => {
    const cable = new SerialCable();
    const supervisor = new FakeSupervisor(cable);
    const { relay, stop } = await connectSupervisor(cable);
    test.after(stop);
    supervisor.isUnresponsive = true;
    const reports = setInterval(() => supervisor.sendStatus(), 100);
    test.after(() => clearInterval(reports));
    const problem = () => relay.isOn().then(() => undefined, String);
    assert.match(
      await until('the relay query to fail', 20_000, problem),
      /receives no data|does not respond/,
    );
  });

  it('clears HUPCL on its port, so that a restart does not reset the Arduino', async (test) => {
    const cable = new SerialCable();
    new FakeSupervisor(cable);
    const { plug } = cable;
    // The kernel initializes a real port with this flag, but not a pseudo-terminal.
    cable.plug = async () => {
      await plug.call(cable);
      execFileSync('stty', ['-F', cable.path, 'hupcl']);
    };
    const { stop } = await connectSupervisor(cable);
    test.after(stop);
    const flags = () => execFileSync('stty', ['-F', cable.path, '-a'], { encoding: 'utf8' });
    assert.match(flags(), /-hupcl/);
  });

  it('cannot be opened without the link', async () => {
    const opening = openRelay({ driver: 'supervisor', board: 2 }, context);
    await assert.rejects(opening, /only the host agent can connect to the supervisor/);
  });
});

describe("the supervisor's firmware", { skip: NO_SOCAT || supervisorSkipReason('board') }, () => {
  relayContract('in a simulated chip', async () => {
    const board = await SupervisorBoard.start();
    const changes: boolean[] = [];
    board.on('relay', (number, isOn) => {
      if (number === 2) changes.push(isOn);
    });
    const { stop, ...on } = await connectSupervisor(new SerialCable(board.ports[0]));
    return {
      ...on,
      hasPower: () => board.relayOf(2) === 'on',
      changes: () => changes,
      stop: async () => {
        await stop();
        await board.stop();
      },
    };
  });
});
