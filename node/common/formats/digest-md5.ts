/**
 * Both sides of SASL DIGEST-MD5 (RFC 2831) as ZooKeeper uses it: authentication only, without
 * signing or encryption afterwards. Each object serves one exchange:
 *
 *     server.challenge()  →  client.respond()  →  server.verify()  →  client.verify()
 *
 * Tokens are handled as Latin-1 strings, one character per byte, because the hashes cover bytes.
 */
import { isUtf8 } from 'node:buffer';
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

/** The limit of RFC 2831. */
export const SASL_TOKEN_BYTES_MAX = 4096;

export interface SaslService {
  readonly realm: string;
  readonly uri: string;
  /** Whether an authzid other than the user name is ignored (never granted) instead of rejected. */
  readonly ignoresAuthzid: boolean;
}

export const CLIENT_SERVICE: SaslService = {
  realm: 'zk-sasl-md5',
  uri: 'zookeeper/zk-sasl-md5',
  ignoresAuthzid: true,
};
export const QUORUM_SERVICE: SaslService = {
  realm: 'zk-quorum-sasl-md5',
  uri: 'zookeeper-quorum/zk-quorum-sasl-md5',
  ignoresAuthzid: false,
};

export interface SaslLogin {
  readonly username: string;
  readonly password: string;
}

/** Passwords by user name. */
export type SaslUsers = ReadonlyMap<string, string>;

/** The `hashPassword` of each valid password, by user name. */
export type SaslHashes = ReadonlyMap<string, readonly string[]>;

/** A verified user, and the hash that has matched. */
export interface UserLogin {
  readonly user: string;
  readonly hash: string;
}

/**
 * What a server needs in place of a password. It is enough to log in with, so it is a secret too.
 * Clients differ in how they encode Latin-1 letters, so a password with those has two hashes.
 */
export function hashPassword({ realm }: SaslService, { username, password }: SaslLogin): string[] {
  const hashes = [toRfcBytes, toUtf8Bytes].map((encode) =>
    md5Hex(`${encode(username)}:${realm}:${encode(password)}`),
  );
  return [...new Set(hashes)];
}

export function hashPasswords(service: SaslService, users: SaslUsers): SaslHashes {
  return new Map(
    Array.from(users, ([username, password]) => [
      username,
      hashPassword(service, { username, password }),
    ]),
  );
}

/** A failed exchange. The message quotes nothing from the token, so it is safe to log. */
export class SaslError extends Error {
  override readonly name = 'SaslError';
  /** The claimed user name, if the response got that far. Untrusted text. */
  readonly user: string | undefined;

  constructor(message: string, user?: string) {
    super(message);
    this.user = user;
  }
}

export class DigestMd5Server {
  private readonly service: SaslService;
  private readonly users: SaslHashes;
  /** Null after the first response, so that a challenge allows one attempt. */
  private nonce: string | null;

  constructor(service: SaslService, users: SaslHashes, nonce = createNonce()) {
    this.service = service;
    this.users = users;
    this.nonce = nonce;
  }

  challenge(): Buffer {
    const { realm } = this.service;
    return toToken(`realm="${realm}",nonce="${this.nonce}",charset=utf-8,algorithm=md5-sess`);
  }

  /** Returns the authenticated user and the final token for the client. Throws SaslError. */
  verify(response: Uint8Array): UserLogin & { readonly token: Buffer } {
    const { nonce, service } = this;
    this.nonce = null;
    if (nonce === null) throw new SaslError('the challenge was already answered');
    const fields = parseDirectives(response);
    const name = required(fields, 'username');
    const user = decodeName(name);
    const expected = { nonce, nc: NONCE_COUNT, realm: service.realm, qop: 'auth' };
    if (!fields.has('qop')) fields.set('qop', 'auth');
    for (const [key, value] of Object.entries(expected)) {
      if (fields.get(key) !== value) throw new SaslError(`the response has the wrong ${key}`, user);
    }
    const uri = required(fields, 'digest-uri');
    if (uri.toLowerCase() !== service.uri.toLowerCase()) {
      throw new SaslError(`the digest-uri of the response is not ${service.uri}`, user);
    }
    const authzid = fields.get('authzid');
    if (!service.ignoresAuthzid && authzid !== undefined && authzid !== name) {
      throw new SaslError('the authzid differs from the user name', user);
    }
    const exchange = { uri, nonce, cnonce: required(fields, 'cnonce') };
    const proof = required(fields, 'response');
    const hashes = this.users.get(user) ?? [];
    // An unknown user takes the same steps, so timing does not reveal which users exist.
    const match = (hashes.length === 0 ? [''] : hashes)
      .map((hash) => ({ hash, ...computeProofs(hash, exchange, authzid) }))
      .find(({ client }) => isSameProof(client, proof));
    // Use one message for both cases. The web UI may show server warnings to anyone, so separate
    // messages would reveal which users exist.
    if (hashes.length === 0 || match === undefined) {
      throw new SaslError('unknown user or wrong password', user);
    }
    return { user, hash: match.hash, token: toToken(`rspauth=${match.server}`) };
  }
}

export class DigestMd5Client {
  private readonly service: SaslService;
  private readonly login: SaslLogin;
  private readonly cnonce: string;
  private serverProof: string | null = null;

  constructor(service: SaslService, login: SaslLogin, cnonce = createNonce()) {
    this.service = service;
    this.login = login;
    this.cnonce = cnonce;
  }

  /** Throws SaslError. */
  respond(challenge: Uint8Array): Buffer {
    const { service, login, cnonce } = this;
    const { realm, uri } = service;
    const fields = parseDirectives(challenge);
    const nonce = required(fields, 'nonce');
    if (fields.get('algorithm') !== 'md5-sess' || fields.get('realm') !== realm) {
      throw new SaslError(`the challenge is not DIGEST-MD5 for the realm ${realm}`);
    }
    if (!(fields.get('qop') ?? 'auth').split(/[\s,]/).includes('auth')) {
      throw new SaslError('the server requires SASL signing or encryption, which is unsupported');
    }
    const [hash = ''] = hashPassword(service, login);
    const proofs = computeProofs(hash, { uri, nonce, cnonce }, undefined);
    this.serverProof = proofs.server;
    return toToken(
      `charset=utf-8,username=${quote(toUtf8Bytes(login.username))},realm="${realm}",` +
        `nonce=${quote(nonce)},nc=${NONCE_COUNT},cnonce="${cnonce}",digest-uri="${uri}",` +
        `response=${proofs.client},qop=auth`,
    );
  }

  /** Checks that the server knows the password too. Throws SaslError. */
  verify(finalToken: Uint8Array): void {
    const proof = required(parseDirectives(finalToken), 'rspauth');
    if (this.serverProof === null || !isSameProof(this.serverProof, proof)) {
      throw new SaslError('the server did not prove that it knows the password');
    }
  }
}

/** The nonce count. There is no subsequent authentication, so it is always 1. */
const NONCE_COUNT = '00000001';

interface Exchange {
  readonly uri: string;
  readonly nonce: string;
  readonly cnonce: string;
}

function computeProofs(
  hash: string,
  { uri, nonce, cnonce }: Exchange,
  authzid: string | undefined,
): { readonly client: string; readonly server: string } {
  const secret = Buffer.from(hash, 'hex').toString('latin1');
  const key = md5Hex(`${secret}:${nonce}:${cnonce}${authzid === undefined ? '' : `:${authzid}`}`);
  const proof = (method: string): string =>
    md5Hex(`${key}:${nonce}:${NONCE_COUNT}:${cnonce}:auth:${md5Hex(`${method}:${uri}`)}`);
  return { client: proof('AUTHENTICATE'), server: proof('') };
}

/** The RFC and Java hash a string as Latin-1 if it fits. kazoo always hashes UTF-8. */
function toRfcBytes(text: string): string {
  return /[\u0100-\uffff]/.test(text) ? toUtf8Bytes(text) : text;
}

function toUtf8Bytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Detects the encoding from the bytes, because kazoo sends UTF-8 without declaring the charset. */
function decodeName(name: string): string {
  const bytes = toToken(name);
  return isUtf8(bytes) ? bytes.toString() : name;
}

/** Parses `key=value,key="value"`. Keys are returned in lower case. */
function parseDirectives(token: Uint8Array): Map<string, string> {
  if (token.length > SASL_TOKEN_BYTES_MAX) {
    throw new SaslError(`the token is larger than ${SASL_TOKEN_BYTES_MAX} bytes`);
  }
  const text = Buffer.from(token).toString('latin1');
  const directive = /[\s,]*(?:$|([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]+))\s*(?:,|$))/sy;
  const fields = new Map<string, string>();
  while (directive.lastIndex < text.length) {
    const match = directive.exec(text);
    if (match === null) throw new SaslError('only the mechanism DIGEST-MD5 is supported');
    const [, key, quoted = '', bare] = match;
    if (key === undefined) break;
    if (fields.has(key.toLowerCase())) throw new SaslError('the token repeats a directive');
    fields.set(key.toLowerCase(), bare ?? quoted.replace(/\\(.)/gs, '$1'));
  }
  return fields;
}

function required(fields: ReadonlyMap<string, string>, key: string): string {
  const value = fields.get(key);
  if (value === undefined || value === '') throw new SaslError(`the token has no ${key}`);
  return value;
}

function isSameProof(expected: string, actual: string): boolean {
  return expected.length === actual.length && timingSafeEqual(toToken(expected), toToken(actual));
}

function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}

function createNonce(): string {
  return randomBytes(30).toString('base64');
}

function toToken(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

function md5Hex(text: string): string {
  return createHash('md5').update(text, 'latin1').digest('hex');
}
