/** HTTP Digest authentication (RFC 7616). Shelly devices request it with SHA-256. */
import { createHash, randomBytes } from 'node:crypto';

/** Reuses a nonce until it is rejected: Shelly firmware 2.0 returns 429 after issuing 32 nonces. */
export class DigestAuth {
  private fields: ReadonlyMap<string, string> | null = null;
  private nonceCount = 0;

  /** Takes the `WWW-Authenticate` header. Returns false if it requests another scheme. */
  accept(challenge: string | undefined): boolean {
    const isDigest = challenge !== undefined && /^digest\s/i.test(challenge);
    this.fields = isDigest ? parseChallenge(challenge) : null;
    this.nonceCount = 0;
    return isDigest;
  }

  /** Returns the `Authorization` header for one request; undefined without a challenge. */
  buildHeader(method: string, path: string, user: string, password: string): string | undefined {
    const { fields } = this;
    if (fields === null) return undefined;
    const algorithm = fields.get('algorithm') ?? 'MD5';
    const hash = (...parts: string[]): string => {
      const name = algorithm.toUpperCase() === 'SHA-256' ? 'sha256' : 'md5';
      return createHash(name).update(parts.join(':')).digest('hex');
    };
    const realm = fields.get('realm') ?? '';
    const nonce = fields.get('nonce') ?? '';
    this.nonceCount += 1;
    const count = this.nonceCount.toString(16).padStart(8, '0');
    const cnonce = randomBytes(8).toString('hex');
    const secret = hash(user, realm, password);
    const response = hash(secret, nonce, count, cnonce, 'auth', hash(method, path));
    const quoted = { username: user, realm, nonce, uri: path, response, cnonce };
    const pairs = Object.entries(quoted).map(([name, value]) => `${name}="${value}"`);
    return `Digest ${pairs.join(', ')}, algorithm=${algorithm}, qop=auth, nc=${count}`;
  }
}

function parseChallenge(challenge: string): ReadonlyMap<string, string> {
  const fields = challenge.matchAll(/(\w+)=(?:"([^"]*)"|([^\s,]+))/g);
  return new Map(
    Array.from(fields, ([, name = '', quoted, plain = '']) => [
      name.toLowerCase(),
      quoted ?? plain,
    ]),
  );
}
