/** Servers record their boards' addresses, and `picket.access=new` closes only a new ensemble. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BOARD_ADDRESSES_PATH } from '../../../node/core/tree/access-znodes.ts';
import { LocalEnsemble, LocalServer } from '../../helpers/servers/local-ensemble.ts';
import { eventually } from '../../helpers/system/processes.ts';

const ownAddresses = (sid: number) => ({ ownAddresses: () => [`192.0.2.${sid}`, `fd00::${sid}`] });

async function start(t: TestContext, count: number, config: string[], observers = 0) {
  const ensemble = await LocalEnsemble.start(count, { config, observers, overrides: ownAddresses });
  t.after(() => ensemble.stop());
  return ensemble;
}

/** Stops the server, and starts it again with `lines` added. */
async function restart(t: TestContext, old: LocalServer, lines: string[], address?: string) {
  await old.stop();
  const overrides = address ? { ownAddresses: () => [address] } : ownAddresses(old.sid);
  const server = new LocalServer(old.sid, [old.configText, ...lines].join('\n'), overrides);
  t.after(() => server.stop());
  await server.start();
  return server;
}

function admits({ runtime }: LocalServer, address: string): boolean {
  return runtime.clients.access.admits(address, []);
}

test('an open ensemble records nothing until one member is closed', async (t) => {
  const { leader, followers } = await start(t, 3, []);
  await eventually('all reports', () =>
    leader.runtime.boards.view().boards.every((it) => it.health),
  );
  assert.equal(leader.runtime.peer.history.last % 2 ** 32, 0);
  const closed = await restart(t, followers[0] as LocalServer, ['picket.access=closed']);
  await eventually('the addresses', () => [1, 2, 3].every((it) => admits(closed, `192.0.2.${it}`)));
  assert.ok(!admits(closed, '192.0.2.4'));
});

test('a new leader keeps an offline observer and replaces an old lease', async (t) => {
  const { servers } = await start(t, 4, ['picket.access=closed'], 1);
  const [first, second, third] = servers as [LocalServer, LocalServer, LocalServer];
  await eventually('the observer', () => servers.every((it) => admits(it, 'fd00::4')));
  await Promise.all(servers.map((it) => it.stop()));
  const moved = await restart(t, first, [], '192.0.2.11');
  const other = await restart(t, second, []);
  await eventually('the new lease', () => admits(other, '192.0.2.11'));
  assert.ok(!admits(other, '192.0.2.1'));
  for (const sid of [third.sid, 4]) assert.ok(admits(other, `192.0.2.${sid}`));
  assert.doesNotMatch(JSON.stringify(moved.runtime.boards.view()), /192\.0\.2/);
});

test('a standalone server records its addresses in a full tree', async (t) => {
  const { leader } = await start(t, 1, []);
  const client = leader.inProcessClients.clientFor({ address: '127.0.0.1', auth: [] });
  for (const path of ['/a', '/b']) await client.create(path, Buffer.alloc(600_000));
  const lines = ['picket.access=closed', 'picket.tree.bytesMax=1048576'];
  const { runtime } = await restart(t, leader, lines);
  await eventually('the znode', () => runtime.replica.tree.get(BOARD_ADDRESSES_PATH) !== undefined);
});
