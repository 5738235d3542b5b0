/** The dying gasps that a host agent sends, over real sockets. */
import assert from 'node:assert/strict';
import dgram from 'node:dgram';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { Announcer } from '../../../../firmware-host/host/announcer.ts';
import type { ServerSpec } from '../../../../node/common/config/peer-config.ts';
import { decodeGasp } from '../../../../node/server/net/peer/gasp-port.ts';
import { systemNetwork } from '../../../../node/server/net/system-network.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const KEY = { first: Buffer.from('a secret of sixteen bytes or more') };
const INCARNATIONS = new Map([
  [1, 'run of 1'],
  [2, 'run of 2'],
]);

describe("the host agent's announcer", () => {
  const received: string[] = [];
  let sockets: dgram.Socket[];
  let servers: ServerSpec[];
  let timers: ManualTimers;
  let log: RecordingLog;
  let announcer: Announcer;

  beforeEach(async () => {
    received.length = 0;
    timers = new ManualTimers();
    log = new RecordingLog();
    sockets = [];
    servers = [];
    for (const sid of [1, 2, 3]) {
      const socket = dgram.createSocket('udp4', (bytes) => {
        const gasp = decodeGasp(bytes, KEY);
        received.push(`${sid} receives ${gasp?.boot}: ${gasp?.reason}`);
      });
      await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
      sockets.push(socket);
      const electionPort = socket.address().port;
      servers.push({ sid, host: '127.0.0.1', quorumPort: 1, electionPort, role: 'participant' });
    }
  });

  afterEach(() => {
    announcer.close();
    for (const socket of sockets) socket.close();
  });

  async function start(clusterKey: typeof KEY | undefined): Promise<void> {
    const config = { sid: 1, servers };
    announcer = new Announcer({ config, clusterKey, network: systemNetwork, timers, log });
    await announcer.start();
    announcer.recordIncarnations('p1', { sid: 1, runs: INCARNATIONS });
  }

  it("sends the local server's dying gasp three times to every other server", async () => {
    await start(KEY);
    announcer.announceProcessExit('p1', 'it hung');
    await eventually('six datagrams', () => received.length === 6);
    assert.deepEqual(
      new Set(received),
      new Set([2, 3].map((sid) => `${sid} receives run of 1: it hung`)),
    );
  });

  it('also notifies the local server when another board loses power', async () => {
    await start(KEY);
    timers.advance(10_000);
    announcer.announcePowerLoss(2, 'no power');
    await eventually('six datagrams', () => received.length === 6);
    assert.deepEqual(
      new Set(received),
      new Set([1, 3].map((sid) => `${sid} receives run of 2: no power`)),
    );
    announcer.announcePowerLoss(1, 'no power');
    assert.equal(log.count(/but this host agent runs on that board: check the wiring/), 1);
  });

  it('sends to the current members after a reconfiguration', async () => {
    const [own, , newcomer] = servers.map((it) => it.electionPort);
    servers.pop();
    await start(KEY);
    await announcer.updateMembers(`server.1=127.0.0.1:1:${own}\nserver.3=127.0.0.1:2:${newcomer}`);
    announcer.announceProcessExit('p1', 'it hung');
    await eventually('three datagrams', () => received.length >= 3);
    assert.deepEqual(new Set(received), new Set(['3 receives run of 1: it hung']));
  });

  it('logs the remedy if there is no key', async () => {
    await start(undefined);
    announcer.announceProcessExit('p1', 'it hung');
    assert.equal(log.count(/cannot send dying gasps: set picket\.cluster\.keyFile/), 1);
    assert.equal(log.count(/no dying gasp was sent for server 1 \(it hung\)/), 1);
    assert.equal(received.length, 0);
  });
});
