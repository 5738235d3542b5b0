/** Checks the stores that test/fixtures/stores/make.sh writes, and builds distinguished names. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { subjectName } from '../../../node/common/tls/names.ts';
import type { Prng } from '../../../node/core/prng.ts';
import { REPO_DIR } from '../servers/picket.ts';
import { credentialsOf } from './handshakes.ts';

export const STORES_DIR = path.join(REPO_DIR, 'test/fixtures/stores');

export function passwordOf(name: string): string {
  if (name.startsWith('umlaut')) return 'pässwörd';
  return /^(empty|unencrypted)/.test(name) ? '' : 'changeit';
}

/** Asserts that every store in `directory` yields what plain.pem and ca.pem hold. */
export async function assertStoresAgree(directory: string): Promise<void> {
  const load = async (store: string, name: string) => {
    const location = path.join(directory, name);
    const keys = { [`${store}.location`]: location, [`${store}.password`]: passwordOf(name) };
    return (await credentialsOf(keys)).current;
  };
  const plain = await load('keyStore', 'plain.pem');
  assert.deepEqual(plain.chain.map(subjectName), ['CN=store', 'CN=store CA']);
  const names = fs.readdirSync(directory).filter((name) => name !== 'make.sh');
  assert.equal(names.length, 16);
  for (const name of names) {
    if (/^(trust|ca)/.test(name)) {
      assert.deepEqual((await load('trustStore', name)).options.ca, [String(plain.chain[1])], name);
    } else assert.deepEqual((await load('keyStore', name)).options, plain.options, name);
  }
}

export function der(tag: number, ...parts: Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...(length < 0x80 ? [length] : size)), content]);
}

/** The encoded identifiers of attribute types. */
export const ATTRIBUTES = {
  CN: '550403',
  C: '550406',
  L: '550407',
  ST: '550408',
  STREET: '550409',
  O: '55040a',
  OU: '55040b',
  UID: '0992268993f22c640101',
  DC: '0992268993f22c640119',
  serialNumber: '550405',
  email: '2a864886f70d010901',
};

export type Attribute = readonly [type: keyof typeof ATTRIBUTES, value: string | Buffer];

/** The parts are in the order of the certificate. Text becomes a UTF8String. */
export function encodeName(parts: ReadonlyArray<readonly Attribute[]>): Buffer {
  const encode = ([type, value]: Attribute): Buffer => {
    const encoded = typeof value === 'string' ? der(0x0c, Buffer.from(value)) : value;
    return der(0x30, der(0x06, Buffer.from(ATTRIBUTES[type], 'hex')), encoded);
  };
  return der(0x30, ...parts.map((part) => der(0x31, ...part.map(encode).sort(Buffer.compare))));
}

/** Values from a small alphabet, so that special characters meet in every position. */
export function randomName(prng: Prng): Attribute[][] {
  const list = <Item>(min: number, max: number, make: () => Item): Item[] =>
    Array.from({ length: min + prng.below(max - min + 1) }, make);
  const text = (alphabet: string): string => list(0, 5, () => prng.pick([...alphabet])).join('');
  const value = (): string | Buffer => {
    if (!prng.oneIn(3)) return text('a0 ,+"\\<>;=#\0\r\né€😀');
    // PrintableString, T61String, IA5String, and two types that Java prints in hexadecimal.
    return der(prng.pick([0x13, 0x14, 0x16, 0x12, 0x04]), Buffer.from(text('a0 ,+=')));
  };
  const types = Object.keys(ATTRIBUTES) as Array<Attribute[0]>;
  return list(1, 3, () => list(1, 2, (): Attribute => [prng.pick(types), value()]));
}
