/**
 * Reads secret files. A secret is stored in a separate file, never in zoo.cfg or a log. It is the
 * first non-empty line, trimmed, regardless of the file's encoding.
 */

import { helpCommand } from '../formats/command-text.ts';
import { decodeSecret } from './secret-text.ts';
import { normalizePunctuation, readFileBytes, TextFileError } from './text-file.ts';

const SECRET_BYTES_MAX = 4096;

/** First lines that are the same in many files, or published. */
const PUBLIC_LINES: ReadonlyArray<readonly [RegExp, string]> = [
  [/^-{4,} ?BEGIN [A-Z\d ]+-+$|^PuTTY-User-Key-File|^Private-Key:|^<\?xml/, 'a header'],
  [/^(\{\\rtf|%PDF-)|^<(!doctype )?html/i, 'the header of a document'],
  [/^\$ANSIBLE_VAULT;/, 'the header of an encrypted Ansible vault'],
  [/^version https:\/\/git-lfs/, 'a Git LFS pointer'],
  [/^(ssh|ecdsa)-[\w-]+ /, 'a public key'],
  [/^(#|;|\/[/*]).*\s|^#+[a-z]+([-_][a-z]+)+$/i, 'a comment'],
  [/^(\{\{.*\}\}|\$\{.*\})$/, 'an unexpanded template'],
  [/^\$\(.*\)$|^`.*`$|\/dev\/u?random\b|\bopenssl rand /, 'a command instead of its output'],
  [/^b3BlbnNzaC1rZXkt|^MII...IBAz/, 'the header of a key file in base64'],
  [/^\$[A-Z_]+$|^\/(run|etc|var)\/[a-z/._-]+$/, 'the name of a variable or a file'],
  [/^age-encryption\.org\//, 'the header of an encrypted file'],
];

/**
 * Matches the hex digits of a file that starts with an ASN.1 structure (PKCS12, DER), with three
 * zero bytes in its header (JKS and most other formats), or with one repeated byte (erased blocks).
 */
const BINARY_HEADER =
  /^30(80|81..|82.{4}|83.{6})(02|06|30)|^(..){0,13}0{6}|^(?<byte>..)\k<byte>{15}/;
const HEADER_BYTES = 16;

export interface SecretFile {
  /** For messages: the zoo.cfg key that names the file, and a description of the secret. */
  readonly key: string;
  readonly description: string;
  readonly bytesMin: number;
  /** How to create a valid file. */
  readonly remedy?: string;
  /** How to replace a secret that is in use, if editing the file is not enough. */
  readonly replacement?: string;
}

export const MQTT_PASSWORD: SecretFile = {
  key: 'picket.mqtt.passwordFile',
  description: 'password',
  bytesMin: 1,
};
export const MQTT_LOGIN: SecretFile = {
  key: 'picket.mqtt.loginFile',
  description: 'login, USER:PASSWORD',
  bytesMin: 1,
};
export const CLUSTER_KEY: SecretFile = {
  key: 'picket.cluster.keyFile',
  description: 'key that all servers share',
  bytesMin: 16,
  remedy:
    'copy it from another server. If none has a key, generate it with: ' +
    'head -c 32 /dev/urandom | base64',
  replacement:
    'do not edit the file, but rotate to a random key: ' +
    `see ${helpCommand('operate/tls#rotating-the-key')}`,
};
export const SECOND_CLUSTER_KEY: SecretFile = {
  ...CLUSTER_KEY,
  key: 'picket.cluster.secondKeyFile',
  remedy: 'copy it from another server, or remove the setting if no key rotation is in progress',
};

export interface Secret {
  readonly text: string;
  /** A warning about possibly unintended content. It never includes part of the secret. */
  readonly warning: string | undefined;
  /** `text` is a header or a comment. It is used anyway, because running servers agree on it. */
  readonly isGuessable: boolean;
}

/** The message includes the key, the file and the remedy. */
export class SecretFileError extends Error {
  override readonly name = 'SecretFileError';
  /** The message without the key. */
  readonly reason: string;
  /** The system error code, if the file could not be read. */
  readonly code: string | undefined;

  constructor({ key, remedy }: SecretFile, problem: string, code?: string) {
    const reason = remedy === undefined || code === 'EACCES' ? problem : `${problem}; ${remedy}`;
    super(`${key}: ${reason}`);
    this.reason = reason;
    this.code = code;
  }
}

export type ReadBytes = (file: string) => Buffer;

/** Throws SecretFileError. */
export function readSecret(
  file: string,
  kind: SecretFile,
  read: ReadBytes = readFileBytes,
): Secret {
  const { description, bytesMin, replacement = 'put the secret on the first line' } = kind;
  let bytes: Buffer;
  try {
    bytes = read(file);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    const cause = file === '' ? 'is empty; name a file' : error.message;
    const problem = `${cause}; its first line must contain the ${description}`;
    throw new SecretFileError(kind, problem, error.code);
  }
  const hasValidLength = (text: string): boolean =>
    Buffer.byteLength(text) >= bytesMin && Buffer.byteLength(text) <= SECRET_BYTES_MAX;
  const [line = '', ...rest] = decodeSecret(bytes)
    .split('\n')
    .filter((it) => it.trim() !== '');
  const text = line.trim();
  const isText = !/[^\P{Cc}\t\x80-\x9f]/u.test(text);
  const hasBinaryHeader =
    !/^[ -~]+$/.test(text) && BINARY_HEADER.test(bytes.toString('hex', 0, HEADER_BYTES));
  const binaryHeader = hasBinaryHeader ? 'a binary header or filler' : undefined;
  const risk = 'only that line is used as the secret, so others can guess it';
  const headerWarning = (header: string): string =>
    `seems to start with ${header}, and ${risk}; ${replacement}`;
  if (isText && hasValidLength(text)) {
    const hasMoreLines = rest.some((it) => !it.trim().startsWith('#'));
    const header = describePublicLine(text, hasMoreLines) ?? binaryHeader;
    const isGuessable = header !== undefined;
    const warning = isGuessable ? headerWarning(header) : secretWarning(line, hasMoreLines);
    return { text, warning, isGuessable };
  }
  // Running servers may share such a key, so it must give the same bytes.
  const verbatim = bytes.toString('utf8').split(/\r?\n/, 1)[0] ?? '';
  if (text !== '' && hasValidLength(verbatim)) {
    const kind = isText ? 'too short as text' : 'binary';
    const warning = binaryHeader
      ? headerWarning(binaryHeader)
      : `is ${kind}, so its first line is used as is`;
    return { text: verbatim, warning, isGuessable: hasBinaryHeader };
  }
  const size = `${bytesMin} to ${SECRET_BYTES_MAX} bytes`;
  const emptyNote = text === '' ? ', but the file is empty' : '';
  throw new SecretFileError(
    kind,
    `the first line of ${file} must contain the ${description} (${size})${emptyNote}`,
  );
}

function describePublicLine(text: string, hasMoreLines: boolean): string | undefined {
  const known = PUBLIC_LINES.find(([pattern]) => pattern.test(text))?.[1];
  return known ?? (hasMoreLines && /^[#;[]|\s|:$|^\W+$/.test(text) ? 'a title' : undefined);
}

function secretWarning(line: string, hasMoreLines: boolean): string | undefined {
  const text = line.trim();
  const consequence =
    'which counts as part of the secret; rewrite the file unless that is intended';
  if (/^(["']).*\1$/.test(text)) return `has a pair of quotes around its text, ${consequence}`;
  if (normalizePunctuation(text) !== text)
    return `has a typographic dash, quote or space, ${consequence}`;
  if (/(^|\s)#\s/.test(text)) return `seems to have a comment in its first line, ${consequence}`;
  if (hasMoreLines) return 'has several lines, but only the first is used; remove the others';
  return line === text ? undefined : 'has whitespace around the secret, which is ignored';
}
