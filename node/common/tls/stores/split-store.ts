/** Finds both halves of a PEM key store whose key and certificates are in separate files. */
import fs from 'node:fs';
import { decodeSecret } from '../../config/secret-text.ts';
import { readFileBytes, TextFileError } from '../../config/text-file.ts';

/** How the two names end with Kubernetes, OpenSSL, Certbot, cfssl and mkcert. */
const ENDINGS: ReadonlyArray<readonly [key: string, certificate: string]> = [
  ['.key', '.crt'],
  ['.key', '.pem'],
  ['privkey.pem', 'fullchain.pem'],
  ['key.pem', 'cert.pem'],
  ['-key.pem', '.pem'],
];

/** The file with the key, followed by the one with the certificates if that is another. */
export function keyStoreFiles(location: string): [key: string, ...certificates: string[]] {
  let text: string;
  try {
    text = decodeSecret(readFileBytes(location));
  } catch (error) {
    if (error instanceof TextFileError) return [location];
    throw error;
  }
  const other = findOtherHalf(location, text);
  if (other === undefined) return [location];
  return hasKey(text) ? [location, other] : [other, location];
}

/** Undefined unless `text`, the content of `location`, lacks one half and a file for it exists. */
export function findOtherHalf(location: string, text: string): string | undefined {
  const isKey = hasKey(text);
  if (isKey === text.includes('CERTIFICATE-----')) return undefined;
  return ENDINGS.flatMap(([key, certificate]) => {
    const [own, other] = isKey ? [key, certificate] : [certificate, key];
    return location.endsWith(own) ? location.slice(0, -own.length) + other : [];
  }).find((file) => fs.existsSync(file));
}

function hasKey(text: string): boolean {
  return text.includes('PRIVATE KEY-----');
}
