/** The cases in which OpenSSL does not trust a certificate although it is in the trust store. */
import { X509Certificate } from 'node:crypto';
import { helpCommand } from '../../formats/command-text.ts';
import { Der, TAG } from '../der.ts';
import { subjectName } from '../names.ts';
import { parseCertificate } from './store.ts';

export const USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };
export type Usage = keyof typeof USAGES;

const ANY_USAGE = '2.5.29.37.0';

/** A TRUSTED CERTIFICATE block: a certificate, followed by its trusted and rejected usages. */
export class TrustedCertificate extends X509Certificate {
  readonly #bytes: Buffer;
  readonly #trusted: string[] | undefined;
  readonly #rejected: string[] | undefined;

  /** Throws FormatError. */
  constructor(bytes: Buffer) {
    super(parseCertificate(new Der(bytes).encoded).raw);
    const rest = bytes.subarray(new Der(bytes).encoded.length);
    const settings = rest.length === 0 ? [] : new Der(rest).children;
    const usages = (tag: number) =>
      settings.find((it) => it.tag === tag)?.children.map((it) => it.oid);
    this.#bytes = bytes;
    this.#trusted = usages(TAG.sequence);
    this.#rejected = usages(TAG.context0);
  }

  allows(usage: Usage): boolean {
    const matches = (oid: string): boolean => oid === USAGES[usage] || oid === ANY_USAGE;
    return !this.#rejected?.some(matches) && (this.#trusted?.some(matches) ?? true);
  }

  /** Includes the usages, so that OpenSSL enforces them. */
  override toString(): string {
    const body = this.#bytes.toString('base64').replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${body}-----END TRUSTED CERTIFICATE-----\n`;
  }
}

/** Each warning is written to follow the file name. `prefix` is that of the store's settings. */
export function* trustWarnings(
  authorities: readonly X509Certificate[],
  prefix: string,
): Generator<string> {
  for (const authority of authorities) {
    const name = subjectName(authority);
    for (const usage of verifiedUsages(prefix)) {
      if (!(authority instanceof TrustedCertificate) || authority.allows(usage)) continue;
      const isCovered = authorities.some(
        (it) => it !== authority && [authority.subject, authority.issuer].includes(it.subject),
      );
      const remedy = isCovered
        ? 'another entry may still admit it: ' +
          `see ${helpCommand('operate/tls#revoking-a-certificate')}`
        : 'to trust it, replace the block with a plain CERTIFICATE';
      yield `marks ${name} as not trusted for ${usage}; ${remedy}`;
    }
    const first = authorities.find((it) => it.ca && it.subject === authority.subject);
    if (
      !authority.ca ||
      first === undefined ||
      first === authority ||
      haveSameKey(first, authority)
    )
      continue;
    const problem = 'only one of them verifies certificates without an authority key identifier';
    yield `has several CAs named ${name}, and ${problem}; reissue such certificates with one`;
  }
}

function verifiedUsages(prefix: string): Usage[] {
  if (prefix === 'ssl.quorum.') return ['serverAuth', 'clientAuth'];
  return ['picket.mqtt.', 'zookeeper.ssl.'].includes(prefix) ? ['serverAuth'] : ['clientAuth'];
}

function haveSameKey(a: X509Certificate, b: X509Certificate): boolean {
  try {
    const options = { type: 'spki', format: 'pem' } as const;
    return a.publicKey.export(options) === b.publicKey.export(options);
  } catch {
    // This OpenSSL does not know the key's algorithm.
    return false;
  }
}
