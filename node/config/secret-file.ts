/**
 * A secret stands in a file of its own, never in zoo.cfg or in a log. It is the first line with
 * text, without blanks around it, however the editor saved the file.
 */
import {
  decodeWritten,
  otherFormat,
  plainPunctuation,
  readWrittenBytes,
  WrittenFileError,
} from './written-text.ts';

const SECRET_BYTES_MAX = 4096;

export interface SecretFile {
  /** The key of zoo.cfg that names the file, and what the secret is: for messages. */
  readonly key: string;
  readonly what: string;
  readonly bytesMin: number;
  /** How to get a good file. */
  readonly remedy?: string;
}

export const MQTT_PASSWORD: SecretFile = {
  key: 'picket.mqtt.passwordFile',
  what: 'password',
  bytesMin: 1,
};
export const CLUSTER_KEY: SecretFile = {
  key: 'picket.cluster.keyFile',
  what: 'key that all peers share',
  bytesMin: 16,
  remedy: 'make it with: head -c 32 /dev/urandom | base64',
};

export interface Secret {
  readonly text: string;
  /**
   * The first line as it stands, with byte-order mark and blanks, where that differs from `text`.
   * Version 0.1.0 used this, so older peers and brokers may know the secret only in this form.
   */
  readonly verbatim: string | undefined;
  /** What may not be as its writer meant it. Shows no part of the secret. */
  readonly doubt: string | undefined;
}

/** Names the key, the file and the remedy. */
export class SecretFileError extends Error {
  override readonly name = 'SecretFileError';
  /** The message without the key. */
  readonly reason: string;
  /** The system's code where the file could not be read. */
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
  read: ReadBytes = readWrittenBytes,
): Secret {
  const { what, bytesMin } = kind;
  let bytes: Buffer;
  try {
    bytes = read(file);
  } catch (error) {
    if (!(error instanceof WrittenFileError)) throw error;
    const problem = `${error.message}; it has to hold the ${what} in its first line`;
    throw new SecretFileError(kind, problem, error.code);
  }
  const fits = (text: string): boolean =>
    Buffer.byteLength(text) >= bytesMin && Buffer.byteLength(text) <= SECRET_BYTES_MAX;
  const verbatim = bytes.toString('utf8').split(/\r?\n/, 1)[0] ?? '';
  const line =
    decodeWritten(bytes)
      .text.split('\n')
      .find((it) => it.trim() !== '') ?? '';
  const text = line.trim();
  const isText = !/[^\P{Cc}\t\x80-\x9f]/u.test(text);
  if (isText && fits(text)) {
    const differs = verbatim !== text && fits(verbatim);
    return { text, verbatim: differs ? verbatim : undefined, doubt: doubtAbout(line) };
  }
  if (text !== '' && fits(verbatim)) {
    const doubt = `is ${isText ? 'too short as text' : 'binary'}, so its first line is taken raw`;
    return { text: verbatim, verbatim: undefined, doubt };
  }
  const size = `${bytesMin} to ${SECRET_BYTES_MAX} bytes`;
  const is = text === '' ? ', but the file is empty' : '';
  throw new SecretFileError(kind, `the first line of ${file} must hold the ${what} (${size})${is}`);
}

function doubtAbout(line: string): string | undefined {
  const text = line.trim();
  const format = otherFormat(text);
  if (format !== undefined) return `is ${format}, whose header is no secret; save it as plain text`;
  const counts = 'which counts as part of the secret; write the file again unless that is meant';
  if (/^(["']).*\1$/.test(text)) return `has a pair of quotes around its text, ${counts}`;
  if (plainPunctuation(text) !== text) return `has a typographic dash, quote or blank, ${counts}`;
  if (/(^|\s)#\s/.test(text)) return `seems to have a comment in its first line, ${counts}`;
  if (/^(\{\{.*\}\}|\$\{.*\})$/.test(text)) return 'holds a template that was not filled in';
  return line === text ? undefined : 'has blanks around the secret; it is read without them';
}
