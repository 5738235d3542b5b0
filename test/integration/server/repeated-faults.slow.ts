/** What a fault that stays costs a real server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { test } from 'node:test';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

test('a client that keeps sending bad requests fills no log', async (t) => {
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  const { clientPort, dir } = ensemble.servers[0] ?? assert.fail('no server');
  for (let attempt = 0; attempt < 50; attempt++) {
    const socket = net.connect(clientPort, '127.0.0.1').resume();
    socket.write('\0\0\0\x02ab');
    await once(socket, 'close');
  }
  const log = fs.readFileSync(path.join(dir, 'peer.log'), 'utf8');
  assert.equal(log.match(/bad connect request/g)?.length, 20);
});
