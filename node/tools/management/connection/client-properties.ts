/** The properties of ZooKeeper's Java client, from a file and from `-Dname=value` flags. */
import { parseProperties } from '../../../common/config/properties.ts';
import {
  decodeFile,
  decodeText,
  readFileBytes,
  TextFileError,
} from '../../../common/config/text-file.ts';
import { CommandError } from '../command/command-error.ts';

/** Only the Java client needs these keys, for TLS or SASL. They are not reported as unused. */
const JAVA_ONLY = ['clientCnxnSocket', 'fips-mode'];
/** Detects a key store: PEM, or PKCS12, whose DER encoding starts with `0` and a non-ASCII byte. */
const KEY_STORE_PATTERN = /^-----BEGIN |(?<![\s\S])0[\u0080-\uffff]/m;

export class ClientProperties {
  readonly #values = new Map<string, string>();
  /** The file's keys that have not been read yet, each with the label that a warning prints. */
  readonly #unused = new Map<string, string>();

  /** As in Java, the file overrides the flags. Throws CommandError. */
  constructor(file: string | undefined, javaFlags = '') {
    for (const flag of javaFlags.split(/\s+/)) {
      const [, key, value = ''] = /^-D([^=]+)=(.*)$/.exec(flag) ?? [];
      if (key !== undefined) this.#values.set(shortKey(key), value);
    }
    if (file === undefined) return;
    const { entries, problems } = parseProperties(readText(file));
    const [problem] = problems;
    if (problem !== undefined)
      throw new CommandError(`${file}:${problem.line}: ${problem.message}`);
    for (const { key, value, line } of entries) {
      this.#values.set(shortKey(key), value);
      // Print only names that look like properties: if the user gave the wrong file, a line may be
      // a password or a private key.
      const name = /^[a-z]\w*[.-][\w.-]+$/.test(key) && value !== '' ? key : `line ${line}`;
      if (!JAVA_ONLY.includes(shortKey(key))) this.#unused.set(shortKey(key), name);
    }
  }

  get unusedKeys(): string[] {
    return [...this.#unused.values()];
  }

  /** The prefix `zookeeper.` is optional. An empty value counts as none. */
  text(key: string): string | undefined {
    this.#unused.delete(shortKey(key));
    return this.#values.get(shortKey(key)) || undefined;
  }

  /** Throws CommandError on a typo, which Java would read as false, silently turning TLS off. */
  boolean(key: string, fallback: boolean): boolean {
    const text = this.text(key)?.toLowerCase() ?? String(fallback);
    if (text !== 'true' && text !== 'false') throw new CommandError(`${key} must be true or false`);
    return text === 'true';
  }
}

function shortKey(key: string): string {
  return key.replace(/^zookeeper\./, '');
}

function readText(file: string): string {
  try {
    const bytes = readFileBytes(file);
    if (!KEY_STORE_PATTERN.test(decodeText(bytes))) return decodeFile(file, bytes);
    const remedy = 'for a key store or certificate, use --cert-file or --ca-file';
    throw new CommandError(`${file} is not a properties file; ${remedy}`);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new CommandError(`the client configuration cannot be read: ${error.message}`);
  }
}
