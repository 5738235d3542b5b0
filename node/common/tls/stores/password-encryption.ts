/**
 * Password-based encryption of PKCS#8 and PKCS12 (RFC 8018, RFC 7292). Key derivation is slow by
 * design and runs while a server reloads its stores, so it must not block the event loop for long.
 */
import { createDecipheriv, createHash, pbkdf2 } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Der, damaged, FormatError, TAG } from '../der.ts';
import { wrongPassword } from './store.ts';

/** `keytool` uses 10,000 or 100,000, and OpenSSL 2,048. */
const ITERATIONS_MAX = 1_000_000;
const ITERATIONS_PER_SLICE = 500;

const PBES2 = '1.2.840.113549.1.5.13';
const PBKDF2 = '1.2.840.113549.1.5.12';

type Cipher = readonly [name: string, keyBytes: number];
const PBES2_CIPHERS = new Map<string, Cipher>([
  ['2.16.840.1.101.3.4.1.2', ['aes-128-cbc', 16]],
  ['2.16.840.1.101.3.4.1.22', ['aes-192-cbc', 24]],
  ['2.16.840.1.101.3.4.1.42', ['aes-256-cbc', 32]],
  ['1.2.840.113549.3.7', ['des-ede3-cbc', 24]],
]);
const PKCS12_CIPHERS = new Map<string, Cipher>([
  ['1.2.840.113549.1.12.1.3', ['des-ede3-cbc', 24]],
  ['1.2.840.113549.1.12.1.5', ['rc2', 16]],
  ['1.2.840.113549.1.12.1.6', ['rc2', 5]],
]);
/** Hash names, indexed by the OID of the hash and by the OID of its HMAC. */
export const HASHES: ReadonlyMap<string, string> = new Map([
  ['1.3.14.3.2.26', 'sha1'],
  ['2.16.840.1.101.3.4.2.1', 'sha256'],
  ['2.16.840.1.101.3.4.2.2', 'sha384'],
  ['2.16.840.1.101.3.4.2.3', 'sha512'],
  ['1.2.840.113549.2.7', 'sha1'],
  ['1.2.840.113549.2.9', 'sha256'],
  ['1.2.840.113549.2.10', 'sha384'],
  ['1.2.840.113549.2.11', 'sha512'],
]);

export const PURPOSE = { key: 1, iv: 2, mac: 3 };

/** Decrypts an ASN.1 sequence. Rejects with FormatError. */
export async function decrypt(algorithm: Der, data: Buffer, password: string): Promise<Buffer> {
  const [cipher, key, iv] = await deriveCipher(algorithm, password);
  try {
    let plain: Buffer;
    if (cipher === 'rc2') plain = (await import('./rc2.ts')).decryptRc2(key, iv, data);
    else {
      const decipher = createDecipheriv(cipher, key, iv);
      plain = Buffer.concat([decipher.update(data), decipher.final()]);
    }
    // One wrong password in 256 yields valid padding, so also check that the result is valid DER.
    if (new Der(plain).encoded.length === plain.length) return plain;
  } catch {
    // Reported below.
  }
  throw wrongPassword();
}

/** The entry of `table` for an AlgorithmIdentifier. */
export function lookUpAlgorithm<Value>(table: ReadonlyMap<string, Value>, algorithm: Der): Value {
  const value = table.get(algorithm.at(0).oid);
  if (value === undefined) throw unsupported(algorithm);
  return value;
}

export interface Derivation {
  readonly hash: string;
  readonly password: string;
  readonly salt: Buffer;
  readonly iterations: number;
}

/** The key derivation of RFC 7292, appendix B. */
export async function derivePkcs12Key(
  { hash, password, salt, iterations }: Derivation,
  purpose: number,
  length: number,
): Promise<Buffer> {
  checkIterations(iterations);
  const blockBytes = hash === 'sha384' || hash === 'sha512' ? 128 : 64;
  const fillBlocks = (bytes: Buffer): Buffer =>
    bytes.length === 0
      ? bytes
      : Buffer.alloc(blockBytes * Math.ceil(bytes.length / blockBytes), bytes);
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16();
  const input = Buffer.concat([fillBlocks(salt), fillBlocks(secret)]);
  let output = Buffer.alloc(0);
  while (output.length < length) {
    let digest: Buffer = Buffer.concat([Buffer.alloc(blockBytes, purpose), input]);
    for (let round = 1; round <= iterations; round++) {
      digest = createHash(hash).update(digest).digest();
      if (round % ITERATIONS_PER_SLICE === 0) await setImmediate();
    }
    output = Buffer.concat([output, digest]);
    // Adds the repeated digest plus one to each block, as big-endian numbers.
    for (let at = input.length - 1, sum = 0; at >= 0; at--) {
      const offset = at % blockBytes;
      const carry = offset === blockBytes - 1 ? 1 : sum >> 8;
      sum = input.readUInt8(at) + digest.readUInt8(offset % digest.length) + carry;
      input[at] = sum;
    }
  }
  return output.subarray(0, length);
}

/** `algorithm` is the AlgorithmIdentifier of PBKDF2. `length` is the default key length. */
export async function derivePbkdf2Key(
  algorithm: Der,
  password: string,
  length: number,
): Promise<Buffer> {
  if (algorithm.at(0).oid !== PBKDF2) throw unsupported(algorithm);
  const parameters = algorithm.at(1);
  const iterations = parameters.at(1).integer;
  checkIterations(iterations);
  const optional = parameters.children.slice(2);
  const hmac = optional.find(({ tag }) => tag === TAG.sequence);
  const hash = hmac === undefined ? 'sha1' : lookUpAlgorithm(HASHES, hmac);
  const keyBytes = optional.find(({ tag }) => tag === TAG.integer)?.integer ?? length;
  if (keyBytes < 16 || keyBytes > 64) throw damaged();
  return await promisify(pbkdf2)(password, parameters.at(0).octets, iterations, keyBytes, hash);
}

async function deriveCipher(algorithm: Der, password: string): Promise<[string, Buffer, Buffer]> {
  const parameters = algorithm.at(1);
  if (algorithm.at(0).oid === PBES2) {
    const [cipher, keyBytes] = lookUpAlgorithm(PBES2_CIPHERS, parameters.at(1));
    const key = await derivePbkdf2Key(parameters.at(0), password, keyBytes);
    return [cipher, key, parameters.at(1).at(1).octets];
  }
  const [cipher, keyBytes] = lookUpAlgorithm(PKCS12_CIPHERS, algorithm);
  const salt = parameters.at(0).octets;
  const derivation = { hash: 'sha1', password, salt, iterations: parameters.at(1).integer };
  const key = await derivePkcs12Key(derivation, PURPOSE.key, keyBytes);
  return [cipher, key, await derivePkcs12Key(derivation, PURPOSE.iv, 8)];
}

function checkIterations(iterations: number): void {
  if (iterations >= 1 && iterations <= ITERATIONS_MAX) return;
  const limit = `Picket allows 1 to ${ITERATIONS_MAX}`;
  throw new FormatError(`hashes its password ${iterations} times, but ${limit}; export it again`);
}

function unsupported(algorithm: Der): FormatError {
  const remedy = 'export it again with AES-256 and SHA-256';
  return new FormatError(`uses the unsupported algorithm ${algorithm.at(0).oid}; ${remedy}`);
}
