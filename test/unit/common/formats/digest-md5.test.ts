/** SASL DIGEST-MD5 against the example of RFC 2831, and against damaged tokens. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import {
  CLIENT_SERVICE,
  DigestMd5Client,
  DigestMd5Server,
  hashPasswords,
  QUORUM_SERVICE,
  SASL_TOKEN_BYTES_MAX,
  SaslError,
} from '../../../../node/common/formats/digest-md5.ts';
import { Prng } from '../../../../node/core/prng.ts';

const USERS = new Map([['bob', 'pässword']]);
const BOB = { username: 'bob', password: 'pässword' };

function startExchange(login = BOB, users = USERS, service = CLIENT_SERVICE) {
  const server = new DigestMd5Server(service, hashPasswords(service, users), 'nonce');
  const client = new DigestMd5Client(service, login, 'cnonce');
  return { server, client, response: client.respond(server.challenge()) };
}

/** The response of another implementation, computed step by step. */
function foreignResponse(encoding: BufferEncoding, authzid: string, service = CLIENT_SERVICE) {
  const { realm, uri } = service;
  const hex = (data: string | Buffer) => createHash('md5').update(data).digest('hex');
  const secret = Buffer.from(hex(Buffer.from(`bob:${realm}:pässword`, encoding)), 'hex');
  const key = hex(Buffer.concat([secret, Buffer.from(`:nonce:c:${authzid}`)]));
  const proof = hex(`${key}:nonce:00000001:c:auth:${hex(`AUTHENTICATE:${uri}`)}`);
  return Buffer.from(
    `authzid="${authzid}", Response=${proof} ,,digest-uri="${uri}",cnonce="c",nc=00000001,` +
      `maxbuf=65536,nonce="nonce",realm="${realm}",username="bob"`,
  );
}

test('both sides compute the example of RFC 2831', () => {
  const realm = 'elwood.innosoft.com';
  const service = { realm, uri: `imap/${realm}`, ignoresAuthzid: false };
  const server = new DigestMd5Server(
    service,
    hashPasswords(service, new Map([['chris', 'secret']])),
    'OA6MG9tEQGm2hh',
  );
  const login = { username: 'chris', password: 'secret' };
  const client = new DigestMd5Client(service, login, 'OA6MHXh6VqTrRk');
  const response = client.respond(server.challenge());
  assert.match(`${response}`, /,response=d388dad90d4bbd760a152321f2143af7,/);
  const { user, token } = server.verify(response);
  assert.deepEqual([user, `${token}`], ['chris', 'rspauth=ea40f60335c427b5527b84dbabcdfffd']);
  client.verify(token);
});

test('a password may be hashed as Latin-1 or UTF-8, and the authzid is never the identity', () => {
  for (const encoding of ['latin1', 'utf8'] as const) {
    assert.equal(startExchange().server.verify(foreignResponse(encoding, 'super')).user, 'bob');
  }
  const verifyPeer = (authzid: string) =>
    startExchange(BOB, USERS, QUORUM_SERVICE).server.verify(
      foreignResponse('latin1', authzid, QUORUM_SERVICE),
    );
  assert.equal(verifyPeer('bob').user, 'bob');
  assert.throws(() => verifyPeer('super'), /authzid differs/);
});

test('wrong credentials, replays and responses for another service fail', () => {
  const message = 'unknown user or wrong password';
  for (const login of [
    { username: 'bob', password: 'password' },
    { username: 'eve', password: '' },
  ]) {
    const { server, response } = startExchange(login);
    assert.throws(() => server.verify(response), { message, user: login.username });
  }
  const { server, response } = startExchange();
  for (const [from, to, message] of [
    ['nc=00000001', 'nc=00000002', /wrong nc/],
    ['qop=auth', 'qop=auth-conf', /wrong qop/],
    ['realm="zk', 'realm="other', /wrong realm/],
    ['uri="zookeeper', 'uri="imap', /digest-uri/],
    ['qop=auth', 'qop=auth,USERNAME="super"', /repeats/],
    ['qop=auth', `qop=auth,x=${'x'.repeat(SASL_TOKEN_BYTES_MAX)}`, /larger than 4096/],
  ] as const) {
    const changed = Buffer.from(`${response}`.replace(from, to));
    assert.throws(() => startExchange().server.verify(changed), message);
  }
  assert.throws(
    () => new DigestMd5Server(CLIENT_SERVICE, new Map()).verify(response),
    /wrong nonce/,
  );
  server.verify(response);
  assert.throws(() => server.verify(response), /already answered/);
});

test('the client rejects a server that does not know the password, or is another service', () => {
  const { client } = startExchange();
  assert.throws(() => client.verify(Buffer.from(`rspauth=${'0'.repeat(32)}`)), /did not prove/);
  const challenge = new DigestMd5Server(QUORUM_SERVICE, new Map()).challenge();
  assert.throws(() => client.respond(challenge), /realm zk-sasl-md5/);
});

test('any login succeeds, and a damaged token yields the same user or a SaslError', () => {
  for (let seed = 1; seed <= 500; seed++) {
    const prng = new Prng(seed);
    const text = () =>
      Array.from({ length: 1 + prng.below(8) }, () => prng.pick([...'ab"\\,=: \néÿ€😀'])).join('');
    const login = { username: text(), password: text() };
    const users = new Map([[login.username, login.password]]);
    const { server, client, response } = startExchange(login, users);
    const { user, token } = server.verify(response);
    assert.equal(user, login.username, `seed ${seed}`);
    client.verify(token);

    const at = prng.below(response.length);
    const noise = prng.oneIn(2) ? prng.bytes(prng.below(4)) : Buffer.from(text());
    const rest = response.subarray(at + prng.below(9));
    const damaged = Buffer.concat([response.subarray(0, at), noise, rest]);
    try {
      assert.equal(startExchange(login, users).server.verify(damaged).user, login.username);
    } catch (error) {
      assert.ok(error instanceof SaslError, `seed ${seed}: ${error}`);
    }
  }
});
