/** A connection that has sent nothing may be about to send a four-letter word. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientServiceHarness } from '../../../helpers/clients/client-bench.ts';

const WAYS_TO_STOP_SERVING = {
  'finds no leader in time': (bench: ClientServiceHarness) => {
    bench.loseLeader();
    bench.clock.time.runFor(4000);
  },
  'falls behind the leader': (bench: ClientServiceHarness) => bench.clients.setLagging(true),
};

for (const [event, stopServing] of Object.entries(WAYS_TO_STOP_SERVING)) {
  test(`a server that ${event} keeps a new connection until it asks for a session`, () => {
    const bench = new ClientServiceHarness();
    const [client, opening] = [bench.client(), bench.connect()];
    stopServing(bench);
    assert.deepEqual([client.isOpen, opening.isOpen], [false, true]);
    opening.sendConnectRequest();
    assert.ok(!opening.isOpen);
  });
}

test('such a connection gets a session if the server serves again by then', () => {
  const bench = new ClientServiceHarness();
  const opening = bench.connect();
  bench.clients.end();
  bench.connectLeader();
  opening.sendConnectRequest();
  bench.commitSession();
  opening.readConnectResponse();
  assert.ok(!opening.session.isNone);
});
