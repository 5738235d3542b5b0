/** Allocation and lifetime of in-process clients. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { hasCode } from '../../../../node/client/session/client-error.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { connectInProcess } from '../../../../node/server/net/local/socket-pair.ts';
import {
  type Identity,
  type InProcessClient,
  InProcessClients,
} from '../../../../node/server/sessions/in-process-clients.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { runIterations, until } from '../../../helpers/system/processes.ts';

const IDLE_MS = 5 * 60_000;
const MAX = 4;
const WAIT_MS = 10_000;

/** A port that accepts every connection and never responds. */
class UnresponsivePort {
  readonly from: string[] = [];
  refusal: string | null = null;
  open = 0;

  connectOnBehalfOf(address: string) {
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

  claimPlace(): string | null {
    return this.refusal;
  }

  readonly timers = new ManualTimers();
}

let port: UnresponsivePort;
let pool: InProcessClients;

beforeEach(() => {
  port = new UnresponsivePort();
  pool = new InProcessClients({
    port,
    clientsMax: MAX,
    timers: port.timers,
    isRefused: () => false,
  });
});
afterEach(() => pool.close());

function identityAt(address: string, ...users: string[]): Identity {
  return { address, auth: users.map((auth) => ({ scheme: 'digest', auth })) };
}

function isThrottled(reason: RegExp): (error: unknown) => boolean {
  return (error) =>
    hasCode(error, ErrorCode.throttledOp) && reason.test(String((error.cause as Error).message));
}

/** Sends a request that never gets a reply. */
function makeBusy(client: InProcessClient): void {
  client.exists('/').catch(() => undefined);
}

test('each identity gets its own client, which is reused', () => {
  const identities = [
    identityAt('10.0.0.7'),
    identityAt('10.0.0.8'),
    identityAt('10.0.0.7', 'a:b'),
    identityAt('10.0.0.7', 'a:b', 'c:d'),
  ];
  const clients = identities.map((identity) => pool.clientFor(identity));
  assert.equal(new Set(clients).size, identities.length);
  assert.deepEqual(
    identities.map((identity) => pool.clientFor(identity)),
    clients,
  );
  assert.equal(pool.clientFor(identityAt('::ffff:10.0.0.8')), clients[1], 'the same address');
});

test('similar-looking credentials get different clients', () => {
  const [one, two] = [
    [{ scheme: 'digest', auth: 'a:b' }],
    [{ scheme: 'digest', auth: '["digest","a:b"]' }],
  ].map((auth) => pool.clientFor({ address: '10.0.0.7', auth }));
  assert.notEqual(one, two);
  assert.notEqual(
    pool.clientFor(identityAt('10.0.0.7', 'a:b', 'c:d')),
    pool.clientFor(identityAt('10.0.0.7', 'a:b,c:d')),
  );
});

test('a client connects from the address that it acts for', async () => {
  pool.clientFor(identityAt('10.0.0.7'));
  pool.clientFor(identityAt('::ffff:10.0.0.8'));
  pool.clientFor(identityAt('fe80::1'));
  await until('three connections', WAIT_MS, () => port.open === 3);
  assert.deepEqual(port.from, ['10.0.0.7', '10.0.0.8', 'fe80::1']);
});

test('an identity without a valid IP address is rejected', () => {
  for (const address of ['', 'localhost', '10.0.0', '10.0.0.7:80']) {
    assert.throws(
      () => pool.clientFor(identityAt(address)),
      (error) => hasCode(error, ErrorCode.badArguments),
    );
  }
  assert.equal(pool.size, 0);
});

test('an unused client is closed, unless it is busy', async () => {
  const idle = pool.clientFor(identityAt('10.0.0.7'));
  const busy = pool.clientFor(identityAt('10.0.0.8'));
  makeBusy(busy);
  port.timers.advance(IDLE_MS - 1);
  assert.equal(pool.clientFor(identityAt('10.0.0.9')).state, 'CONNECTING');
  assert.equal(pool.size, 3);
  port.timers.advance(1);
  assert.equal(pool.size, 2);
  await runIterations();
  assert.deepEqual([idle.state, busy.state], ['CLOSED', 'CONNECTING']);
  port.timers.advance(IDLE_MS);
  assert.equal(pool.size, 1, 'only the busy client remains');
  assert.equal(pool.clientFor(identityAt('10.0.0.8')), busy);
});

test('at the limit, a client of the address with the most clients is evicted', async () => {
  const first = pool.clientFor(identityAt('10.0.0.7'));
  const sameAddressClients = ['a:1', 'a:2', 'a:3'].map((user) =>
    pool.clientFor(identityAt('10.0.0.8', user)),
  );
  const [busy, ...others] = sameAddressClients;
  assert.ok(busy !== undefined);
  makeBusy(busy);
  pool.clientFor(identityAt('10.0.0.8', 'a:4'));
  await runIterations();
  assert.equal(pool.size, MAX);
  assert.equal(first.state, 'CONNECTING');
  assert.deepEqual(
    [busy, ...others].map(({ state }) => state),
    ['CONNECTING', 'CLOSED', 'CONNECTING'],
  );
});

test('if all clients are busy, a new one is refused immediately', () => {
  for (let n = 1; n <= MAX; n += 1) makeBusy(pool.clientFor(identityAt(`10.0.0.${n}`)));
  assert.throws(
    () => pool.clientFor(identityAt('10.0.0.9')),
    isThrottled(/4 in-process clients .* again later/),
  );
  assert.equal(pool.size, MAX);
  assert.equal(pool.clientFor(identityAt('10.0.0.1')).isBusy, true, 'an existing client is kept');
});

test('a connection that the port would refuse is refused immediately, with the reason', () => {
  port.refusal = 'this address already has 60 connections';
  assert.throws(
    () => pool.clientFor(identityAt('10.0.0.7')),
    isThrottled(/10\.0\.0\.7: .* has 60 conn/),
  );
  assert.equal(pool.size, 0);
  port.refusal = null;
  pool.clientFor(identityAt('10.0.0.7'));
  assert.equal(pool.size, 1);
});

test('close leaves no connections or timers, and refuses new clients', async () => {
  const client = pool.clientFor(identityAt('10.0.0.7'));
  const request = client.exists('/');
  await until('the connection', WAIT_MS, () => port.open === 1);
  await Promise.all([assert.rejects(request, { name: 'ConnectionLoss' }), pool.close()]);
  await runIterations();
  assert.equal(port.open, 0);
  assert.equal(port.timers.pendingCount, 0);
  assert.throws(() => pool.clientFor(identityAt('10.0.0.7')), { name: 'ConnectionLoss' });
});
