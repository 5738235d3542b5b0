/** The probe that precedes the promotion of a standby, on loopback, and when probes repeat. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { DialCheck } from '../../../../node/server/net/peer/dial-check.ts';
import { encodeProbeResponse } from '../../../../node/server/net/peer/election-identity.ts';
import { systemNetwork } from '../../../../node/server/net/system-network.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

it('a probe requires both ports, and the expected incarnation', async (t) => {
  const [election = 0, quorum = 0] = await claimPorts(2);
  const listen = async (port: number): Promise<void> => {
    const server = net.createServer((socket) => {
      socket.on('error', () => undefined).once('data', () => socket.end(encodeProbeResponse('ab')));
    });
    t.after(() => server.close());
    await once(server.listen(port, '127.0.0.1'), 'listening');
  };
  const check = new DialCheck({
    addressOf: (_sid, name) => ({ host: '127.0.0.1', port: { election, quorum }[name] }),
    tickTimeMs: 2000,
    network: systemNetwork,
    security: undefined,
    timers: new ManualTimers(),
    log: new RecordingLog(),
  });
  t.after(() => check.close());
  const probe = (boot: string) => new Promise((resolve) => check.probe(4, boot, resolve));
  await listen(election);
  assert.match(`${await probe('ab')}`, /the quorum port .* is unreachable/);
  await listen(quorum);
  assert.equal(await probe('ab'), null);
  assert.match(`${await probe('cd')}`, /another process responds/);
});

it('a server that never votes is tested only until the first success', async () => {
  const timers = new ManualTimers();
  const options = { tickTimeMs: 2000, network: systemNetwork, security: undefined, timers };
  const check = new DialCheck({ ...options, addressOf: () => undefined, log: new RecordingLog() });
  const probed: number[] = [];
  check.probe = (sid, _boot, done) => done(probed.push(sid) <= 2 ? new Error('refused') : null);
  const server = { boot: 'ab', isVoter: false };
  for (let round = 0; round < 3; round += 1) {
    check.poll([
      { ...server, sid: 4, isTestedOnce: true },
      { ...server, sid: 5 },
    ]);
    await setImmediate();
    timers.advance(60_000);
  }
  assert.deepEqual(probed, [4, 5, 4, 5, 5]);
});
