/** Applies changes of the SASL users while the server runs, also the first JAAS file. */
import fs from 'node:fs';
import { watchFiles } from '../../common/config/file-watch.ts';
import { JaasError, readJaasFile } from '../../common/config/jaas.ts';
import { JAAS_FILE_KEY, readSasl } from '../../common/config/keys/sasl-keys.ts';
import { Password } from '../../common/config/password.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { Findings, Settings } from '../../common/config/settings.ts';
import { readTextFile } from '../../common/config/text-file.ts';
import { attempt } from '../../common/formats/optional-files.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { Fields, LocalLink } from '../net/local/local-link.ts';
import type { ClientService } from '../sessions/client-service.ts';
import type { SaslUserTable } from '../sessions/sasl-users.ts';

/** Every idle server pays for this poll, and `picket user` does not wait for it. */
const POLL_MS = 3000;

/** Throws JaasError. */
export async function readSaslUsers(config: PeerConfig): Promise<SaslUserTable | null> {
  if (config.sasl.jaasFile === undefined) return null;
  const { SaslUserTable } = await import('../sessions/sasl-users.ts');
  const jaas = readJaasFile(config.sasl.jaasFile);
  // Throws without the section, as at a start.
  if (config.logins.requiredSchemes.includes('sasl')) jaas.users(config.sasl.serverSection);
  return SaslUserTable.read(jaas, config);
}

export class UserReload {
  private config: PeerConfig;
  private readonly clients: ClientService;
  private readonly log: Log;
  private readonly onApplied: (config: PeerConfig) => void;

  constructor(
    config: PeerConfig,
    clients: ClientService,
    log: Log,
    onApplied: (config: PeerConfig) => void,
  ) {
    this.config = config;
    this.clients = clients;
    this.log = log;
    this.onApplied = onApplied;
  }

  watch(): Cancel {
    const files = (): string[] => [this.config.file, this.config.sasl.jaasFile ?? []].flat();
    return watchFiles(files, systemClock, () => void this.reload(), POLL_MS);
  }

  /** Serves `picket user`. */
  async handle(message: Fields, link: LocalLink): Promise<void> {
    if (message.get('type') !== 'reloadUsers') return;
    // Without this reply, the command of 0.8.0 reports that the change needs a restart.
    link.send({ type: 'reloadingUsers' });
    link.send({ type: 'usersReloaded', problem: await this.reload() });
  }

  /** Resolves to the reason why the previous users stay, or to an empty string. */
  private async reload(): Promise<string> {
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
    let users: SaslUserTable | null;
    try {
      if (!isFile(jaasFile))
        throw new JaasError(`${jaasFile} is not a file that the server can read`);
      users = await readSaslUsers(config);
    } catch (error) {
      // The import fails too, if an upgrade has replaced this server's files.
      this.log.warn(`the previous SASL users stay in use: ${errorMessage(error)}`);
      return errorMessage(error);
    }
    const revoked = this.clients.updateSaslUsers(users).size;
    this.log.info(`read the SASL users from ${jaasFile} again`, {
      users: users?.size ?? 0,
      revoked,
    });
    attempt(() => this.onApplied(config));
    return '';
  }
}

/** A pipe cannot be read twice, and could block the server. */
function isFile(file: string): boolean {
  return attempt(() => fs.statSync(file).isFile()) === true;
}
