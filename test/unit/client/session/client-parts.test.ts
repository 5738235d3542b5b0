/** The parts of the client that need no connection: paths, errors, rotation, watches, create. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  hasCode,
  MultiError,
  ZooKeeperError,
} from '../../../../node/client/session/client-error.ts';
import {
  pathProblem,
  prependChroot,
  stripChroot,
} from '../../../../node/client/session/client-path.ts';
import { createRequest } from '../../../../node/client/session/create-request.ts';
import { HostRotation, shuffleItems } from '../../../../node/client/session/host-rotation.ts';
import { type WatchEvent, WatchRegistry } from '../../../../node/client/session/watch-registry.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { validatePath } from '../../../../node/core/tree/path.ts';

test('invalid paths get the same messages as in ZooKeeper', () => {
  const assertInvalid = (path: string, cause: string) =>
    assert.equal(pathProblem(path), `Invalid path string "${path}" caused by ${cause}`);
  assert.equal(pathProblem(''), 'Path length must be > 0');
  assert.equal(pathProblem('a'), 'Path must start with / character');
  assert.equal(pathProblem('/a/'), 'Path must not end with / character');
  assertInvalid('/a//b', 'empty node name specified @3');
  assertInvalid('/a/../b', 'relative paths not allowed @4');
  assertInvalid('/a/.', 'relative paths not allowed @3');
  assertInvalid('/a\u0000', 'null character not allowed @2');
  assertInvalid('/a\u001f', 'invalid character @2');
  assertInvalid('/\ud800', 'invalid character @1');
});

test('client and server agree on every kind of path', () => {
  const pieces = ['', '/', '.', '..', 'a', '...', '\u0000', '\u0020', '\u007f', '\ue000', '\uffff'];
  for (const a of pieces) {
    for (const b of pieces) {
      for (const c of pieces) {
        for (const isSequential of [false, true]) {
          const path = `/${a}${b}/${c}`;
          assert.equal(
            pathProblem(path, isSequential) === undefined,
            validatePath(path, isSequential) === null,
            JSON.stringify({ path, isSequential }),
          );
        }
      }
    }
  }
});

test('prepending and stripping a chroot round-trips', () => {
  for (const path of ['/', '/a', '/a/b']) {
    assert.equal(stripChroot('/app', prependChroot('/app', path)), path);
    assert.equal(stripChroot('', prependChroot('', path)), path);
  }
  assert.equal(prependChroot('/app', '/'), '/app');
  assert.equal(prependChroot('/app', '/a'), '/app/a');
  assert.equal(stripChroot('/app', '/apple'), '/apple');
});

test('errors carry code, name, path and the message of the Java client', () => {
  const error = new ZooKeeperError(ErrorCode.noNode, '/a');
  assert.equal(error.message, 'KeeperErrorCode = NoNode for /a');
  assert.deepEqual([error.name, error.code, error.path], ['NoNode', -101, '/a']);
  assert.ok(hasCode(error, ErrorCode.noNode) && !hasCode(error, ErrorCode.nodeExists));
  const messages = new Map([
    [ErrorCode.notEmpty, 'Directory not empty'],
    [ErrorCode.invalidAcl, 'InvalidACL'],
    [ErrorCode.sessionExpired, 'Session expired'],
    [-9999, 'Unknown error -9999'],
  ]);
  for (const [code, text] of messages) {
    assert.equal(new ZooKeeperError(code).message, `KeeperErrorCode = ${text}`);
  }
  assert.equal(new ZooKeeperError(ErrorCode.notEmpty).name, 'NotEmpty');
});

test('a failed multi identifies the failed operation, not the skipped ones', () => {
  const result = (err: number) => ({ type: -1, err, path: null, stat: null, results: null });
  const ops = ['/a', '/b', '/c'].map(
    (path) => ({ type: OpCode.delete, path, version: -1 }) as const,
  );
  const error = MultiError.of(ops, [0, -101, -2].map(result));
  assert.deepEqual([error?.index, error?.name, error?.path], [1, 'NoNode', '/b']);
  assert.equal(MultiError.of(ops, [0, 0, 0].map(result)), undefined);
  assert.equal(MultiError.of(ops, [-2, -2, -2].map(result))?.code, -2);
});

test('each server is tried without delay, then the backoff doubles up to a second', () => {
  const hosts = ['a', 'b'].map((host) => ({ host, port: 1 }));
  const rotation = new HostRotation(hosts, () => 1);
  const attempts = Array.from({ length: 14 }, () => rotation.next());
  assert.deepEqual(
    attempts
      .slice(0, 5)
      .map(({ host }) => host.host)
      .join(''),
    'ababa',
  );
  assert.deepEqual(
    attempts.map(({ delayMs }) => delayMs),
    [0, 0, 100, 100, 200, 200, 400, 400, 800, 800, 1000, 1000, 1000, 1000],
  );
  rotation.reset();
  assert.deepEqual(rotation.next(), { host: hosts[0], delayMs: 0 });
  const withoutJitter = new HostRotation(hosts, () => 0);
  assert.deepEqual(
    [1, 2, 3].map(() => withoutJitter.next().delayMs),
    [0, 0, 50],
  );
});

test('an event fires each matching one-shot watcher once', () => {
  const registry = new WatchRegistry();
  const calls: string[] = [];
  const [a, b] = [() => calls.push('a'), () => calls.push('b')];
  const fire = (type: WatchEvent['type'], path: string) => {
    calls.length = 0;
    for (const watcher of registry.take({ type, path })) watcher({ type, path });
    return calls.join('');
  };
  registry.add('data', '/x', a);
  registry.add('child', '/x', a);
  registry.add('child', '/x', b);
  registry.add('exist', '/y', b);
  assert.equal(fire('NodeChildrenChanged', '/y'), '');
  assert.equal(fire('NodeDataChanged', '/x'), 'a');
  assert.equal(fire('NodeDataChanged', '/x'), '');
  assert.equal(fire('NodeDeleted', '/x'), 'ab');
  assert.equal(fire('NodeCreated', '/y'), 'b');
  assert.deepEqual(registry.batches(100), []);
});

test('persistent watches fire repeatedly, and recursive ones also for descendants', () => {
  const registry = new WatchRegistry();
  const [persistentWatcher, recursiveWatcher] = [() => undefined, () => undefined];
  registry.add('persistent', '/x', persistentWatcher);
  registry.add('recursive', '/x', recursiveWatcher);
  const take = (type: WatchEvent['type'], path: string) => registry.take({ type, path });
  for (let round = 0; round < 2; round += 1) {
    assert.deepEqual(take('NodeDataChanged', '/x'), [persistentWatcher, recursiveWatcher]);
    assert.deepEqual(take('NodeChildrenChanged', '/x'), [persistentWatcher]);
    assert.deepEqual(take('NodeDeleted', '/x/a/b'), [recursiveWatcher]);
    assert.deepEqual(take('NodeCreated', '/xa'), []);
  }
  registry.add('recursive', '/', recursiveWatcher);
  assert.deepEqual(take('NodeCreated', '/xa'), [recursiveWatcher]);
});

test('removing a group of watches returns the event for each watcher', () => {
  const registry = new WatchRegistry();
  const [a, b] = [() => undefined, () => undefined];
  for (const kind of ['data', 'exist', 'child', 'persistent', 'recursive'] as const) {
    registry.add(kind, '/x', a);
  }
  registry.add('data', '/x', b);
  assert.deepEqual(registry.remove('children', '/y'), []);
  assert.ok(registry.has('data', '/x', b) && !registry.has('children', '/x', b));
  assert.deepEqual(registry.remove('data', '/x', b), [{ type: 'DataWatchRemoved', watchers: [b] }]);
  assert.ok(registry.has('data', '/x') && !registry.has('data', '/x', b));
  assert.deepEqual(registry.remove('persistent', '/x'), [
    { type: 'PersistentWatchRemoved', watchers: [a] },
  ]);
  assert.ok(!registry.has('persistent', '/x') && registry.has('persistentRecursive', '/x'));
  assert.deepEqual(registry.remove('any', '/x'), [
    { type: 'DataWatchRemoved', watchers: [a] },
    { type: 'ChildWatchRemoved', watchers: [a] },
    { type: 'PersistentWatchRemoved', watchers: [a] },
  ]);
  assert.deepEqual(registry.batches(100), []);
});

test('watches are sent again in batches of bounded size', () => {
  const registry = new WatchRegistry();
  for (const path of ['/1', '/2', '/3']) registry.add('data', path, () => undefined);
  registry.add('child', '/4', () => undefined);
  registry.add('recursive', '/5', () => undefined);
  const emptyLists = {
    ...{ dataWatches: [], existWatches: [], childWatches: [] },
    ...{ persistentWatches: [], recursiveWatches: [] },
  };
  assert.deepEqual(registry.batches(12), [
    { ...emptyLists, dataWatches: ['/1', '/2'] },
    { ...emptyLists, dataWatches: ['/3'], childWatches: ['/4'] },
    { ...emptyLists, recursiveWatches: ['/5'] },
  ]);
});

test('a create uses the op code for its mode', () => {
  const types = [0, 1, 2, 3, 4, 5, 6].map(
    (flags) => createRequest(OpCode.create2, '/a', 'x', { flags }).type,
  );
  assert.deepEqual(types, [15, 15, 15, 15, 19, 21, 21]);
  const plain = createRequest(OpCode.create, '/a', null, {});
  assert.deepEqual([plain.type, plain.flags, plain.data], [OpCode.create, 0, null]);
});

test('shuffling keeps every item', () => {
  const items = [1, 2, 3, 4, 5, 6, 7, 8];
  assert.deepEqual(shuffleItems(items).sort(), items);
});
