/** Every entry of a store is either used or reported. */
import 'reflect-metadata';
import assert from 'node:assert/strict';
import { KeyObject, webcrypto, X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import * as x509 from '@peculiar/x509';
import { dialTls } from '../../../../node/common/tls/dial.ts';
import { subjectName } from '../../../../node/common/tls/names.ts';
import { UNLIMITED } from '../../../../node/tools/cli/certs/issue.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { createCertificates, EXPIRED, validDays } from '../../../helpers/tls/certificates.ts';
import {
  credentialsOf,
  exchange,
  openEchoPort,
  tryCredentials,
} from '../../../helpers/tls/handshakes.ts';
import { der, STORES_DIR } from '../../../helpers/tls/stores.ts';

const { directory, board, client, boardCa, clientCa } = await createCertificates();
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const newKeys = () => webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
const [oldCaKeys, caKeys, leafKeys] = await Promise.all([newKeys(), newKeys(), newKeys()]);
const leafKey = KeyObject.from(leafKeys.privateKey).export({ type: 'pkcs8', format: 'pem' });

/** A certificate from `CN=ca`. As with `openssl x509 -req`, a leaf does not name its CA's key. */
async function issue(
  keys: typeof caKeys,
  signer: typeof caKeys,
  validity = UNLIMITED,
  extensions: x509.Extension[] = [],
): Promise<string> {
  const isCa = keys === signer;
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity,
    subject: isCa ? 'CN=ca' : 'CN=leaf',
    issuer: 'CN=ca',
    publicKey: keys.publicKey,
    signingKey: signer.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(isCa),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...extensions,
    ],
  });
  return String(new X509Certificate(certificate.toString('pem')));
}

const [oldCa, ca] = [await issue(oldCaKeys, oldCaKeys), await issue(caKeys, caKeys)];
const leaf = await issue(leafKeys, caKeys);
const pem = (label: string, bytes: Buffer): string => `${x509.PemConverter.encode(bytes, label)}\n`;

function write(content: string | Buffer, name = 'store'): string {
  fs.writeFileSync(path.join(directory, name), content);
  return path.join(directory, name);
}

/** The caller's subject, or why a port with this trust store refuses it. */
async function admit(t: TestContext, trustStore: string, keyStore: string): Promise<string> {
  const load = (key: string, trust: string) =>
    credentialsOf({ 'keyStore.location': key, 'trustStore.location': trust });
  const { host, port, nextResult } = await openEchoPort(t, {
    credentials: await load(board.file, write(trustStore)),
  });
  const caller = await load(write(keyStore), boardCa.file);
  const [result] = await Promise.all([nextResult(), exchange(dialTls(caller, { host, port }))]);
  return result.kind === 'refused' ? result.reason : `${result.kind === 'tls' && result.subject}`;
}

async function logFor(trustStore: string | Buffer, password?: string): Promise<string> {
  const keys = { 'trustStore.location': write(trustStore), 'trustStore.password': password };
  const log = new RecordingLog();
  (await credentialsOf(keys)).watch(new ManualTimers(), log)();
  return log.lines.join('\n');
}

describe('a key store', () => {
  it('presents the valid one of several certificates, with its valid issuer', async (t) => {
    const old = await clientCa.client('old', { validity: EXPIRED });
    const renewed = old.key + old.cert + client.key + client.cert;
    assert.equal(await admit(t, clientCa.cert, renewed), 'CN=client');
    const stale = [await issue(leafKeys, caKeys, EXPIRED), await issue(caKeys, caKeys, EXPIRED)];
    const file = write([leafKey, ...stale, oldCa, leaf, ca].join(''));
    const { current } = await credentialsOf({ 'keyStore.location': file });
    assert.deepEqual(current.chain.map(String), [leaf, ca]);
  });

  it('changes to the renewal just before the certificate in use expires', async (t) => {
    const validity = validDays(-1, 1);
    const old = await clientCa.client('old', { validity });
    const file = write(old.key + old.cert + client.key + client.cert);
    const credentials = await credentialsOf({ 'keyStore.location': file });
    const reload = async () => [
      await credentials.reload(),
      ...credentials.current.chain.map(subjectName),
    ];
    assert.deepEqual(await reload(), [false, 'CN=old']);
    t.mock.method(Date, 'now', () => validity.notAfter.getTime() - 30_000);
    assert.deepEqual(await reload(), [true, 'CN=client']);
    assert.deepEqual(await reload(), [false, 'CN=client']);
  });

  it('is usable although a later key is not', async () => {
    const file = write(board.key + board.cert + fs.readFileSync(path.join(STORES_DIR, 'aes.pem')));
    const { current } = await credentialsOf({ 'keyStore.location': file });
    assert.match(current.warnings[0]?.text ?? '', /private key 2 .*ignored/);
  });

  it('may be two files, of which either is named and both are reloaded', async () => {
    for (const names of ['tls.key tls.crt', 'privkey.pem fullchain.pem', 'a-key.pem a.pem']) {
      const [keyName, certName] = names.split(' ');
      const install = ({ key, cert } = board) => [write(key, keyName), write(cert, certName)];
      for (const file of install()) {
        install();
        const credentials = await credentialsOf({ 'keyStore.location': file });
        install(client);
        assert.equal(await credentials.reload(), true);
        assert.deepEqual(credentials.current.chain.map(subjectName), ['CN=client']);
      }
    }
    const alone = await tryCredentials({ 'keyStore.location': write(board.cert, 'alone.crt') });
    assert.match(String(alone), /has no private key; .*NAME\.key and NAME\.crt/);
  });

  it('opens with blank lines and spaces around the password in its file', async () => {
    for (const name of ['aes.pem', 'openssl.p12', 'java.jks']) {
      for (const text of ['changeit\n\n', '\r\n changeit \r\n\r\n']) {
        await credentialsOf({
          'keyStore.location': path.join(STORES_DIR, name),
          'keyStore.passwordPath': write(text),
        });
      }
    }
  });
});

describe('a trust store', () => {
  it('trusts a TRUSTED CERTIFICATE as far as its settings allow', async (t) => {
    const usage = (last: number): Buffer => der(6, Buffer.of(0x2b, 6, 1, 5, 5, 7, 3, last));
    const [serverAuth, clientAuth] = [usage(1), usage(2)];
    const storeWith = (settings: Buffer): string =>
      boardCa.cert +
      pem('TRUSTED CERTIFICATE', Buffer.concat([new X509Certificate(ca).raw, settings]));
    for (const settings of [Buffer.of(), der(0x30, der(0x30, clientAuth))]) {
      assert.equal(await admit(t, storeWith(settings), leafKey + leaf), 'CN=leaf');
      assert.equal(await logFor(storeWith(settings)), '');
    }
    const disabled = storeWith(Buffer.of()).replace(/^/gm, '#');
    assert.match(await admit(t, disabled, leafKey + leaf), /not trusted here/);
    for (const list of [der(0x30, serverAuth), der(0xa0, clientAuth)]) {
      const store = storeWith(der(0x30, list));
      assert.match(await admit(t, store, leafKey + leaf), /^its certificate/);
      assert.match(await logFor(store), /marks CN=ca as not trusted for clientAuth/);
      assert.match(await logFor(ca + store), /another entry may still admit it/);
    }
  });

  it('with two CAs of one name needs certificates that name the key, and says so', async (t) => {
    assert.match(await logFor(oldCa + ca), /several CAs named CN=ca.*authority key identifier/);
    assert.match(await admit(t, oldCa + ca, leafKey + leaf), /authority key identifier/);
    const keyId = await x509.AuthorityKeyIdentifierExtension.create(caKeys.publicKey);
    const reissued = await issue(leafKeys, caKeys, UNLIMITED, [keyId]);
    assert.equal(await admit(t, oldCa + ca, leafKey + reissued), 'CN=leaf');
    const renewed = (await issue(caKeys, caKeys, EXPIRED)) + ca;
    assert.equal(await logFor(renewed), '');
    assert.equal(await admit(t, renewed, leafKey + leaf), 'CN=leaf');
  });

  it('reports the entries that do not have the effect that they seem to have', async () => {
    const { raw } = new X509Certificate(ca);
    for (const [store, expected] of [
      [ca + pem('X509 CRL', raw), /revocation list, which is ignored/],
      [ca + pem('PKCS7', raw), /PKCS7 block, which is ignored/],
      [ca + boardCa.cert.slice(1), /damaged BEGIN line/],
      [ca + boardCa.cert.replace(/^/gm, '# '), /commented out, but still in use/],
      [Buffer.concat([raw, raw]), /after its first certificate/],
      [fs.readFileSync(path.join(STORES_DIR, 'openssl.p12')), /issuers .* not trusted/],
      [fs.readFileSync(path.join(STORES_DIR, 'java.jks')), /issuers .* not trusted/],
      [`# Our CA\n${ca}${pem('EC PARAMETERS', raw)}${board.key}`, /^$/],
    ] as const) {
      assert.match(await logFor(store, 'changeit'), expected);
    }
  });
});
