/** The handshakes between servers, on real sockets: who is admitted, and what each side reports. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import type net from 'node:net';
import { afterEach, before, describe, it } from 'node:test';
import tls from 'node:tls';
import { readClusterKey } from '../../../node/common/config/cluster-key.ts';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import { encodeInitialMessage, encodeProbe } from '../../../node/common/jute/initial-message.ts';
import { AuthStatus, encodeAuthPacket } from '../../../node/common/jute/quorum-auth.ts';
import { CLUSTER_TLS_STAGES } from '../../../node/core/boards/cluster-tls.ts';
import { openPeerSecurity } from '../../../node/server/main/peer-security.ts';
import type { Socket } from '../../../node/server/net/network.ts';
import type {
  PeerPortName,
  PeerSecurity,
} from '../../../node/server/net/peer/security/peer-security.ts';
import { HANDSHAKES_MAX } from '../../../node/server/net/peer/security/pending-handshakes.ts';
import { systemNetwork } from '../../../node/server/net/system-network.ts';
import { RawServer, RawSocket } from '../../helpers/net/raw-sockets.ts';
import { saslLines, secretFile, stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';
import {
  createCertificates,
  EXPIRED,
  NOT_YET_VALID,
  type TestCertificate,
  type TestCertificates,
} from '../../helpers/tls/certificates.ts';

const HOST = '127.0.0.1';
const GREETING = encodeInitialMessage(2, `${HOST}:1`);

const cleanups: Array<() => unknown> = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** One server's protection, with an echo service in place of the election or quorum port. */
class Peer {
  readonly log = new RecordingLog();
  readonly timers = new ManualTimers();
  readonly admitted: Socket[] = [];
  security!: PeerSecurity;
  port = 0;

  static async open(sid: number, lines: readonly string[]): Promise<Peer> {
    const peer = new Peer();
    const servers = [`1=${HOST}:1:2`, `2=${HOST}:3:4`, '3=pi3.example:5:6'];
    const text = ['dataDir=/data', 'clientPort=2181', ...servers.map((it) => `server.${it}`)];
    const { config } = loadConfig([...text, ...lines].join('\n'), {
      file: 'zoo.cfg',
      readText: (file) => (file.endsWith('myid') ? String(sid) : fs.readFileSync(file, 'utf8')),
    });
    peer.security = await openPeerSecurity(config, readClusterKey(config), peer.timers, peer.log);
    cleanups.push(() => peer.security.close());
    return peer;
  }

  static async listen(lines: readonly string[], name: PeerPortName = 'quorum'): Promise<Peer> {
    const peer = await Peer.open(1, lines);
    const network = peer.security.protect(systemNetwork, name);
    const server = network.createServer({ allowHalfOpen: false }, (socket) => {
      peer.admitted.push(socket);
      socket.on('error', () => undefined);
      // An unprotected port closes a connection that starts with TLS or SASL.
      socket.on('data', (chunk) => (chunk[0] === 0xff ? socket.write(chunk) : socket.destroy()));
      cleanups.push(() => socket.destroy());
    });
    await new Promise<void>((resolve) => server.listen({ host: HOST, port: 0 }, resolve));
    const address = server.address();
    peer.port = typeof address === 'object' ? (address?.port ?? 0) : 0;
    cleanups.push(() => server.close(() => undefined));
    return peer;
  }

  /** Whether `greeting` comes back. The connection stays open. */
  reaches(
    { port }: { readonly port: number },
    { name = 'quorum' as PeerPortName, sid = 1, host = HOST, greeting = GREETING } = {},
  ): Promise<boolean> {
    const socket = this.security.protect(systemNetwork, name).connect({ host, port, sid });
    cleanups.push(() => socket.destroy());
    socket.on('error', () => undefined);
    socket.once('connect', () => socket.write(greeting));
    return new Promise((resolve) => {
      socket.on('data', (chunk) => resolve(chunk.equals(greeting)));
      socket.on('close', () => resolve(false));
    });
  }

  get explanation(): string {
    return this.security.refusals.explanations.join();
  }

  get warnings(): string[] {
    return this.log.lines.filter((line) => line.startsWith('warn'));
  }

  async awaitWarning(pattern: RegExp): Promise<void> {
    await eventually(`a warning ${pattern}`, () => this.warnings.length > 0);
    assert.match(this.warnings.join('\n'), pattern);
    assert.equal(this.warnings.length, 1);
  }
}

/** How a server with `dialerLines` gets through to one with `listenerLines`. */
async function connection(dialerLines: string[], listenerLines: string[]): Promise<string> {
  const [dialer, listener] = [await Peer.open(2, dialerLines), await Peer.listen(listenerLines)];
  if (!(await dialer.reaches(listener))) return 'none';
  assert.equal(dialer.security.isEncrypted, listener.security.isEncrypted);
  return dialer.security.isEncrypted === true ? 'tls' : 'plain';
}

/** One row for each dialer, one column for each listener. */
async function connections(configs: readonly string[][]): Promise<string[]> {
  const rows: string[] = [];
  for (const dialer of configs) {
    const row = await Promise.all(configs.map((listener) => connection(dialer, listener)));
    rows.push(row.join(' '));
  }
  return rows;
}

async function isAdmittedWith(listener: Peer, options: tls.ConnectionOptions): Promise<boolean> {
  const address = { host: HOST, port: listener.port };
  const caller = new RawSocket(tls.connect({ ...address, rejectUnauthorized: false, ...options }));
  caller.write(GREETING);
  await eventually('an echo or a close', () => caller.isClosed || caller.received.length > 0);
  caller.socket.destroy();
  return listener.admitted.length > 0;
}

/** The first TLS record of a server with these settings. */
async function recordClientHello(lines: readonly string[]): Promise<Buffer> {
  const recorder = await RawServer.listen();
  void (await Peer.open(2, lines)).reaches(recorder);
  await eventually('a ClientHello', () => (recorder.accepted[0]?.received.length ?? 0) > 0);
  await recorder.close();
  return recorder.accepted[0]?.received ?? assert.fail();
}

let certificates: TestCertificates;
before(async () => {
  certificates = await createCertificates();
});

describe('TLS with the cluster key', () => {
  const REQUIRE = stageLines('require');

  it('connects the same and adjacent stages in both directions', async () => {
    assert.deepEqual(await connections(CLUSTER_TLS_STAGES.map((it) => stageLines(it))), [
      'plain plain plain none',
      'plain plain plain none',
      'none tls tls tls',
      'none tls tls tls',
    ]);
  });

  it('accepts the second key, but never dials with it', async () => {
    const second = `picket.cluster.secondKeyFile=${secretFile('next')}`;
    const [rotating, rotated] = [[...REQUIRE, second], stageLines('require', 'next')];
    assert.equal(await connection(rotated, rotating), 'tls');
    assert.equal(await connection(REQUIRE, rotating), 'tls');
    assert.equal(await connection(rotating, rotated), 'none');
  });

  it('explains a different key once on each side, until it stops recurring', async () => {
    const listener = await Peer.listen(REQUIRE);
    const dialer = await Peer.open(2, stageLines('require', 'other'));
    for (let i = 0; i < 3; i += 1) assert.equal(await dialer.reaches(listener), false);
    await listener.awaitWarning(/127\.0\.0\.1:\d+: it has a different cluster key/);
    await dialer.awaitWarning(/cannot connect to server 1: the cluster key differs/);
    assert.match(dialer.explanation, /the cluster key differs/);
    dialer.timers.advance(10_000);
    assert.equal(dialer.explanation, '');
  });

  it('blames the stage only if the other server keeps closing the connection', async () => {
    const [dialer, listener] = [await Peer.open(2, REQUIRE), await Peer.listen([])];
    await dialer.reaches(listener);
    assert.deepEqual(dialer.warnings, []);
    dialer.timers.advance(1000);
    await dialer.reaches(listener);
    await dialer.awaitWarning(/TLS with the cluster key is not accepted there/);
  });

  it('fails if a connection is diverted to another server or port', async () => {
    const [dialer, listener] = [await Peer.open(2, REQUIRE), await Peer.listen(REQUIRE)];
    assert.equal(await dialer.reaches(listener, { sid: 3 }), false);
    assert.equal(await dialer.reaches(listener, { name: 'election' }), false);
    assert.match(dialer.explanation, /servers 1 and 3: another server or port answers there/);
    assert.equal(listener.admitted.length, 0);
  });

  it("refuses callers with no key, a certificate, or only the key's identity", async () => {
    const hello = await recordClientHello(REQUIRE);
    const identity = /picket-cluster-key\/\w+\/1\//.exec(hello.toString('latin1'))?.[0] ?? '';
    const listener = await Peer.listen([
      ...REQUIRE,
      ...certificates.storeLines(),
      'sslQuorum=true',
    ]);
    const attempts: tls.ConnectionOptions[] = [
      {},
      certificates.board,
      { ...certificates.board, ALPNProtocols: [identity] },
      { pskCallback: () => ({ identity, psk: Buffer.alloc(32) }) },
    ];
    for (const options of attempts) assert.equal(await isAdmittedWith(listener, options), false);
    assert.ok(listener.log.count(/it did not prove that it has the cluster key/) > 0);
    assert.ok(await (await Peer.open(2, REQUIRE)).reaches(listener));
  });

  it('does not trust a listener that shows a certificate instead of the key', async () => {
    const server = tls.createServer(certificates.board, (socket) => socket.pipe(socket));
    await once(server.listen(0, HOST), 'listening');
    cleanups.push(() => server.close());
    const { port } = server.address() as net.AddressInfo;
    assert.equal(await (await Peer.open(2, REQUIRE)).reaches({ port }), false);
  });

  it('admits a server while stalled handshakes hold every slot, and then ends them', async () => {
    const hello = await recordClientHello(REQUIRE);
    const listener = await Peer.listen(REQUIRE);
    const openings = [Buffer.alloc(0), hello.subarray(0, 20), hello];
    const stalled: RawSocket[] = [];
    for (let i = 0; i < HANDSHAKES_MAX + 10; i += 1) {
      stalled.push(await RawSocket.connect(listener.port));
      stalled[i]?.write(openings[i % openings.length] ?? '');
    }
    assert.ok(await (await Peer.open(2, REQUIRE)).reaches(listener));
    const countOpen = (): number => stalled.filter(({ isClosed }) => !isClosed).length;
    await eventually('evictions', () => countOpen() === HANDSHAKES_MAX - 1);
    listener.timers.advance(5000);
    await eventually('the deadline', () => countOpen() === 0);
    assert.equal(listener.admitted.length, 1);
    assert.equal(listener.admitted[0]?.destroyed, false);
  });

  it('warms up with a handshake to its own election port', async () => {
    const listener = await Peer.listen(stageLines('accept'), 'election');
    await eventually('the warm-up', () => listener.admitted.length === 1);
    await eventually('its end', () => listener.security.isEncrypted === undefined);
    assert.deepEqual(listener.log.lines, []);
  });
});

describe('sslQuorum', () => {
  const sslQuorum = (board?: TestCertificate): string[] => [
    ...certificates.storeLines(board),
    'sslQuorum=true',
  ];

  it("connects the adjacent steps of ZooKeeper's migration", async () => {
    const unified = [...certificates.storeLines(), 'portUnification=true'];
    const steps = [[], unified, [...unified, 'sslQuorum=true'], sslQuorum()];
    assert.deepEqual(await connections(steps), [
      'plain plain plain none',
      'plain plain plain none',
      'none tls tls tls',
      'none tls tls tls',
    ]);
  });

  it('leads to the cluster key without any plain connection', async () => {
    const stages = CLUSTER_TLS_STAGES.map((it) => [...sslQuorum(), ...stageLines(it)]);
    assert.deepEqual(await connections([[], ...stages]), [
      'plain none none none none',
      'none tls tls tls none',
      'none tls tls tls none',
      'none none tls tls tls',
      'none none tls tls tls',
    ]);
  });

  it('refuses expired, future and foreign certificates on both sides', async () => {
    const { boardCa, foreignCa } = certificates;
    const cases = [
      [await boardCa.board('pi', { validity: EXPIRED }), /CN=pi expired on .* date is 2/],
      [await boardCa.board('pi', { validity: NOT_YET_VALID }), /CN=pi is not valid before .* date/],
      [await foreignCa.board('pi'), /CN=pi was issued by CN=foreign CA/],
    ] as const;
    for (const [board, pattern] of cases) {
      const [good, bad] = [await Peer.listen(sslQuorum()), await Peer.listen(sslQuorum(board))];
      const [goodDialer, badDialer] = [
        await Peer.open(2, sslQuorum()),
        await Peer.open(2, sslQuorum(board)),
      ];
      assert.equal(await badDialer.reaches(good), false);
      await good.awaitWarning(pattern);
      assert.equal(good.admitted.length, 0);
      assert.equal(await goodDialer.reaches(bad), false);
      assert.match(goodDialer.explanation, pattern);
      badDialer.timers.advance(1000);
      await badDialer.reaches(good);
      assert.match(badDialer.explanation, /this server's certificate (expired|is not)/);
    }
  });

  it('refuses a caller without a certificate, unless clientAuth allows it', async () => {
    assert.equal(await isAdmittedWith(await Peer.listen(sslQuorum()), {}), false);
    const lenient = await Peer.listen([...sslQuorum(), 'ssl.quorum.clientAuth=want']);
    assert.equal(await isAdmittedWith(lenient, {}), true);
  });

  it('checks a certificate against the server line of the claimed id', async () => {
    const claims = async (hosts: string[], ...lines: string[]): Promise<boolean[]> => {
      const listener = await Peer.listen([...sslQuorum(), ...lines]);
      const board = await certificates.boardCa.board('pi', { hosts });
      assert.ok(await (await Peer.open(2, sslQuorum(board))).reaches(listener));
      return [2, 3, 9, null].map((sid) => listener.admitted[0]?.checkClaimedSid?.(sid) === null);
    };
    assert.deepEqual(await claims([HOST]), [true, false, true, true]);
    assert.deepEqual(await claims(['pi3.example']), [false, true, true, true]);
    // A reverse lookup of the caller's address would find this name.
    assert.deepEqual(await claims(['localhost']), [false, false, false, false]);
    assert.deepEqual(await claims(['localhost'], 'fips-mode=true'), [false, false, false, false]);
    const unchecked = await claims(['localhost'], 'ssl.quorum.clientHostnameVerification=false');
    assert.deepEqual(unchecked, [true, true, true, true]);
  });

  it('checks the host that it dialed', async () => {
    const board = await certificates.boardCa.board('pi', { hosts: ['pi3.example'] });
    const [dialer, listener] = [
      await Peer.open(2, sslQuorum()),
      await Peer.listen(sslQuorum(board)),
    ];
    assert.equal(await dialer.reaches(listener), false);
    assert.match(dialer.explanation, /not valid for 127\.0\.0\.1, only for pi3\.example/);
  });

  it('dials with a renewed certificate without a restart', async () => {
    const board = await certificates.boardCa.board('pi', { validity: EXPIRED });
    const [dialer, listener] = [
      await Peer.open(2, sslQuorum(board)),
      await Peer.listen(sslQuorum()),
    ];
    fs.copyFileSync(certificates.board.file, board.file);
    assert.equal(await dialer.reaches(listener), false);
    dialer.timers.advance(10_000);
    await eventually('the reload', () => dialer.log.count(/reloaded/) === 1);
    assert.ok(await dialer.reaches(listener));
    assert.equal(dialer.explanation, '');
  });

  it('prevents startup with unusable stores, unlike portUnification', async () => {
    const stores = [...certificates.storeLines(), 'ssl.quorum.keyStore.location=/no/such.pem'];
    const reason = /sslQuorum is true, but ssl\.quorum\.keyStore\.location: \/no\/such\.pem/;
    await assert.rejects(Peer.open(1, [...stores, 'sslQuorum=true']), reason);
    const listener = await Peer.listen([...stores, 'portUnification=true']);
    await listener.awaitWarning(/portUnification has no effect/);
    assert.ok(await (await Peer.open(2, [])).reaches(listener));
  });
});

describe('SASL between servers', () => {
  for (const name of ['quorum', 'election'] as const) {
    it(`connects adjacent steps on the ${name} port`, async () => {
      const rows: string[] = [];
      for (const dialerStep of [0, 1, 2, 3]) {
        const dialer = await Peer.open(2, saslLines(dialerStep));
        const row = [1, 2, 3].map(async (step) => {
          const listener = await Peer.listen(saslLines(step), name);
          const reached = dialer.reaches(listener, { name });
          if (name === 'quorum' || dialerStep >= 2) return await reached;
          // Without SASL, the first vote shows that no login will follow.
          const caller = await RawSocket.connect(listener.port);
          cleanups.push(() => caller.socket.destroy());
          caller.write(Buffer.concat([GREETING, Buffer.of(0)]));
          await eventually('an answer', () => caller.received.length > 0);
          return caller.received[0] === GREETING[0];
        });
        rows.push((await Promise.all(row)).join(' '));
      }
      assert.deepEqual(rows, [
        'true true false',
        'true true false',
        'true true true',
        'true true true',
      ]);
    });
  }

  it('explains a missing login, a wrong password and a listener without SASL', async () => {
    const cases = [
      [saslLines(1), /SASL is required there/, /it did not log in/],
      [saslLines(2, 'guess'), /SASL failed: login rejected/, /SASL login failed: .*password/],
    ] as const;
    for (const [lines, explanation, warning] of cases) {
      const [dialer, listener] = [await Peer.open(2, lines), await Peer.listen(saslLines(3))];
      assert.equal(await dialer.reaches(listener), false);
      await dialer.awaitWarning(explanation);
      await listener.awaitWarning(warning);
      assert.equal(listener.admitted.length, 0);
    }
    const [dialer, listener] = [
      await Peer.open(2, saslLines(2)),
      await Peer.listen([], 'election'),
    ];
    assert.equal(await dialer.reaches(listener, { name: 'election' }), false);
    assert.match(dialer.explanation, /SASL is not enabled there/);
  });

  it('does not trust a listener that only claims success', async () => {
    const impostor = await RawServer.listen();
    cleanups.push(() => impostor.close());
    const reached = (await Peer.open(2, saslLines(2))).reaches(impostor);
    await eventually('the dial', () => impostor.accepted.length === 1);
    const challenge = 'realm="zk-quorum-sasl-md5",nonce="n",charset=utf-8,algorithm=md5-sess';
    const packets = [
      encodeAuthPacket(AuthStatus.inProgress, Buffer.from(challenge)),
      encodeAuthPacket(AuthStatus.success, Buffer.from(`rspauth=${'0'.repeat(32)}`)),
    ];
    impostor.accepted[0]?.write(Buffer.concat([...packets, GREETING]));
    assert.equal(await reached, false);
  });

  it('admits silent callers, probes and failed logins while it is optional', async () => {
    const listener = await Peer.listen(saslLines(2), 'election');
    const plain = await Peer.open(2, []);
    assert.ok(await plain.reaches(listener, { greeting: encodeProbe() }));
    let isReached = false;
    void plain.reaches(listener).then((result) => (isReached = result));
    await eventually('the silent caller', () => {
      listener.timers.advance(50);
      return isReached;
    });
    await (await Peer.open(2, saslLines(2, 'guess'))).reaches(listener, { name: 'election' });
    await listener.awaitWarning(/accepted .* wrong password, but it is not required/);
    assert.equal(listener.admitted.length, 3);
  });

  it('runs inside TLS', async () => {
    const lines = [...stageLines('require'), ...saslLines(3)];
    assert.equal(await connection(lines, lines), 'tls');
    assert.equal(await connection(stageLines('require'), lines), 'none');
  });
});
