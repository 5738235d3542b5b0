/**
 * The users of a JAAS file, and the broker's password and CA. An invitation carries their
 * contents, and each board chooses its own paths.
 */
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { JaasError, JaasFile, stripJaasComments } from '../../../common/config/jaas.ts';
import { CA_FILE_KEY } from '../../../common/config/keys/mqtt-tls-keys.ts';
import { JAAS_FILE_KEY } from '../../../common/config/keys/sasl-keys.ts';
import { MQTT_PASSWORD, readSecret } from '../../../common/config/secret-file.ts';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import { readFileBytes, readTextFile } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { JAAS_HEADING, jaasFileOf, readUsers } from '../../management/board/board-users.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { isClosedByKeys } from '../../management/checks/open-broker.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print, warn } from '../../management/command/report.ts';
import { secretFileOf } from '../../management/connection/client-logins.ts';

export interface SharedFiles {
  /** Names and passwords. Absent without a JAAS file. */
  readonly users?: readonly (readonly [string, string])[] | undefined;
  readonly brokerPassword?: string | undefined;
  /** PEM. */
  readonly brokerCa?: string | undefined;
}

export interface FilePlan {
  /** The keys that name the files. */
  readonly values: Values;
  /** Texts by path. */
  readonly files: ReadonlyMap<string, string>;
}

const BROKER_FILES = [
  ['brokerPassword', MQTT_PASSWORD.key, 'mqtt-password'],
  ['brokerCa', CA_FILE_KEY, 'mqtt-ca.pem'],
] as const;
/** A bundle of public CAs does not fit into an offer, and every board has it anyway. */
const CA_BYTES_MAX = 32 * 1024;
const LOGIN_KEYS = ['enforce.auth.enabled', 'enforce.auth.schemes', 'sessionRequireClientSASLAuth'];
/** They decide who gets the data, so none may pass from one ensemble to the next. */
const ACCESS_KEYS = ['picket.access', 'picket.access.founding', 'picket.mqtt.public'];

/** Where `init --unattended` puts the first user's password. */
export function firstLoginFileOf({ file }: LocalBoard): string {
  return secretFileOf(file, 'first-login');
}

/** For `join`: removes this board's own settings. Those of the inviter then override these. */
export function withoutAccessKeys(): Values {
  return Object.fromEntries([...ACCESS_KEYS, ...LOGIN_KEYS, JAAS_FILE_KEY].map((it) => [it, null]));
}

export function readSharedFiles(board: LocalBoard): SharedFiles {
  const { config, settings } = board.read();
  const [passwordFile, caFile] = [config.mqtt?.passwordFile, settings.text(CA_FILE_KEY)];
  const password = passwordFile === undefined ? undefined : readSecret(passwordFile, MQTT_PASSWORD);
  return {
    users: config.sasl.jaasFile === undefined ? undefined : [...readUsers(board)],
    brokerPassword: password?.text,
    brokerCa: caFile === undefined ? undefined : readCertificates(caFile),
  };
}

/** Only the certificates, since the file may have a key. Undefined unless it is a small PEM. */
export function readCertificates(file: string): string | undefined {
  return attempt(() => {
    const pem = decodeSecret(readFileBytes(file));
    const blocks = pem.match(/-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+/g);
    const text = blocks?.map((it) => new X509Certificate(it).toString().trim()).join('\n');
    return text !== undefined && text.length <= CA_BYTES_MAX ? text : undefined;
  });
}

/** For `join`. A broker file that this board's zoo.cfg names elsewhere may differ on purpose. */
export function planInheritedFiles(
  board: LocalBoard,
  offered: SharedFiles,
  section: string,
): FilePlan {
  const { settings } = board.read();
  const own = BROKER_FILES.filter(([, key, name]) => {
    const file = settings.text(key);
    return file !== undefined && file !== secretFileOf(board.file, name) && fs.existsSync(file);
  });
  const omitted = Object.fromEntries(own.map(([field]) => [field, undefined]));
  return planFiles(board, { ...offered, ...omitted }, section);
}

/** `section` is the JAAS section of the users. Nothing is written yet. */
export function planFiles(board: LocalBoard, shared: SharedFiles, section: string): FilePlan {
  const planned = BROKER_FILES.flatMap(([field, key, name]): [string, string, string][] => {
    const text = shared[field];
    return text === undefined ? [] : [[key, secretFileOf(board.file, name), `${text}\n`]];
  });
  if (shared.users !== undefined) {
    const file = jaasFileOf(board);
    planned.push([JAAS_FILE_KEY, file, withUsers(file, section, new Map(shared.users))]);
  }
  return {
    values: Object.fromEntries(planned.map(([key, file]) => [key, file])),
    files: new Map(planned.map(([, file, text]) => [file, text])),
  };
}

function readJaasText(file: string): string {
  return fs.existsSync(file) ? readTextFile(file, undefined, stripJaasComments) : JAAS_HEADING;
}

/** The file's text with exactly these users: one from an earlier ensemble must not get in. */
function withUsers(file: string, section: string, users: ReadonlyMap<string, string>): string {
  try {
    let text = readJaasText(file);
    const jaas = new JaasFile(file, text);
    const old = jaas.has(section) ? jaas.users(section) : new Map<string, string>();
    const removed = [...old.keys()].filter((it) => !users.has(it));
    if (removed.length > 0)
      warn(`${file} loses users that the ensemble does not have: ${removed.join(', ')}`);
    // Each user is inserted at the top.
    for (const user of [...removed, ...users.keys()].reverse()) {
      if (old.get(user) !== users.get(user))
        text = new JaasFile(file, text).withUser(section, user, users.get(user) ?? null);
    }
    return text;
  } catch (error) {
    throw error instanceof JaasError ? new CommandError(error.message) : error;
  }
}

/**
 * For `leave`: returns the files to delete, and the values that remove the settings that need them.
 * Files in other places and a hand-written JAAS file stay.
 */
export function planFileRemoval(board: LocalBoard): { files: string[]; values: Values } {
  const { config, settings } = board.read();
  const defaults = BROKER_FILES.map(([, , name]) => secretFileOf(board.file, name));
  const directory = path.dirname(board.file);
  // `picket config set` numbers the passwords that it stores.
  const brokerFiles = [
    ...defaults,
    ...fs.readdirSync(directory).map((it) => path.join(directory, it)),
    config.mqtt?.passwordFile ?? '',
  ].filter((it) => defaults.includes(it.replace(/\.\d+$/, '')));
  const jaasFile = jaasFileOf(board);
  const isOwnJaas = attempt(() => readJaasText(jaasFile).startsWith(JAAS_HEADING));
  const files = [...brokerFiles, firstLoginFileOf(board), ...(isOwnJaas ? [jaasFile] : [])];
  for (const file of [config.mqtt?.passwordFile, config.sasl.jaasFile]) {
    if (file !== undefined && !files.includes(file))
      print(`Delete ${file} yourself, unless you still need its passwords.`);
  }
  const keys = [...ACCESS_KEYS];
  if (BROKER_FILES.some(([, key]) => brokerFiles.includes(settings.text(key) ?? ''))) {
    keys.push(
      ...Array.from(settings.entries(), ([key]) => key).filter((it) =>
        it.startsWith('picket.mqtt.'),
      ),
    );
    print("MQTT is turned off, and the broker's files are deleted.");
  }
  const { jaasFile: namedFile } = config.sasl;
  if (isOwnJaas) keys.push(JAAS_FILE_KEY);
  // The other users are set aside with the data.
  if (isOwnJaas || namedFile === undefined) {
    if (config.logins.requiredSchemes.join() === 'sasl') keys.push(...LOGIN_KEYS);
    // A web UI on the network could be open to everyone then.
    if (isClosedByKeys(config) || namedFile !== undefined) {
      keys.push('picket.page');
      print('The users are deleted, and the web UI is local again.');
    }
  }
  return { files, values: Object.fromEntries(keys.map((key) => [key, null])) };
}
