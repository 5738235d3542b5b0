/** The options of `picket init` that choose the broker, the web UI and required logins. */
import fs from 'node:fs';
import process from 'node:process';
import { findUrlMistake } from '../../../common/config/keys/key-formats.ts';
import { readConfigText } from '../../../common/config/load-config.ts';
import { MQTT_PASSWORD, readSecret, SecretFileError } from '../../../common/config/secret-file.ts';
import {
  checkUserName,
  generatePassword,
  jaasFileOf,
  readUsers,
} from '../../management/board/board-users.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { readPassword } from '../common/password-input.ts';
import { type FilePlan, planFiles, readCertificates } from './shared-files.ts';

export interface ChoiceOptions {
  readonly mqtt?: string;
  readonly mqttUsername?: string;
  readonly mqttPasswordFile?: string;
  readonly mqttCaFile?: string;
  readonly webUi?: string;
  readonly requireLogin?: string | true;
  readonly unattended?: boolean;
}

export interface Choices extends FilePlan {
  /** For the user. They may contain a new password. */
  readonly lines: readonly string[];
}

const FIRST_USER = 'admin';

/** An option that is left out keeps what zoo.cfg has, so that `init` can be repeated. */
export async function readChoices(board: LocalBoard, options: ChoiceOptions): Promise<Choices> {
  const { mqtt, mqttUsername, mqttCaFile, webUi, requireLogin } = options;
  const { config, settings } = board.read();
  const mistake = findUrlMistake(mqtt ?? '');
  if (mistake !== undefined) throw new CommandError(`--mqtt ${mistake}`);
  const needsBroker = (mqttUsername ?? options.mqttPasswordFile ?? mqttCaFile) !== undefined;
  if (needsBroker && (mqtt ?? config.mqtt) === undefined)
    throw new CommandError("the broker's login and CA need --mqtt URL");
  const brokerCa = mqttCaFile === undefined ? undefined : readCertificates(mqttCaFile);
  if (mqttCaFile !== undefined && brokerCa === undefined)
    throw new CommandError(
      `--mqtt-ca-file: ${mqttCaFile} must be a PEM file of up to 32 KiB with the CA's certificate`,
    );
  const { users, lines = [] } =
    requireLogin === undefined ? {} : planUsers(board, requireLogin, options);
  const brokerPassword = await readBrokerPassword(board, options);
  const plan = planFiles(board, { users, brokerPassword, brokerCa }, config.sasl.serverSection);
  const hasX509 = config.logins.requiredSchemes.includes('x509');
  const values = {
    ...(mqtt !== undefined && {
      'picket.mqtt.url': mqtt,
      'picket.mqtt.catchUp': settings.text('picket.mqtt.catchUp') ?? 'true',
      'picket.mqtt.locks': settings.text('picket.mqtt.locks') ?? 'true',
    }),
    ...(mqttUsername !== undefined && { 'picket.mqtt.username': mqttUsername }),
    ...(webUi !== undefined && { 'picket.page': webUi }),
    ...(users && {
      'enforce.auth.enabled': 'true',
      'enforce.auth.schemes': hasX509 ? 'sasl,x509' : 'sasl',
    }),
    ...plan.values,
  };
  const hadLogins = /^# Before picket leave: \s*(enforce\.auth|sessionRequire)/m.test(
    readConfigText(board.file),
  );
  if (hadLogins && users === undefined && config.logins.requiredSchemes.length === 0)
    warn(
      "this board's earlier ensemble required logins, and this one does not; add --require-login",
    );
  return { values, files: plan.files, lines };
}

function planUsers(
  board: LocalBoard,
  option: string | true,
  { unattended }: ChoiceOptions,
): { users?: [string, string][]; lines?: string[] } {
  const existing = readUsers(board);
  const users = [...existing];
  if (option === true ? existing.size > 0 : existing.has(option)) {
    const names = [...existing.keys()].join(', ');
    return { users, lines: [`Logins are required. These users keep their passwords: ${names}.`] };
  }
  const user = option === true ? FIRST_USER : option;
  checkUserName(user);
  const password = generatePassword();
  // The output of an unattended command goes into a log.
  const lines = unattended
    ? [`Logins are required. The password of ${user} is in ${jaasFileOf(board)}.`]
    : [
        'Logins are required. This password is shown only once:',
        `  user      ${user}`,
        `  password  ${password}`,
      ];
  return { users: [[user, password], ...users], lines };
}

async function readBrokerPassword(
  { config }: LocalBoard,
  { mqttUsername, mqttPasswordFile, unattended }: ChoiceOptions,
): Promise<string | undefined> {
  const option = '--mqtt-password-file';
  const user = mqttUsername ?? config.mqtt?.username;
  if (mqttPasswordFile === undefined) {
    const isKnown = user === config.mqtt?.username && config.mqtt?.passwordFile !== undefined;
    if (mqttUsername === undefined || isKnown) return undefined;
    if (unattended || !process.stdin.isTTY)
      throw new CommandError(`--mqtt-username needs ${option} FILE, or - for standard input`);
  }
  if (user === undefined) throw new CommandError(`${option} needs --mqtt-username`);
  if (mqttPasswordFile === undefined || mqttPasswordFile === '-')
    return await readPassword(option, '-', `Password of ${user} at the broker: `);
  // Do not repeat the name: it may be the password.
  if (!fs.existsSync(mqttPasswordFile))
    throw new CommandError(
      `${option}: there is no such file; give a file, or - for standard input`,
    );
  try {
    const { text, warning } = readSecret(mqttPasswordFile, { ...MQTT_PASSWORD, key: option });
    if (warning !== undefined) warn(`${mqttPasswordFile} ${warning}`);
    return text;
  } catch (error) {
    throw error instanceof SecretFileError ? new CommandError(error.message) : error;
  }
}
