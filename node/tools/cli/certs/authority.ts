/**
 * The CA of the boards or of the clients. Replacing a CA creates a new generation. Each generation
 * has a numbered file in `private`, which is never overwritten or deleted. The newest generation
 * issues the certificates. The public file lists the trusted generations, newest first.
 */
import type { X509Certificate } from 'node:crypto';
import { CommandError } from '../../management/command/command-error.ts';
import {
  type CertsDirectory,
  PRIVATE_FOLDER,
  parseCertificates,
  parseKey,
  trustFile,
} from './files.ts';
import { createAuthority, type KeyAndCertificate, type Role } from './issue.ts';

interface Generation extends KeyAndCertificate {
  readonly certificate: X509Certificate;
}

export class Authority {
  readonly #directory: CertsDirectory;
  readonly #role: Role;
  /** Newest first, including generations whose key is lost. */
  #trusted: X509Certificate[];
  /** The numbers of the generations that have a file in `private`, newest first. */
  readonly #numbers: number[];

  constructor(directory: CertsDirectory, role: Role) {
    this.#directory = directory;
    this.#role = role;
    const pattern = new RegExp(`^${role}-ca-([1-9]\\d{0,8})\\.pem$`);
    this.#numbers = directory
      .list(PRIVATE_FOLDER)
      .flatMap((file) => pattern.exec(file)?.slice(1).map(Number) ?? [])
      .sort((a, b) => b - a);
    const text = directory.read(trustFile(role));
    this.#trusted = parseCertificates(text ?? '');
    if (text !== undefined && this.#trusted.length === 0) {
      const remedy = 'restore it, or delete it to trust only the current CA';
      throw new CommandError(`${directory.path(trustFile(role))} is damaged; ${remedy}`);
    }
  }

  get trusted(): readonly X509Certificate[] {
    return this.#trusted;
  }

  /** Every generation that is trusted or has a key. */
  get known(): X509Certificate[] {
    return [...this.#trusted, ...this.#numbers.flatMap((it) => this.#read(it)?.certificate ?? [])];
  }

  /**
   * Throws if a CA was in use but its key is lost. Silently creating a new CA would lock out all
   * boards and clients.
   */
  checkKey(hasCertificates: boolean): void {
    const [published] = this.#trusted;
    const [newest] = this.#numbers;
    if (newest === undefined && published === undefined && !hasCertificates) return;
    const hasKey = (number: number) =>
      published?.raw.equals(this.#read(number)?.certificate.raw ?? Buffer.of()) ?? true;
    if (newest !== undefined && this.#read(newest) && this.#numbers.some(hasKey)) return;
    const folder = this.#directory.path(PRIVATE_FOLDER);
    throw new CommandError(
      `the key of the ${this.#role} CA is missing or damaged in ${folder}; restore that folder ` +
        `from a backup, or replace the CA with --new-ca ${this.#role}`,
    );
  }

  /** Returns the issuing generation, and trusts it. Creates one if there is none or `isNew`. */
  async open(isNew: boolean): Promise<Generation> {
    let [number = 0] = this.#numbers;
    if (isNew || number === 0) {
      const { key, cert } = await createAuthority(`Picket ${this.#role} CA`);
      this.#directory.create(this.#file(++number), key + cert);
    }
    // Read the file back, because a concurrent run may have created it first.
    const current = this.#read(number);
    if (current === undefined) {
      throw new CommandError(`${this.#directory.path(this.#file(number))} cannot be read back`);
    }
    const { certificate } = current;
    this.#publish([certificate, ...this.#trusted.filter((it) => !it.raw.equals(certificate.raw))]);
    return current;
  }

  dropOld(): void {
    this.#publish(this.#trusted.slice(0, 1));
  }

  #publish(trusted: X509Certificate[]): void {
    this.#trusted = trusted;
    this.#directory.replace(trustFile(this.#role), trusted.join(''));
  }

  #file(number: number): string {
    return `${PRIVATE_FOLDER}/${this.#role}-ca-${number}.pem`;
  }

  #read(number: number): Generation | undefined {
    const text = this.#directory.read(this.#file(number)) ?? '';
    const [certificate] = parseCertificates(text);
    const key = certificate && parseKey(text, certificate);
    if (certificate === undefined || key === undefined) return undefined;
    return { certificate, key, cert: certificate.toString() };
  }
}
