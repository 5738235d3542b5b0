/** The MQTT bridge publishes data only where `world:anyone` may read it. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { OPEN_ACL_UNSAFE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { FakeTree, readRetained, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  awaitRetained,
  BridgedServer,
  cleanUp,
  listen,
  startAedes,
  startBridge,
  startLeadingBridge,
} from '../../helpers/mqtt/mqtt-bridge.ts';

const OWNER = [{ perms: Perms.all, id: { scheme: 'auth', id: '' } }];
const LOOPBACK = [{ perms: Perms.all, id: { scheme: 'ip', id: '127.0.0.1' } }];
const WRITE_ONLY = [{ perms: Perms.write, id: { scheme: 'world', id: 'anyone' } }];
const OMITTED = /"data":null,"dataOmitted":true,"reason":"acl"}$/;

describe('MQTT bridge and ACLs', () => {
  afterEach(cleanUp);

  test('private data is omitted, and an ACL change updates the state without an event', async () => {
    const { url } = await startAedes();
    const listener = await listen(url);
    const client = await new BridgedServer().start(url);
    await client.addAuth('digest', 'bob:pw');
    for (const [name, acl] of Object.entries({ OWNER, LOOPBACK, WRITE_ONLY })) {
      await client.create(`/${name}`, 'secret', { acl });
      await client.setData(`/${name}`, 'secret too');
      await awaitRetained(url, `picket/state/${name}`, OMITTED);
    }
    await client.create('/OWNER/child', 'open');
    await awaitRetained(url, 'picket/state/OWNER/child', /"data":"open"/);
    await client.setAcl('/OWNER/child', OWNER);
    await awaitRetained(url, 'picket/state/OWNER/child', /^$/);
    await client.create('/OWNER/secret', '', { acl: OWNER });
    await client.setAcl('/OWNER/child', OPEN_ACL_UNSAFE);
    await awaitRetained(url, 'picket/state/OWNER/child', /"data":"open"/);
    await client.delete('/OWNER/child');
    await listener.until('the deletion', () => listener.events().at(-1)?.event === 'deleted');
    const childEvents = listener.events().filter(({ path }) => path === '/OWNER/child');
    assert.deepEqual(
      childEvents.map(({ event }) => event),
      ['created', 'deleted'],
    );
    assert.doesNotMatch(JSON.stringify(listener.received), /secret|dataLength/);
  });

  test('publish=all and skipACL publish everything, and reverting removes the private data', async () => {
    const { url } = await startAedes();
    const server = new BridgedServer();
    const client = await server.start(url, 'picket.mqtt.publish=all');
    await client.create('/private', 'secret', { acl: LOOPBACK });
    await awaitRetained(url, 'picket/state/private', /"data":"secret"/);
    await awaitRetained(url, 'picket/cursor', /^(?!.*resync).*ensemble/);
    await server.start(url);
    await awaitRetained(url, 'picket/state/private', OMITTED);
    await awaitRetained(url, 'picket/cursor', /^(?!.*resync).*"acl"/);
    await server.start(url, 'skipACL=yes');
    await awaitRetained(url, 'picket/state/private', /"data":"secret"/);
  });

  test('queued data is omitted once its ACL is restricted', async () => {
    const { url } = await startAedes();
    const tree = new FakeTree();
    await startLeadingBridge(url, tree);
    const listener = await listen(url);
    // All in one event-loop iteration, so nothing is published in between.
    for (const path of ['/closed', '/deleted']) {
      tree.create(path, 'secret');
      tree.setPrivate(path, true);
    }
    tree.delete('/deleted');
    tree.create('/deleted', 'reborn');
    tree.set('/closed', 'secret at its commit');
    tree.set('/closed', 'opened');
    tree.setPrivate('/closed', false);
    await awaitCursor(url, tree.zxid);
    await listener.until('the last state', () =>
      listener.received.some((it) => /"opened"/.test(it.payload)),
    );
    assert.doesNotMatch(JSON.stringify(listener.received), /secret/);
    assert.deepEqual(
      listener.events().map(({ data, reason }) => data ?? reason),
      ['acl', 'acl', undefined, 'reborn', 'acl', 'acl'],
    );
  });

  test('a leader removes private data that a 0.2.0 leader retained', async () => {
    const { url } = await startAedes();
    const tree = new FakeTree();
    tree.create('/private', 'secret');
    tree.setPrivate('/private', true);
    for (const path of ['/private', '/gone']) {
      await retain(
        url,
        `picket/state${path}`,
        JSON.stringify({ path, czxid: '0x1', data: 'secret' }),
      );
    }
    const cursor = { zxid: '0x100000002', epoch: 1, sid: 2, ensemble: tree.id };
    await retain(url, 'picket/cursor', JSON.stringify(cursor));
    startBridge(url, tree, 1).lead(2, tree.zxid);
    await awaitRetained(url, 'picket/cursor', /"sid":1,"ensemble"/);
    const state = await readRetained(url, 'picket/state/#');
    assert.deepEqual([...state.keys()], ['picket/state/private']);
    assert.match(state.get('picket/state/private') ?? '', OMITTED);
  });
});
