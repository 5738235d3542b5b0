/** Creates CAs and certificates. Keys are P-256, the cheapest kind that every client accepts. */
import 'reflect-metadata';
import { randomBytes, webcrypto } from 'node:crypto';
import net from 'node:net';
import * as x509 from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export type Role = 'board' | 'client';

export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** Valid at any date, because a board without a real-time clock boots with a date in the past. */
export const UNLIMITED: Validity = {
  notBefore: new Date('1970-01-01T00:00:00Z'),
  notAfter: new Date('9999-12-31T23:59:59Z'),
};

/** Both are PEM. The key is PKCS#8, the only form that ZooKeeper reads. */
export interface KeyAndCertificate {
  readonly key: string;
  readonly cert: string;
}

export interface CertificateRequest {
  readonly role: Role;
  /** The subject's common name. It is never parsed, so it may contain any character. */
  readonly name: string;
  /** ASCII host names and IP addresses. */
  readonly hosts: readonly string[];
  readonly validity: Validity;
}

/** The name gets a random suffix, because ZooKeeper keeps only one trusted CA for each subject. */
export function createAuthority(name: string, validity = UNLIMITED): Promise<KeyAndCertificate> {
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  return sign(`${name} ${randomBytes(4).toString('hex')}`, validity, [
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
  ]);
}

export function issueCertificate(
  authority: KeyAndCertificate,
  { role, name, hosts, validity }: CertificateRequest,
): Promise<KeyAndCertificate> {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const extensions: x509.Extension[] = [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    // A board needs clientAuth too, because it connects to other boards as a TLS client.
    new x509.ExtendedKeyUsageExtension(role === 'board' ? [serverAuth, clientAuth] : [clientAuth]),
  ];
  const names = hosts.map((value) => ({ type: net.isIP(value) ? 'ip' : 'dns', value }) as const);
  if (names.length > 0) extensions.push(new x509.SubjectAlternativeNameExtension(names));
  return sign(name, validity, extensions, authority);
}

/** Generates a key and its certificate, which is self-signed if there is no `authority`. */
async function sign(
  name: string,
  validity: Validity,
  extensions: readonly x509.Extension[],
  authority?: KeyAndCertificate,
): Promise<KeyAndCertificate> {
  const { subtle } = webcrypto;
  const { privateKey, publicKey } = await subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const subject = new x509.Name([{ CN: [{ utf8String: name }] }]);
  const issuer = authority && new x509.X509Certificate(authority.cert);
  const issuerKey = authority && x509.PemConverter.decodeFirst(authority.key);
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity,
    subject,
    issuer: issuer?.subjectName ?? subject,
    publicKey,
    signingKey:
      issuerKey === undefined
        ? privateKey
        : await subtle.importKey('pkcs8', issuerKey, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    // Strict verifiers, such as Python's since 3.13, require both key identifiers.
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer?.publicKey ?? publicKey),
    ],
  });
  const key = x509.PemConverter.encode(await subtle.exportKey('pkcs8', privateKey), 'PRIVATE KEY');
  return { key: `${key.trimEnd()}\n`, cert: `${certificate.toString('pem').trimEnd()}\n` };
}
