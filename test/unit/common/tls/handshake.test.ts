import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { describe, it } from 'node:test';
import tls from 'node:tls';
import type { AcceptResult } from '../../../../node/common/tls/acceptor.ts';
import { defaultSuites } from '../../../../node/common/tls/context-options.ts';
import { dialOptions, dialTls } from '../../../../node/common/tls/dial.ts';
import { explainValidity, peerChain } from '../../../../node/common/tls/explain.ts';
import {
  createCertificates,
  createTestAuthority,
  EXPIRED,
  NOT_YET_VALID,
  type TestCertificate,
} from '../../../helpers/tls/certificates.ts';
import {
  credentialsOf,
  type EchoPort,
  exchange,
  openEchoPort,
  type TlsKeys,
  tryCredentials,
} from '../../../helpers/tls/handshakes.ts';

const { board, client, boardCa, clientCa, foreignCa, bundleFile } = await createCertificates();

function serverWith({ file }: TestCertificate, keys: TlsKeys = {}) {
  return credentialsOf({ 'keyStore.location': file, 'trustStore.location': bundleFile, ...keys });
}

function callerWith(certificate: TestCertificate | undefined, keys: TlsKeys = {}) {
  const stores = { 'keyStore.location': certificate?.file, 'trustStore.location': boardCa.file };
  return credentialsOf({ ...stores, ...keys });
}

const credentials = await serverWith(board);

function summary(result: AcceptResult): string {
  if (result.kind === 'refused') return `${result.cause}: ${result.reason}`;
  return result.kind === 'plain' ? 'plain' : `tls ${result.subject} ${result.keyIdentity}`;
}

/** What the listener and the caller each saw. */
async function meet(port: EchoPort, connect: () => net.Socket): Promise<[string, string]> {
  return await Promise.all([port.nextResult().then(summary), exchange(connect())]);
}

async function call(port: EchoPort, certificate?: TestCertificate, keys: TlsKeys = {}) {
  const caller = await callerWith(certificate, keys);
  return await meet(port, () => dialTls(caller, { host: port.host, port: port.port }));
}

for (const version of ['TLSv1.2', 'TLSv1.3']) {
  const keys = { enabledProtocols: version };
  describe(`a ${version} listener`, () => {
    it('refuses missing, foreign and outdated certificates, and says why', async (t) => {
      const port = await openEchoPort(t, { credentials });
      // The year may end during the test.
      const years = [0, 3_600_000].map((ms) => new Date(Date.now() + ms).getUTCFullYear());
      const today = `this machine's date is (${years.join('|')})-`;
      const cases: Array<[TestCertificate | undefined, string]> = [
        [undefined, 'it sent no certificate'],
        [
          await foreignCa.client('eve'),
          'CN=eve was issued by CN=foreign CA.*, which is not trusted',
        ],
        [await clientCa.client('old', { validity: EXPIRED }), `CN=old expired on .*, and ${today}`],
        [
          await clientCa.client('new', { validity: NOT_YET_VALID }),
          `CN=new is not valid before .*${today}`,
        ],
        [await foreignCa.client('both', { validity: NOT_YET_VALID }), 'its certificate CN=both'],
      ];
      for (const [certificate, reason] of cases) {
        const [verdict, response] = await call(port, certificate, keys);
        assert.match(verdict, new RegExp(`^handshake: .*${reason}[^\n]*$`));
        assert.doesNotMatch(response, /ping/);
      }
      assert.deepEqual(await call(port, client, keys), ['tls CN=client undefined', 'ping']);
      assert.equal(port.acceptor.pendingCount, 0);
    });

    it('with want, admits a caller without a certificate but not one with a bad one', async (t) => {
      const port = await openEchoPort(t, { credentials, clientAuth: 'want' });
      assert.deepEqual(await call(port, undefined, keys), ['tls undefined undefined', 'ping']);
      assert.deepEqual(await call(port, client, keys), ['tls CN=client undefined', 'ping']);
      assert.match((await call(port, await foreignCa.client('eve'), keys))[0], /^handshake/);
    });

    it("leaves the caller's issuers with the connection, which frees them", async (t) => {
      const trustsLeaf = await serverWith(board, { 'trustStore.location': client.certFile });
      const port = await openEchoPort(t, { credentials: trustsLeaf });
      const caller = await callerWith(client, keys);
      const socket = dialTls(caller, { host: port.host, port: port.port });
      const result = await port.nextResult();
      assert.ok(result.kind === 'tls', summary(result));
      assert.deepEqual(peerChain(result.socket).map(String), caller.current.chain.map(String));
      assert.equal(await exchange(socket), 'ping');
    });

    it('with none, gives nobody an identity', async (t) => {
      const port = await openEchoPort(t, { credentials, clientAuth: 'none' });
      assert.deepEqual(await call(port, client, keys), ['tls undefined undefined', 'ping']);
    });

    it('never resumes a session, so that none gains an identity', async (t) => {
      const port = await openEchoPort(t, { credentials, clientAuth: 'want' });
      const target = { host: port.host, port: port.port };
      const first = dialTls(await callerWith(client, keys), target);
      const [[session]] = await Promise.all([once(first, 'session'), exchange(first)]);
      const anonymous = dialOptions(await callerWith(undefined, keys), port.host);
      const seen = await meet(port, () => tls.connect({ ...anonymous, ...target, session }));
      assert.deepEqual(seen, ['tls undefined undefined', 'ping']);
    });
  });
}

describe('a dialer', () => {
  it('explains what is wrong with the server, and sends it nothing', async (t) => {
    const oldCa = await createTestAuthority('old CA', EXPIRED);
    const cases: Array<[TestCertificate, RegExp, TlsKeys?]> = [
      [await foreignCa.board('b'), /CN=b was issued by CN=foreign CA.*, .* ssl\.trustStore/],
      [await boardCa.board('b', { validity: EXPIRED }), /CN=b expired on .*; renew it$/],
      [await boardCa.board('b', { hosts: ['pi9'] }), /not valid for 127\.0\.0\.1, only for pi9/],
      [await boardCa.client('b'), /CN=b does not allow serverAuth/],
      [
        await oldCa.board('b'),
        /CN=b depends on CN=old CA.*, which expired/,
        { 'trustStore.location': oldCa.file },
      ],
    ];
    for (const [certificate, reason, keys] of cases) {
      const port = await openEchoPort(t, { credentials: await serverWith(certificate) });
      const [, response] = await call(port, client, keys);
      assert.match(response, /^error: its certificate [^\n]*$/);
      assert.match(response, reason);
    }
  });

  it('checks the issuer even without hostnameVerification', async (t) => {
    const keys = { hostnameVerification: 'false' };
    for (const [authority, response] of [
      [boardCa, /^ping$/],
      [foreignCa, /^error/],
    ] as const) {
      const certificate = await authority.board('b', { hosts: ['pi9'] });
      const port = await openEchoPort(t, { credentials: await serverWith(certificate) });
      assert.match((await call(port, client, keys))[1], response);
    }
  });

  it('trusts a certificate that is itself in the trust store, as Java does', async (t) => {
    const pinned = await serverWith(board, { 'trustStore.location': client.certFile });
    const port = await openEchoPort(t, { credentials: pinned });
    const keys = { 'trustStore.location': board.certFile };
    assert.equal((await call(port, client, keys))[1], 'ping');
    assert.match((await call(port, await clientCa.client('sibling'), keys))[0], /not trusted/);
  });

  it('does not trust the CA in its key store', async (t) => {
    const port = await openEchoPort(t, { credentials });
    const [, response] = await call(port, board, { 'trustStore.location': clientCa.file });
    assert.match(response, /not trusted here/);
  });

  it('learns that a certificate is required, which TLS 1.3 reports late', async (t) => {
    const [, response] = await call(await openEchoPort(t, { credentials }));
    assert.equal(response, 'error: it requires a certificate; set ssl.keyStore.location');
  });

  it('names the date of a board that booted in 1970', async () => {
    const validity = { notBefore: new Date('2025-03-01'), notAfter: new Date('2035-03-01') };
    const { current } = await serverWith(await boardCa.board('b', { validity }));
    assert.match(
      explainValidity(current.chain, 90_000) ?? '',
      /^is not valid before 2025-03-01 00:00 UTC, and .* date is 1970-01-01 00:01 UTC; set the clock$/,
    );
  });
});

describe('the first byte', () => {
  it('selects plain or TLS on a unified port, and no byte is lost', async (t) => {
    const port = await openEchoPort(t, { credentials, allowsPlain: true });
    assert.deepEqual(await meet(port, () => net.connect(port.port, port.host)), ['plain', 'ping']);
    assert.deepEqual(await call(port, client), ['tls CN=client undefined', 'ping']);
  });

  it('must start TLS on any other port', async (t) => {
    const port = await openEchoPort(t, { credentials });
    const [verdict, response] = await meet(port, () => net.connect(port.port, port.host));
    assert.match(verdict, /^plain: it does not use TLS/);
    assert.doesNotMatch(response, /ping/);
  });

  it('has a time limit, as has the handshake', async (t) => {
    const port = await openEchoPort(t, { credentials, timeoutMs: 20 });
    for (const hello of ['', '\x16\x03\x01']) {
      const socket = net.connect(port.port, port.host).on('error', () => undefined);
      socket.resume().write(hello);
      assert.match(summary(await port.nextResult()), /^timeout: .* in 20 ms$/);
      await new Promise((resolve) => socket.once('close', resolve));
    }
  });

  it('is awaited from a limited number of callers', async (t) => {
    const port = await openEchoPort(t, { credentials, pendingMax: 1 });
    const sockets = [1, 2].map(() => net.connect(port.port, port.host));
    assert.match(summary(await port.nextResult()), /^limit: 1 TLS handshakes/);
    for (const socket of sockets) socket.destroy();
    assert.match(summary(await port.nextResult()), /^closed/);
    assert.equal((await call(port, client))[1], 'ping');
  });
});

describe('a pre-shared key', () => {
  it('admits a caller beside certificates, but only if the handshake used it', async (t) => {
    const psk = randomBytes(32);
    const findKey = (identity: string) => (identity === 'k1' ? psk : undefined);
    const port = await openEchoPort(t, { credentials, findKey });
    const dial = (key: Buffer, identity: string, ciphers = 'TLS_AES_128_GCM_SHA256') =>
      meet(port, () =>
        tls.connect({
          ...{ host: port.host, port: port.port, ca: boardCa.cert, ciphers },
          pskCallback: () => ({ psk: key, identity }),
          checkServerIdentity: () => undefined,
        }),
      );
    assert.deepEqual(await dial(psk, 'k1'), ['tls undefined k1', 'ping']);
    assert.match((await dial(randomBytes(32), 'k1'))[0], /^handshake/);
    assert.match((await dial(psk, 'k2'))[0], /^handshake: it sent no certificate/);
    // With a SHA-384 suite, OpenSSL asks for the key and then ignores it.
    assert.match((await dial(randomBytes(32), 'k1', 'TLS_AES_256_GCM_SHA384'))[0], /^handshake/);
    assert.deepEqual(await call(port, client), ['tls CN=client undefined', 'ping']);
  });
});

describe('protocols and suites', () => {
  it("take Java's names, and a version without a listed suite is off", async (t) => {
    const cases = [
      ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'TLSv1.2'],
      ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', 'TLSv1.2'],
      ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'TLSv1.2'],
      ['TLS_CHACHA20_POLY1305_SHA256', 'TLSv1.3'],
    ];
    const anySuite = { key: client.key, cert: client.cert, ca: boardCa.cert, ciphers: 'HIGH' };
    for (const [suite, version] of cases) {
      const keys = { ciphersuites: `TLS_EMPTY_RENEGOTIATION_INFO_SCSV, ${suite}` };
      const { host, port } = await openEchoPort(t, { credentials: await serverWith(board, keys) });
      const socket = tls.connect({ host, port, ...anySuite });
      await once(socket, 'secureConnect');
      assert.deepEqual([socket.getCipher().standardName, socket.getProtocol()], [suite, version]);
      assert.equal(await exchange(socket), 'ping');
    }
    assert.match(String(await tryCredentials({ ciphersuites: 'ROT13' })), /no supported cipher/);
  });

  it('prefer X25519, and ChaCha20 on a CPU without AES', async (t) => {
    const { host, port } = await openEchoPort(t, { credentials });
    const socket = dialTls(await callerWith(client, { enabledProtocols: 'TLSv1.2' }), {
      host,
      port,
    });
    await once(socket, 'secureConnect');
    assert.equal((socket.getEphemeralKeyInfo() as tls.EphemeralKeyInfo).name, 'X25519');
    socket.destroy();
    assert.match(defaultSuites(false)[0] ?? '', /CHACHA20/);
    assert.match(defaultSuites(true)[0] ?? '', /AES_128_GCM/);
  });

  it('give ChaCha20 to a caller without AES, unless an order is configured', async (t) => {
    const ciphers = defaultSuites(false).join(':');
    const caller = { key: client.key, cert: client.cert, ca: boardCa.cert, ciphers };
    const ordered = await serverWith(board, { ciphersuites: defaultSuites(true).join() });
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      for (const server of [credentials, ordered]) {
        const { host, port } = await openEchoPort(t, { credentials: server });
        const socket = tls.connect({ host, port, maxVersion, ...caller });
        await once(socket, 'secureConnect');
        const { name } = socket.getCipher();
        assert.equal(await exchange(socket), 'ping');
        assert.match(name, server === ordered ? /AES/ : /CHACHA20/);
      }
    }
  });

  it('are named when the two sides have none in common', async (t) => {
    const port = await openEchoPort(t, {
      credentials: await serverWith(board, { protocol: 'TLSv1.3' }),
    });
    for (const line of await call(port, client, { enabledProtocols: 'TLSv1.2' })) {
      assert.match(line, /no common TLS version; compare ssl\.enabledProtocols/);
    }
  });
});
