import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { inspect } from 'node:util';
import { readTls } from '../../../../node/common/config/keys/tls-keys.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { loadCredentials, RELOAD_INTERVAL_MS } from '../../../../node/common/tls/credentials.ts';
import { Der, FormatError } from '../../../../node/common/tls/der.ts';
import { subjectName } from '../../../../node/common/tls/names.ts';
import { readStore } from '../../../../node/common/tls/stores/read-store.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { encodeInAllForms } from '../../../helpers/commands/saved-forms.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { createCertificates } from '../../../helpers/tls/certificates.ts';
import { credentialsOf, type TlsKeys, tryCredentials } from '../../../helpers/tls/handshakes.ts';
import { assertStoresAgree, der, passwordOf, STORES_DIR } from '../../../helpers/tls/stores.ts';

const { directory, board, client, boardCa } = await createCertificates();
const fixture = (name: string): Buffer => fs.readFileSync(path.join(STORES_DIR, name));

function write(content: string | Buffer, name = 'store'): string {
  fs.writeFileSync(path.join(directory, name), content);
  return path.join(directory, name);
}

async function reasonFor(content: string | Buffer, keys: TlsKeys = {}): Promise<string> {
  return String(await tryCredentials({ 'keyStore.location': write(content), ...keys }));
}

/** Replaces the checksum of a JKS store, so that damage reaches the parser. */
function resealJks(bytes: Buffer): Buffer {
  const secret = Buffer.from('changeit', 'utf16le').swap16();
  const body = bytes.subarray(0, -20);
  const hash = createHash('sha1').update(secret).update('Mighty Aphrodite').update(body);
  return Buffer.concat([body, hash.digest()]);
}

describe('stores', () => {
  it('of OpenSSL and keytool are read by their content', () => assertStoresAgree(STORES_DIR));

  it('and password files work as editors and shells save them', async () => {
    const passwords = encodeInAllForms('changeit\n');
    for (const name of ['aes.pem', 'traditional.pem']) {
      for (const [form, bytes] of encodeInAllForms(fixture(name).toString())) {
        const { current } = await credentialsOf({
          'keyStore.location': write(bytes),
          'keyStore.password': 'the path takes precedence',
          'keyStore.passwordPath': write(passwords.get(form) ?? 'changeit', 'password'),
        });
        assert.equal(current.chain.length, 2, form);
      }
    }
  });

  it('in BER, with indefinite lengths and split strings, are read', async () => {
    const toBer = (node: Der): Buffer => {
      const { tag, content } = node;
      if (tag !== 0x04 && (tag & 0x20) === 0) return node.encoded;
      const halves = [content.subarray(0, 5), content.subarray(5)];
      const parts = tag === 0x04 ? halves.map((it) => der(tag, it)) : node.children.map(toBer);
      return Buffer.concat([Buffer.of(tag | 0x20, 0x80), ...parts, Buffer.of(0, 0)]);
    };
    const { keys } = await readStore(toBer(new Der(fixture('openssl.p12'))), 'changeit', true);
    assert.equal(keys.length, 1);
  });

  it('with a key, used as a trust store, do not make its issuer trusted', async () => {
    for (const name of ['java.jks', 'openssl.p12']) {
      const { certificates } = await readStore(fixture(name), 'changeit', false);
      assert.deepEqual(certificates.map(subjectName), ['CN=store']);
    }
  });

  it('name the key to set when the password is missing or wrong, but never the password', async () => {
    for (const name of ['aes.pem', 'traditional.pem', 'rc2.p12', 'java.jks']) {
      assert.match(
        await reasonFor(fixture(name)),
        /needs a password; set ssl\.keyStore\.password$/,
      );
      const empty = { 'keyStore.passwordPath': write('\n\n', 'empty') };
      assert.match(await reasonFor(fixture(name), empty), /password; write it into \S+empty$/);
      const reason = await reasonFor(fixture(name), { 'keyStore.password': 'hunter2' });
      assert.match(reason, /^ssl\.keyStore\.location: \S+ has a different password.*password$/);
      assert.doesNotMatch(reason, /hunter2/);
    }
  });

  it('that cannot be used, or are past a limit, are refused with the reason', async () => {
    const structure = der(0x30, der(0x30, Buffer.alloc(100, der(5))), der(4, Buffer.alloc(100)));
    const pbe = der(6, Buffer.from('2a864886f70d010c0103', 'hex'));
    const slow = der(
      0x30,
      pbe,
      der(0x30, der(4, Buffer.alloc(8)), der(2, Buffer.of(127, 0, 0, 0))),
    );
    const slowKey = der(0x30, slow, der(4, Buffer.alloc(8))).toString('base64');
    const label = 'ENCRYPTED PRIVATE KEY-----';
    const cases: Array<[string | Buffer, RegExp]> = [
      ['', /is empty/],
      ['0 certificates', /is not a PEM, PKCS12 or JKS store/],
      [board.cert, /has no private key/],
      [board.key + client.cert, /has no certificate that matches its private key/],
      [board.key + board.cert.slice(0, -40), /is damaged or incomplete/],
      [der(0x30, structure, structure), /is a BCFKS store/],
      [Buffer.from('cececece00000002', 'hex'), /is a JCEKS store/],
      [Buffer.alloc(1024 * 1024 + 1), /is larger than 1048576 bytes/],
      [board.cert.repeat(1001), /has more than 1000 entries/],
      [
        `-----BEGIN ${label}\n${slowKey}\n-----END ${label}`,
        /hashes its password 2130706432 times/,
      ],
    ];
    for (const [content, reason] of cases) assert.match(await reasonFor(content), reason);
    const keyOnly = await tryCredentials({ 'trustStore.location': board.keyFile });
    assert.match(String(keyOnly), /^ssl\.trustStore\.location: \S+ has no certificate/);
  });

  it('with random damage are read or refused, and cause no other error', async () => {
    let refusals = 0;
    for (let seed = 1; seed <= 400; seed++) {
      const prng = new Prng(seed);
      const name = prng.pick(['unencrypted.p12', 'java.jks', 'plain.pem', 'aes.pem', 'trust.der']);
      let bytes = fixture(name);
      if (prng.oneIn(4)) bytes = bytes.subarray(0, prng.below(bytes.length));
      for (let left = 1 + prng.below(3); left > 0; left--) {
        const at = prng.below(prng.oneIn(2) ? 100 : bytes.length);
        bytes[at] = prng.pick([0, 0x80, 0x84, 0xff, prng.below(256)]);
      }
      if (name === 'java.jks') bytes = resealJks(bytes);
      await readStore(bytes, passwordOf(name), !prng.oneIn(4)).catch((error) => {
        assert.ok(error instanceof FormatError, `seed ${seed}: ${error}`);
        refusals += 1;
      });
    }
    assert.ok(refusals > 200);
  });
});

it('changed stores are reloaded, and an unusable one keeps the previous context', async () => {
  const file = write(board.key + board.cert, 'renewed');
  const credentials = await credentialsOf({ 'keyStore.location': file });
  const first = credentials.current;
  assert.equal(await credentials.reload(), false);
  const [timers, log] = [new ManualTimers(), new RecordingLog()];
  const stop = credentials.watch(timers, log);
  const poll = async (): Promise<string> => {
    timers.advance(RELOAD_INTERVAL_MS);
    await eventually('the next poll', () => timers.pendingCount === 1);
    return log.lines.splice(0).join();
  };
  fs.rmSync(file);
  assert.match(await poll(), /^warn: cannot reload .* does not exist$/);
  write(board.key + client.cert, 'renewed');
  assert.match(await poll(), /^warn: cannot reload .* matches its private key/);
  assert.equal(await poll(), '');
  assert.equal(credentials.current, first);
  write(client.key + client.cert, 'renewed');
  assert.equal(await poll(), 'info: reloaded the ssl.* stores');
  assert.deepEqual(credentials.current.chain.map(subjectName), ['CN=client']);
  stop();
  assert.equal(timers.pendingCount, 0);
});

describe('the TLS keys', () => {
  const load = (lines: string) =>
    loadConfig(`dataDir=/d\nclientPort=2181\n${lines}`, { file: 'zoo.cfg' });
  const needs = { needsKeyStore: true, needsTrustStore: true };

  it('have no fallback between the prefixes, or to public CAs', async () => {
    const { client, quorum } = load(`zookeeper.ssl.keyStore.location=${board.file}`).config.tls;
    assert.match(String(await loadCredentials(quorum, needs)), /^ssl\.quorum\.keyStore.* not set/);
    assert.match(String(await loadCredentials(client, needs)), /^ssl\.trustStore.* not set/);
  });

  it('that cannot be honored make TLS unusable, but do not prevent startup', async () => {
    const stores = `ssl.keyStore.location=${board.file}\nssl.trustStore.location=${boardCa.file}`;
    const lines = `keyStore.type=BCFKS crl=true ocsp=TRUE clientAuth=maybe protocol=SSLv3
      enabledProtocols=TLSv1.1 context.supplier.class=a.B authProvider=custom
      hostnameVerification=flase handshakeDetectionTimeoutMillis=0`;
    for (const line of lines.split(/\s+/)) {
      const { config, warnings } = load(`${stores}\nssl.${line}`);
      const key = new RegExp(`ssl\\.${line.split('=')[0]}: `);
      assert.match(warnings.join(), key);
      assert.match(String(await loadCredentials(config.tls.client, needs)), key);
    }
  });

  it('keep a misconfigured secure port closed', () => {
    for (const port of ['x', '70000', '2181', '2281\nsecureClientPortAddress=pi1:2281']) {
      const { config, warnings } = load(`secureClientPort=${port}`);
      assert.equal(config.secureClientPort, 0);
      assert.match(warnings.join(), /the secure port stays closed/);
    }
  });

  it('end the check of calling servers with hostnameVerification', () => {
    const text = (key: string) => (key === 'hostnameVerification' ? 'false' : undefined);
    assert.equal(readTls({ text }, '').verifiesClientHostname, false);
    assert.equal(readTls({ text }, 'ssl.').verifiesClientHostname, true);
  });

  it('never show a password', () => {
    for (const password of ['hunter2', '{{hunter2}}', '<hunter2>', 'C:\\users\\hunter2']) {
      let shown: unknown;
      try {
        shown = load(`ssl.keyStore.location=/k\nssl.keyStore.password=${password}`);
      } catch (error) {
        shown = error;
      }
      assert.doesNotMatch(inspect(shown, { depth: null }) + JSON.stringify(shown), /hunter2/);
    }
  });
});
