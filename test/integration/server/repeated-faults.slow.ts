/** What a fault that stays costs a real server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { test } from 'node:test';
import { connectClient } from '../../helpers/clients/client-tree.ts';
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

test('a start after an early crash does not fill a whole segment, and loses no write', async (t) => {
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  for (let crashes = 0; crashes <= 3; crashes++) {
    const client = await connectClient(ensemble, [1]);
    await client.create(`/after-${crashes}`, '');
    assert.equal((await client.getChildren('/')).length, crashes + 2);
    await client.close();
    await ensemble.kill(1);
    await ensemble.restart(1);
  }
  const { dir } = ensemble.servers[0] ?? assert.fail('no server');
  const sizes = fs
    .readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.seg'))
    .map((name) => fs.statSync(path.join(dir, name)).size);
  assert.equal(sizes.length, 5);
  assert.equal(sizes.filter((bytes) => bytes > 512 * 1024).length, 1);
});
