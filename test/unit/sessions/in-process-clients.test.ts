/** Allocation and lifetime of in-process clients. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { hasCode } from '../../../node/client/client-error.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { connectInProcess } from '../../../node/net/local/socket-pair.ts';
import {
  type Identity,
  type InProcessClient,
  InProcessClients,
} from '../../../node/sessions/in-process-clients.ts';
import { ManualTimers, turns } from '../../helpers/net/ports.ts';

const IDLE_MS = 5 * 60_000;
const MAX = 4;

/** A port that accepts every connection and never responds. */
class SilentPort {
  readonly from: string[] = [];
  refusal: string | null = null;
  open = 0;

  connectFor(address: string) {
    this.from.push(address);
    const { timers } = this;
    const options = { remoteAddress: address, remotePort: 0, allowHalfOpen: false, timers };
    return connectInProcess(options, (socket) => {
      this.open += 1;
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.open -= 1;
      });
      socket.resume();
    });
  }

  refusalReason(): string | null {
    return this.refusal;
  }

  readonly timers = new ManualTimers();
}

let port: SilentPort;
let inner: InProcessClients;

beforeEach(() => {
  port = new SilentPort();
  inner = new InProcessClients({
    port,
    clientsMax: MAX,
    timers: port.timers,
    isRefused: () => false,
  });
});
afterEach(() => inner.close());

function at(address: string, ...users: string[]): Identity {
  return { address, auth: users.map((auth) => ({ scheme: 'digest', auth })) };
}

function isThrottled(reason: RegExp): (error: unknown) => boolean {
  return (error) =>
    hasCode(error, ErrorCode.throttledOp) && reason.test(String((error.cause as Error).message));
}

/** Sends a request that never gets a reply. */
function work(client: InProcessClient): void {
  client.exists('/').catch(() => undefined);
}

test('one identity has one client, and no two share one', () => {
  const identities = [
    at('10.0.0.7'),
    at('10.0.0.8'),
    at('10.0.0.7', 'a:b'),
    at('10.0.0.7', 'a:b', 'c:d'),
  ];
  const clients = identities.map((identity) => inner.clientFor(identity));
  assert.equal(new Set(clients).size, identities.length);
  assert.deepEqual(
    identities.map((identity) => inner.clientFor(identity)),
    clients,
  );
  assert.equal(inner.clientFor(at('::ffff:10.0.0.8')), clients[1], 'the same address');
});

test('similar-looking credentials get different clients', () => {
  const [one, two] = [
    [{ scheme: 'digest', auth: 'a:b' }],
    [{ scheme: 'digest', auth: '["digest","a:b"]' }],
  ].map((auth) => inner.clientFor({ address: '10.0.0.7', auth }));
  assert.notEqual(one, two);
  assert.notEqual(
    inner.clientFor(at('10.0.0.7', 'a:b', 'c:d')),
    inner.clientFor(at('10.0.0.7', 'a:b,c:d')),
  );
});

test('a client connects from the address that it acts for', async () => {
  inner.clientFor(at('10.0.0.7'));
  inner.clientFor(at('::ffff:10.0.0.8'));
  inner.clientFor(at('fe80::1'));
  await turns();
  assert.deepEqual(port.from, ['10.0.0.7', '10.0.0.8', 'fe80::1']);
});

test('without an address there is no client', () => {
  for (const address of ['', 'localhost', '10.0.0', '10.0.0.7:80']) {
    assert.throws(
      () => inner.clientFor(at(address)),
      (error) => hasCode(error, ErrorCode.badArguments),
    );
  }
  assert.equal(inner.size, 0);
});

test('an unused client is closed, unless it is busy', async () => {
  const idle = inner.clientFor(at('10.0.0.7'));
  const busy = inner.clientFor(at('10.0.0.8'));
  work(busy);
  port.timers.advance(IDLE_MS - 1);
  assert.equal(inner.clientFor(at('10.0.0.9')).state, 'CONNECTING');
  assert.equal(inner.size, 3);
  port.timers.advance(1);
  assert.equal(inner.size, 2);
  await turns();
  assert.deepEqual([idle.state, busy.state], ['CLOSED', 'CONNECTING']);
  port.timers.advance(IDLE_MS);
  assert.equal(inner.size, 1, 'only the busy client remains');
  assert.equal(inner.clientFor(at('10.0.0.8')), busy);
});

test('at the limit, a client of the address with the most clients is evicted', async () => {
  const first = inner.clientFor(at('10.0.0.7'));
  const guesses = ['a:1', 'a:2', 'a:3'].map((user) => inner.clientFor(at('10.0.0.8', user)));
  const [busy, ...others] = guesses;
  assert.ok(busy !== undefined);
  work(busy);
  inner.clientFor(at('10.0.0.8', 'a:4'));
  await turns();
  assert.equal(inner.size, MAX);
  assert.equal(first.state, 'CONNECTING');
  assert.deepEqual(
    [busy, ...others].map(({ state }) => state),
    ['CONNECTING', 'CLOSED', 'CONNECTING'],
  );
});

test('if all clients are busy, a new one is refused immediately', () => {
  for (let n = 1; n <= MAX; n += 1) work(inner.clientFor(at(`10.0.0.${n}`)));
  assert.throws(
    () => inner.clientFor(at('10.0.0.9')),
    isThrottled(/4 in-process clients .* again later/),
  );
  assert.equal(inner.size, MAX);
  assert.equal(inner.clientFor(at('10.0.0.1')).isBusy, true, 'an existing client is kept');
});

test('a connection that the port would refuse is refused immediately, with the reason', () => {
  port.refusal = 'this address already has 60 connections';
  assert.throws(() => inner.clientFor(at('10.0.0.7')), isThrottled(/10\.0\.0\.7: .* has 60 conn/));
  assert.equal(inner.size, 0);
  port.refusal = null;
  inner.clientFor(at('10.0.0.7'));
  assert.equal(inner.size, 1);
});

test('close leaves no connections or timers, and refuses new clients', async () => {
  const client = inner.clientFor(at('10.0.0.7'));
  const asked = client.exists('/');
  await turns();
  assert.equal(port.open, 1);
  await Promise.all([assert.rejects(asked, { name: 'ConnectionLoss' }), inner.close()]);
  await turns();
  assert.equal(port.open, 0);
  assert.equal(port.timers.pendingCount, 0);
  assert.throws(() => inner.clientFor(at('10.0.0.7')), { name: 'ConnectionLoss' });
});
