/** Applies changes of the JAAS file's users while the server runs, also of the first such file. */
import fs from 'node:fs';
import { watchFiles } from '../../common/config/file-watch.ts';
import { JaasError, readJaasFile } from '../../common/config/jaas.ts';
import { JAAS_FILE_KEY, readSasl } from '../../common/config/keys/sasl-keys.ts';
import { Password } from '../../common/config/password.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { privateSettings } from '../../common/config/private-settings.ts';
import { Findings, Settings } from '../../common/config/settings.ts';
import { readTextFile } from '../../common/config/text-file.ts';
import type { SaslUsers } from '../../common/formats/digest-md5.ts';
import { attempt } from '../../common/formats/optional-files.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { AccessControl } from '../sessions/access/access-control.ts';
import { readJaasUsers } from '../sessions/access/user-table.ts';

/** Every idle server pays for this poll. */
const POLL_MS = 3000;

/** Throws JaasError. */
export function readSaslUsers(config: PeerConfig): SaslUsers | null {
  if (config.sasl.jaasFile === undefined) return null;
  const jaas = readJaasFile(config.sasl.jaasFile);
  // Throws without the section, as at a start.
  if (config.logins.requiredSchemes.includes('sasl')) jaas.users(config.sasl.serverSection);
  return readJaasUsers(jaas, config);
}

export class UserReload {
  private config: PeerConfig;
  private readonly access: AccessControl;
  private readonly log: Log;
  private readonly onApplied: (config: PeerConfig) => void;
  /** A cache, because anyone can ask for it. */
  private active: { fingerprint: string | undefined } | undefined;

  constructor(
    config: PeerConfig,
    access: AccessControl,
    log: Log,
    onApplied: (config: PeerConfig) => void,
  ) {
    this.config = config;
    this.access = access;
    this.log = log;
    this.onApplied = onApplied;
    access.onChange(() => {
      this.active = undefined;
    });
  }

  watch(): Cancel {
    const files = (): string[] => [this.config.file, this.config.sasl.jaasFile ?? []].flat();
    return watchFiles(files, systemClock, () => this.reload(), POLL_MS);
  }

  /** Of the JAAS users that no stored user replaces. Undefined if none is replaced. */
  activeFingerprint(key: ClusterKey | undefined): string | undefined {
    const { jaasUsers, users } = this.access;
    if (this.active === undefined) {
      const replaced = [...(jaasUsers?.keys() ?? [])].filter((name) => users.isStored(name));
      const compute = () => privateSettings(this.config, key, replaced)[JAAS_FILE_KEY];
      this.active = { fingerprint: replaced.length > 0 ? attempt(compute) : undefined };
    }
    return this.active.fingerprint;
  }

  private reload(): void {
    const { file, sasl } = this.config;
    const text = (isFile(file) && attempt(() => readTextFile(file))) || '';
    const named = readSasl(new Settings(file, text, new Findings())).jaasFile;
    if (named !== undefined)
      this.config = {
        ...this.config,
        sasl: { ...sasl, jaasFile: named },
        fileText: new Password(text),
      };
    const { config } = this;
    const { jaasFile } = config.sasl;
    if (jaasFile === undefined) return;
    let users: SaslUsers | null;
    try {
      if (!isFile(jaasFile))
        throw new JaasError(`${jaasFile} is not a file that the server can read`);
      users = readSaslUsers(config);
    } catch (error) {
      this.log.warn(`the previous SASL users stay in use: ${errorMessage(error)}`);
      return;
    }
    this.access.setJaasUsers(users);
    this.log.info(`read the SASL users from ${jaasFile} again`, { users: users?.size ?? 0 });
    attempt(() => this.onApplied(config));
  }
}

/** A pipe cannot be read twice, and could block the server. */
function isFile(file: string): boolean {
  return attempt(() => fs.statSync(file).isFile()) === true;
}
