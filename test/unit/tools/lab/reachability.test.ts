import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import type { Board } from '../../../../node/tools/lab/boards/boards.ts';
import { pollReachability } from '../../../../node/tools/lab/boards/real/reachability.ts';

test('a board that drops one probe does not count as offline', async (t) => {
  let probeCount = 0;
  const server = net.createServer((socket) => {
    socket.once('data', () => socket.end(probeCount++ === 0 ? '' : 'Mode: follower\n'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as net.AddressInfo;
  const board = { client: { host: '127.0.0.1', port } } as Board;
  assert.equal((await pollReachability(board, () => true)).isUp, true);
});
