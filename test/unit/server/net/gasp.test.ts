/** The dying gasp: encoding, authentication and delivery. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ClusterKey } from '../../../../node/core/boards/key-forms.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  decodeGasp,
  encodeGasp,
  type Gasp,
  GaspPort,
} from '../../../../node/server/net/peer/gasp-port.ts';
import { clusterKey, ROTATION_PAIRS } from '../../../helpers/net/cluster-keys.ts';
import { VirtualTime } from '../../../helpers/sim/virtual-time.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { Crystal, SimClock } from '../../../sim/world/sim-clock.ts';
import { SimMachine } from '../../../sim/world/sim-machine.ts';
import { SimNetwork } from '../../../sim/world/sim-network.ts';

const KEY = clusterKey('a key that all peers of this test share');
const GASP: Gasp = { sid: 3, boot: '00ff', reason: 'the power is failing' };

describe('a gasp', () => {
  test('round-trips, whichever copy arrives', () => {
    for (const count of [0, 1, 2]) {
      assert.deepEqual(decodeGasp(encodeGasp(GASP, count, KEY.first), KEY), GASP);
    }
  });

  test('is rejected under another key', () => {
    const other = Buffer.from('a key that none of them has');
    assert.equal(decodeGasp(encodeGasp(GASP, 0, other), KEY), null);
  });

  test('is rejected if any bit is flipped', () => {
    const bytes = encodeGasp(GASP, 0, KEY.first);
    for (let bit = 0; bit < 8 * bytes.length; bit += 1) {
      const damaged = Buffer.from(bytes);
      damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      assert.equal(decodeGasp(damaged, KEY), null, `bit ${bit}`);
    }
  });

  test('is rejected if it is truncated, extended or empty', () => {
    const bytes = encodeGasp(GASP, 0, KEY.first);
    for (let length = 0; length < bytes.length; length += 1) {
      assert.equal(decodeGasp(bytes.subarray(0, length), KEY), null, `${length} bytes`);
    }
    assert.equal(decodeGasp(Buffer.concat([bytes, Buffer.alloc(1)]), KEY), null);
    assert.equal(decodeGasp(Buffer.alloc(2000), KEY), null);
  });

  test('has a reason of bounded length', () => {
    const gasp = { ...GASP, reason: 'x'.repeat(5000) };
    assert.equal(decodeGasp(encodeGasp(gasp, 0, KEY.first), KEY)?.reason.length, 200);
  });
});

class Lan {
  readonly time = new VirtualTime();
  readonly network = new SimNetwork(this.time, new Prng(1), {
    delayMaxMs: 1,
    lateOneIn: 0,
    lateMaxMs: 0,
  });
  readonly log = new RecordingLog();
  readonly received: Gasp[] = [];

  async port(sid: number, key: ClusterKey = KEY): Promise<GaspPort> {
    const machine = new SimMachine(this.time, `10.0.0.${sid}`);
    machine.startProcess();
    this.network.add(machine);
    const others = [1, 2, 3].filter((other) => other !== sid);
    const port = new GaspPort({
      sid,
      boot: `boot ${sid}`,
      listenHost: '',
      listenPort: 3888,
      peers: new Map(others.map((other) => [other, { host: `10.0.0.${other}`, port: 3888 }])),
      key,
      network: this.network.of(machine),
      timers: new SimClock(machine, new Crystal(this.time, 1), 0),
      log: this.log,
      onGasp: (gasp) => this.received.push(gasp),
    });
    await port.start();
    return port;
  }
}

describe('the gasp port', () => {
  test('sends the sid, incarnation and reason to every peer', async () => {
    const lan = new Lan();
    await lan.port(1);
    await lan.port(2);
    const sender = await lan.port(3);
    sender.broadcast('hot');
    lan.time.runFor(100);
    assert.ok(lan.received.length >= 2, 'each of the two peers receives a copy');
    for (const gasp of lan.received) {
      assert.deepEqual(gasp, { sid: 3, boot: 'boot 3', reason: 'hot' });
    }
  });

  test('warns once about datagrams signed with another key', async () => {
    const lan = new Lan();
    await lan.port(1);
    const foreignPort = await lan.port(3, clusterKey('another key, of another cluster'));
    foreignPort.broadcast('hot');
    lan.time.runFor(100);
    assert.deepEqual(lan.received, []);
    assert.deepEqual(lan.log.lines, [
      'warn: ignored a datagram from 10.0.0.3:3888: not a dying gasp signed with the cluster key',
    ]);
  });

  test('does not warn about the copies of a 0.8.0 peer under its other keys', async () => {
    for (const keys of [
      [KEY, clusterKey('another')],
      [clusterKey('another'), KEY],
    ]) {
      const lan = new Lan();
      await lan.port(1);
      const key = { first: KEY.first };
      const sender = await lan.port(3, key);
      for (const { first } of keys) {
        key.first = first;
        sender.broadcast('hot');
      }
      lan.time.runFor(100);
      assert.deepEqual([lan.received[0]?.sid, lan.log.lines], [3, []]);
    }
  });

  test('delivers without a warning in every step of a key rotation', async () => {
    for (const { from, to, name } of ROTATION_PAIRS) {
      const lan = new Lan();
      await lan.port(1, to);
      (await lan.port(3, from)).broadcast('hot');
      lan.time.runFor(100);
      assert.deepEqual([lan.received[0]?.sid, lan.log.lines], [3, []], name);
    }
  });

  test('receives nothing once it is closed', async () => {
    const lan = new Lan();
    const closed = await lan.port(1);
    closed.close();
    const sender = await lan.port(3);
    sender.broadcast('hot');
    lan.time.runFor(100);
    assert.deepEqual(lan.received, []);
  });
});
