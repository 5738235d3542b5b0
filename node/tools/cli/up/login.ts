/** The super user of a local ensemble. Its random password is stored in DIR/password. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { readSecret } from '../../../common/config/secret-file.ts';
import { computeAuthDigest } from '../../../server/sessions/authentication.ts';

const USER = 'super';

export interface Login {
  readonly user: string;
  readonly password: string;
  /** Written to zoo.cfg instead of the password. */
  readonly digest: string;
}

/** Generates the password on the first start. The directory must exist. */
export function loadOrCreateLogin(dir: string): Login {
  const file = path.join(dir, 'password');
  if ((fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0) === 0) {
    fs.rmSync(file, { force: true });
    fs.writeFileSync(file, `${randomBytes(10).toString('hex')}\n`, { mode: 0o600, flag: 'wx' });
  }
  const { text: password } = readSecret(file, {
    key: 'login',
    description: 'password',
    bytesMin: 1,
  });
  return { user: USER, password, digest: computeAuthDigest(`${USER}:${password}`, 'sha1') };
}
