/** The layout of a certificate directory, and durable access to its files. */
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import { readBytesIfExists } from '../../../common/config/text-file.ts';
import { errorCode } from '../../../core/system-error.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import type { Role } from './issue.ts';

export const BUNDLE_FILE = 'ca-bundle.pem';
export const PRIVATE_FOLDER = 'private';
export const trustFile = (role: Role): string => `${role}-ca.pem`;
export const roleFolder = (role: Role): string => `${role}s`;
export const keyStoreFile = (role: Role, name: string): string => `${roleFolder(role)}/${name}.pem`;
export const propertiesFile = (name: string): string => `clients/${name}.properties`;

/** File names are relative to the directory. Only the owner can read the files in subfolders. */
export class CertsDirectory {
  readonly root: string;
  isChanged = false;

  constructor(root: string) {
    this.root = path.resolve(root);
  }

  path(file: string): string {
    return path.join(this.root, file);
  }

  list(folder: string): string[] {
    try {
      return fs.readdirSync(this.path(folder)).sort();
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return [];
      throw error;
    }
  }

  read(file: string): string | undefined {
    const bytes = readBytesIfExists(this.path(file));
    return bytes && decodeSecret(bytes);
  }

  /** After a power failure, the file has either its old or its new contents. */
  replace(file: string, text: string): void {
    if (this.read(file) !== text) this.#write(file, text, fs.renameSync);
  }

  /** Like `replace`, but never overwrites, even if another process has just created the file. */
  create(file: string, text: string): void {
    if (fs.existsSync(this.path(file))) return;
    this.#write(file, text, (temporary, target) => {
      try {
        fs.linkSync(temporary, target);
      } catch {
        // FAT, as on a USB stick, has no hard links.
        if (!fs.existsSync(target)) fs.renameSync(temporary, target);
      }
    });
  }

  remove(file: string): void {
    fs.rmSync(this.path(file), { force: true });
    this.isChanged = true;
  }

  #write(file: string, text: string, publish: (temporary: string, target: string) => void): void {
    const target = this.path(file);
    const folder = path.dirname(target);
    const isPrivate = folder !== this.root;
    fs.mkdirSync(this.root, { recursive: true });
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    const temporary = path.join(folder, `.${randomBytes(8).toString('hex')}.tmp`);
    const disk = new OsDisk();
    const permissions = isPrivate ? 0o600 : 0o644;
    replaceFileSync(disk, target, text, { permissions, temporary, publish });
    if (isPrivate) disk.syncDirectorySync(this.root);
    this.isChanged = true;
  }
}

/** Returns the certificates of a PEM text, or none if any of them is damaged. */
export function parseCertificates(text: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g) ?? [];
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch {
    return [];
  }
}

/** Returns the PKCS#8 key of a PEM text, if it is intact and belongs to `certificate`. */
export function parseKey(text: string, certificate: X509Certificate): string | undefined {
  try {
    const key = createPrivateKey(text);
    if (!certificate.checkPrivateKey(key)) return undefined;
    return key.export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch {
    return undefined;
  }
}
