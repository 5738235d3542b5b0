/** The library with DNS names, whose DNS server dies together with the client's server. */
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { ClientLink } from '../../helpers/clients/client-link.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { eventually } from '../../helpers/system/processes.ts';

test("a client knows the other servers' addresses before it needs them", async (t) => {
  const ensemble = await PicketEnsemble.start(1, { config: ['maxSessionTimeout=60000'] });
  t.after(() => ensemble.stop());
  const ports = [ensemble.server(1).clientPort];
  const links = [await ClientLink.open(ports), await ClientLink.open(ports)];
  t.after(() => links.map((it) => it.close()));
  const asked = new Set<string>();
  let isDnsAlive = true;
  const { lookup } = dns;
  // The system resolves these spellings of loopback addresses without any DNS server.
  const servers = links.map(({ port }, index) => `${['127.1', '127.0.1'][index]}:${port}`);
  t.mock.method(dns, 'lookup', (name: string, options: object, callback: () => void) => {
    if (!isDnsAlive) return Reflect.apply(callback, null, [{ code: 'EAI_AGAIN' }]);
    lookup(name, options, (...result) => {
      asked.add(name);
      Reflect.apply(callback, null, result);
    });
  });
  const zk = await connect(servers.join(), { sessionTimeoutMs: 60_000, timeoutMs: 30_000 });
  t.after(() => zk.close());
  await eventually('both lookups', () => asked.size === 2);

  isDnsAlive = false;
  const { server } = zk;
  links[servers.indexOf(server ?? '')]?.silence();
  await zk.sync();
  assert.notEqual(zk.server, server);
});

test('a connection that times out during a lookup blames the lookup', async (t) => {
  t.mock.method(dns, 'lookup', () => undefined);
  // The attempt's own timeout ends before the caller's, or after it.
  for (const options of [{ sessionTimeoutMs: 300, timeoutMs: 1500 }, { timeoutMs: 500 }])
    await assert.rejects(connect('127.0.0.01', options), /cannot resolve .*has not finished/);
});
