/** Applies changes of the SASL users while the server runs, also the first JAAS file. */
import fs from 'node:fs';
import { watchFiles } from '../../common/config/file-watch.ts';
import { JaasError, readJaasFile } from '../../common/config/jaas.ts';
import { JAAS_FILE_KEY, readSasl } from '../../common/config/keys/sasl-keys.ts';
import { Password } from '../../common/config/password.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { Findings, Settings } from '../../common/config/settings.ts';
import { readTextFile } from '../../common/config/text-file.ts';
import type { SaslUsers } from '../../common/formats/digest-md5.ts';
import { attempt } from '../../common/formats/optional-files.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { Fields, LocalLink } from '../net/local/local-link.ts';
import type { AccessControl } from '../sessions/access/access-control.ts';
import { readJaasUsers } from '../sessions/access/user-table.ts';

/** Every idle server pays for this poll, and `picket user` does not wait for it. */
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
  }

  watch(): Cancel {
    const files = (): string[] => [this.config.file, this.config.sasl.jaasFile ?? []].flat();
    return watchFiles(files, systemClock, () => void this.reload(), POLL_MS);
  }

  /** Serves `picket user`. */
  handle(message: Fields, link: LocalLink): void {
    if (message.get('type') !== 'reloadUsers') return;
    // Without this reply, the command of 0.8.0 reports that the change needs a restart.
    link.send({ type: 'reloadingUsers' });
    link.send({ type: 'usersReloaded', problem: this.reload() });
  }

  /** Returns the reason why the previous users stay, or to an empty string. */
  private reload(): string {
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
    if (jaasFile === undefined) return `the server finds no ${JAAS_FILE_KEY} in ${file}`;
    let users: SaslUsers | null;
    try {
      if (!isFile(jaasFile))
        throw new JaasError(`${jaasFile} is not a file that the server can read`);
      users = readSaslUsers(config);
    } catch (error) {
      this.log.warn(`the previous SASL users stay in use: ${errorMessage(error)}`);
      return errorMessage(error);
    }
    this.access.setJaasUsers(users);
    this.log.info(`read the SASL users from ${jaasFile} again`, { users: users?.size ?? 0 });
    attempt(() => this.onApplied(config));
    return '';
  }
}

/** A pipe cannot be read twice, and could block the server. */
function isFile(file: string): boolean {
  return attempt(() => fs.statSync(file).isFile()) === true;
}
