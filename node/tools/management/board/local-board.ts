/** The files of this board that `init`, `invite`, `join` and `leave` read and write. */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { ConfigError } from '../../../common/config/config-error.ts';
import { canonicalKey } from '../../../common/config/keys/known-keys.ts';
import { CA_FILE_KEY } from '../../../common/config/keys/mqtt-tls-keys.ts';
import { SERVER_KEYS } from '../../../common/config/keys/picket-keys.ts';
import {
  type ConfigReadResult,
  readConfig,
  readConfigText,
} from '../../../common/config/load-config.ts';
import { isMembershipKey } from '../../../common/config/membership.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand, playbookCommand } from '../../../common/config/remedies.ts';
import { CLUSTER_KEY, readSecret, SecretFileError } from '../../../common/config/secret-file.ts';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import {
  readBytesIfExists,
  readFileBytes,
  readTextIfExists,
} from '../../../common/config/text-file.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { realPath } from '../../../common/formats/optional-files.ts';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import { isAnyAddress, isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import { formatServerLine, type ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { inspectDataDirs, makeDirectory } from '../../../storage/log/data-dir.ts';
import type { Permissions } from '../../../storage/log/disk.ts';
import {
  BOOTSTRAP_MARKER,
  journalDirectoryOf,
  MY_ID_FILE_NAME,
  snapshotDirectoryOf,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { removeIfExists, replaceFileSync } from '../../../storage/log/replace-file.ts';
import { findVolatileData } from '../../../storage/log/volatile-data.ts';
import { listDataFiles } from '../../../storage/offline/set-aside.ts';
import { checkFile } from '../checks/judge.ts';
import { CommandError } from '../command/command-error.ts';
import { warn } from '../command/report.ts';
import { readLoginFile } from '../connection/client-logins.ts';
import { editConfig, type FileEdit, isWritable, writeEdit } from './config-editor.ts';
import { findLocalServer, type LocalServer } from './local-server.ts';

/** Values by zoo.cfg key. Null removes a key. */
export type Values = Readonly<Record<string, string | null>>;

export interface Installation {
  readonly sid: number;
  readonly servers: readonly ServerSpec[];
  readonly values: Values;
  /** The texts of the other files that `values` name, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** The value of --domain. */
  readonly domain: string | undefined;
  readonly clusterKey: string;
  readonly superLogin: string;
  /** Whether this server starts the ensemble without data. */
  readonly isFounder: boolean;
  /** Whether the board counts as unfinished until the command calls `finish`. */
  readonly isUnattended: boolean;
}

export const SUPER_DIGEST = 'DigestAuthenticationProvider.superDigest';

export function leaveRemedy(file: string): string {
  const leave = boardCommand({ file }, 'leave');
  return `run ${leave}, with --local for a cloned disk or an ensemble that is gone`;
}

const ADD_BOARD = [
  'To add a board, list it in the inventory with a new picket_id, and run:',
  `  ${playbookCommand('reconfigure')}`,
  "To replace a member's disk or board, keep its picket_id, and run:",
  `  ${playbookCommand('site')}`,
];
/** By command, what does its job on the playbooks' boards. They leave users to `picket user`. */
const PLAYBOOK_REMEDIES: Readonly<Record<string, readonly string[]>> = {
  init: ADD_BOARD,
  invite: ADD_BOARD,
  join: ADD_BOARD,
  leave: [
    'To remove it, add picket_role=gone to its line in the inventory, and run:',
    `  ${playbookCommand('reconfigure')}`,
    'To delete Picket and its data from this board alone, run with its name in the inventory:',
    `  ${playbookCommand('reset')} --limit NAME`,
  ],
  config: [
    'In the inventory, change picket_settings, such as {"maxClientCnxns": 200}, or the key\'s own',
    `variable, such as picket_page or picket_voters (see ${helpCommand('reference/ansible')}),`,
    'and run:',
    `  ${playbookCommand('site')}`,
    "To unset a key outside the playbooks' block, delete its line on each board, and run there:",
    '  sudo picket restart',
  ],
};

export class LocalBoard {
  readonly command: string;
  readonly file: string;
  readonly keyFile: string;
  readonly loginFile: string;
  readonly server: LocalServer;
  private readonly unfinishedFile: string;
  private readonly disk = new OsDisk();

  /** The file may be invalid, as an interrupted command can leave it. Throws CommandError. */
  constructor(command: string, file: string, { editsConfig = true } = {}) {
    this.command = command;
    this.file = path.resolve(file);
    if (editsConfig && fs.existsSync(file) && !isWritable(this))
      throw new CommandError(`cannot change ${this.file}; run this command with sudo`);
    const read = this.read();
    const remedies = PLAYBOOK_REMEDIES[command];
    if (editsConfig && read.config.installation === 'ansible' && remedies !== undefined)
      throw CommandError.multiline(
        ['the Ansible playbooks manage this board.', ...remedies].join('\n'),
      );
    if (read.config.dataDir === '') throw new ConfigError(read.findings.problems);
    if (editsConfig && read.config.dynamicConfigFile !== undefined)
      throw new CommandError(
        `dynamicConfigFile is set; move its lines into ${this.file}, and remove the key`,
      );
    // Several servers on one machine may have their files in one directory.
    const prefix =
      path.basename(file) === 'zoo.cfg' ? path.dirname(this.file) + path.sep : `${this.file}.`;
    this.keyFile = `${prefix}cluster-key`;
    this.loginFile = `${prefix}super-login`;
    this.unfinishedFile = `${prefix}unfinished-setup`;
    this.server = findLocalServer(read, undefined);
  }

  read(): ConfigReadResult {
    return readConfig(readConfigText(this.file), { file: this.file });
  }

  get config(): PeerConfig {
    return this.read().config;
  }

  /** Damaged data counts too. */
  get hasData(): boolean {
    const { config } = this;
    return (
      [journalDirectoryOf(config), snapshotDirectoryOf(config)].flatMap(listDataFiles).length > 0
    );
  }

  get clusterKey(): string | undefined {
    const file = this.config.clusterKeyFile ?? this.keyFile;
    try {
      return fs.existsSync(file) ? readSecret(file, CLUSTER_KEY).text : undefined;
    } catch (error) {
      throw error instanceof SecretFileError ? new CommandError(error.message) : error;
    }
  }

  get superLogin(): string | undefined {
    if (!fs.existsSync(this.loginFile)) return undefined;
    const { user, password } = readLoginFile('the super user', this.loginFile, warn);
    return `${user}:${password}`;
  }

  /** Whether an unattended run of this command has written zoo.cfg, but was interrupted. */
  get isUnfinished(): boolean {
    const command = readTextIfExists(this.unfinishedFile)?.trim();
    return command === this.command && this.config.servers.length > 0;
  }

  /** The values that remove the failure domains and relays, which belong to server ids. */
  get withoutKeysOfIds(): Values {
    const keys = Array.from(this.read().settings.entries(), ([key]) => key);
    const prefixes = Object.keys(SERVER_KEYS);
    return Object.fromEntries(
      keys.filter((key) => prefixes.some((it) => key.startsWith(it))).map((key) => [key, null]),
    );
  }

  /** Checks an installation as `picket check` would, and throws if it is invalid. */
  async prepare({
    sid,
    servers,
    values,
    files,
    domain,
    clusterKey,
  }: Installation): Promise<FileEdit> {
    const { file, config } = this;
    const edit = this.edit(servers, {
      ...values,
      [CLUSTER_KEY.key]: this.keyFile,
      ...(domain !== undefined && { [`picket.domain.${sid}`]: domain }),
    });
    const planned = new Map([
      ...files,
      [this.keyFile, clusterKey],
      [path.join(config.dataDir, MY_ID_FILE_NAME), `${sid}`],
    ]);
    const result = readConfig(edit.text, {
      file,
      readText: (name) => planned.get(name) ?? readBytesIfExists(name),
    });
    await checkFile(result);
    const { problems } = result.findings;
    // Stores are read from the disk, where a new CA is not yet.
    const hasNewCa = files.has(result.settings.text(CA_FILE_KEY) ?? '');
    const warningDetails = result.findings.warningDetails.filter(
      ({ key }) => !hasNewCa || key !== CA_FILE_KEY,
    );
    const fatal = [
      ...problems,
      ...warningDetails.filter(
        ({ id }) => id?.code === 'store-unusable' || id?.code === 'certificate-host',
      ),
    ];
    if (fatal.length > 0) {
      const lines = fatal.map(({ key, message }) => `  ${key}: ${message}`);
      throw new CommandError(
        [`nothing was changed, because ${file} would not work:`, ...lines].join('\n'),
      );
    }
    // The closing summary has the fault tolerance.
    for (const { key, message, id } of warningDetails)
      if (id !== undefined || (key !== 'picket.voters' && !isMembershipKey(key)))
        warn(`${file}: ${key}: ${message}`);
    if (result.config.mqtt !== undefined) warnAboutLoopbackBroker(result.config.mqtt.url);
    inspectDataDirs(config);
    for (const { warning } of config.faults.isTrial ? [] : findVolatileData(config)) warn(warning);
    return edit;
  }

  /** Each file is durable before the next. The others have no effect until zoo.cfg is written. */
  install(installation: Installation, edit: FileEdit): void {
    const { sid, files, clusterKey, superLogin, isFounder, isUnattended } = installation;
    const { dataDir } = this.config;
    const gid = this.server.user?.gid ?? 0;
    const forServer = process.geteuid?.() === 0 ? { uid: 0, gid, mode: 0o640 } : 0o600;
    this.writeSecret(this.keyFile, clusterKey, forServer);
    this.writeSecret(this.loginFile, superLogin, 0o600);
    for (const [file, text] of files) this.write(realPath(file) ?? file, text, forServer);
    makeDirectory(this.disk, dataDir);
    const marker = path.join(dataDir, BOOTSTRAP_MARKER);
    if (isFounder) replaceFileSync(this.disk, marker, '');
    else this.remove(marker);
    replaceFileSync(this.disk, path.join(dataDir, MY_ID_FILE_NAME), `${sid}\n`);
    if (isUnattended) this.write(this.unfinishedFile, `${this.command}\n`, 0o644);
    else this.finish();
    const addsPassword = edit.addedLines.some((line) => /^[^=]*password=/i.test(line));
    if (edit.addedLines.length + edit.removedKeys.length > 0)
      writeEdit(edit, addsPassword ? forServer : undefined);
  }

  finish(): void {
    this.remove(this.unfinishedFile);
  }

  /** Puts these servers and values into zoo.cfg. */
  update(servers: readonly ServerSpec[], values: Values = {}): void {
    const edit = this.edit(servers, values);
    if (edit.addedLines.length + edit.removedKeys.length > 0) writeEdit(edit);
  }

  remove(file: string): void {
    if (!fs.existsSync(file)) return;
    removeIfExists(this.disk, file);
    this.disk.syncDirectorySync(path.dirname(file));
  }

  private edit(servers: readonly ServerSpec[], values: Values): FileEdit {
    const { settings } = this.read();
    const lines = servers.map((it) => [`server.${it.sid}`, formatServerLine(it)] as const);
    const wanted = new Map([...Object.entries(values), ...lines]);
    const differs = (key: string): boolean =>
      wanted.has(key) ? wanted.get(key) !== settings.text(key) : isMembershipKey(key);
    const added = [...wanted].flatMap(([key, value]) =>
      value !== null && differs(key) ? `${key}=${escapePropertyValue(value)}` : [],
    );
    return editConfig(
      this.command,
      this.file,
      (key) => differs(canonicalKey(key)),
      added,
      isMembershipKey,
    );
  }

  /** Keeps another secret in that place, because it may be the only copy. */
  private writeSecret(file: string, secret: string, permissions: Permissions): void {
    if (fs.existsSync(file) && decodeSecret(readFileBytes(file)).trim() !== secret) {
      let number = 1;
      while (fs.existsSync(`${file}.old.${number}`)) number += 1;
      fs.renameSync(file, `${file}.old.${number}`);
      warn(`the previous ${file} is now ${file}.old.${number}`);
    }
    this.write(file, `${secret}\n`, permissions);
  }

  private write(file: string, text: string, permissions: Permissions): void {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    replaceFileSync(this.disk, file, text, { permissions });
  }
}

function warnAboutLoopbackBroker(url: string): void {
  const host = new URL(url).hostname.replace(/^\[|\]$|\.$/g, '');
  if (!isLoopbackHost(host) && !isAnyAddress(host)) return;
  warn(
    `picket.mqtt.url: ${host} is a loopback address, so each board expects its own broker. ` +
      'Unless all servers run on one machine, set a name that all boards reach, on every board',
  );
}
