/** The simulated supervisor in real time, with a host agent on each of its two serial ports. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { it } from 'node:test';
import tty from 'node:tty';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { until } from '../../helpers/system/processes.ts';

/**
 * A heartbeat `[1, 1, 2, 7]` and the start of a power loss report `[1, 17, …]`, from
 * hw/vectors.json.
 */
const HELLO = Buffer.from('00088401010207eddb00', 'hex');
const POWER_LOSS_PREFIX = Buffer.from('8601111a', 'hex');

/** Opens a port as a host agent does. Received bytes accumulate in `received`. */
function open(port: string) {
  const file = fs.openSync(port, fs.constants.O_RDWR | fs.constants.O_NOCTTY);
  const stream = new tty.ReadStream(file);
  const host = {
    received: Buffer.alloc(0),
    send: (bytes: Buffer) => fs.writeSync(file, bytes),
    stream,
  };
  stream.on('data', (bytes) => {
    host.received = Buffer.concat([host.received, bytes]);
  });
  return host;
}

it('both ports receive the same messages, and each gets its response', {
  skip: supervisorSkipReason('board'),
}, async () => {
  const supervisor = await SupervisorBoard.start();
  try {
    const hosts = supervisor.ports.map(open);
    assert.equal(hosts.length, 2);
    for (const host of hosts) {
      const startIndex = supervisor.messages.length;
      host.send(HELLO);
      await until('the response', 5000, () =>
        supervisor.messages.slice(startIndex).some(({ items }) => items[2] === 2 && items[3] === 7),
      );
    }
    for (const host of hosts) host.received = Buffer.alloc(0);
    const lossMessage = once(supervisor, 'said');
    supervisor.setVoltage(3, 0);
    await lossMessage;
    for (const host of hosts) {
      await until('the power loss', 5000, () =>
        host.received.includes(POWER_LOSS_PREFIX.subarray(0, 2)),
      );
      host.stream.destroy();
    }
  } finally {
    await supervisor.stop();
  }
});
