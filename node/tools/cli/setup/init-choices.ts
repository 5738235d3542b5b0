/** The options of `picket init` that choose the broker, the web UI and who may connect. */
import fs from 'node:fs';
import process from 'node:process';
import { findUrlMistake } from '../../../common/config/keys/key-formats.ts';
import { CA_FILE_KEY } from '../../../common/config/keys/mqtt-tls-keys.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { MQTT_PASSWORD, readSecret, SecretFileError } from '../../../common/config/secret-file.ts';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { isClosedByKeys, refuseOpenBroker } from '../../management/checks/open-broker.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { queryOwnServer } from '../../management/members/ensemble-state.ts';
import { readPassword } from '../common/password-input.ts';
import { type AccessOptions, planAccess } from './init-access.ts';
import { type FilePlan, planFiles, readCertificates } from './shared-files.ts';

export interface ChoiceOptions extends AccessOptions {
  readonly mqtt?: string;
  readonly mqttUsername?: string;
  readonly mqttPasswordFile?: string;
  readonly mqttCaFile?: string;
  readonly mqttPublic?: boolean;
  readonly webUi?: string;
}

/** An option that is left out keeps what zoo.cfg has, so that `init` can be repeated. */
export async function readChoices(board: LocalBoard, options: ChoiceOptions): Promise<FilePlan> {
  const { mqtt, mqttUsername, mqttCaFile, mqttPublic, webUi } = options;
  const { config, settings } = board.read();
  const mistake = findUrlMistake(mqtt ?? '');
  if (mistake !== undefined) throw new CommandError(`--mqtt ${mistake}`);
  const needsBroker =
    (mqttUsername ?? options.mqttPasswordFile ?? mqttCaFile ?? mqttPublic) !== undefined;
  if (needsBroker && (mqtt ?? config.mqtt) === undefined)
    throw new CommandError('the options for the broker need --mqtt URL');
  const brokerCa = mqttCaFile === undefined ? undefined : readCertificates(mqttCaFile);
  if (mqttCaFile !== undefined && brokerCa === undefined)
    throw new CommandError(
      `--mqtt-ca-file: ${mqttCaFile} must be a PEM file of up to 32 KiB with the CA's certificate`,
    );
  const access = planAccess(board, options);
  const brokerPassword = await readBrokerPassword(board, options);
  const plan = planFiles(board, { brokerPassword, brokerCa }, config.sasl.serverSection);
  const values = {
    ...(mqtt !== undefined && {
      'picket.mqtt.url': mqtt,
      'picket.mqtt.catchUp': settings.text('picket.mqtt.catchUp') ?? 'true',
      'picket.mqtt.locks': settings.text('picket.mqtt.locks') ?? 'true',
    }),
    ...(mqttUsername !== undefined && { 'picket.mqtt.username': mqttUsername }),
    ...(webUi !== undefined && { 'picket.page': webUi }),
    ...(mqttPublic && { 'picket.mqtt.public': 'true' }),
    ...access,
    ...plan.values,
  };
  // The CA has not been copied to its place yet.
  const planned = previewConfig(board, {
    ...values,
    ...(mqttCaFile && { [CA_FILE_KEY]: mqttCaFile }),
  });
  const isChanged = mqtt !== undefined || needsBroker || 'picket.access' in access;
  const remedies = { login: 'add --mqtt-username NAME', public: 'add --mqtt-public' };
  // Only the running server knows whether `picket access close` has closed the ensemble.
  const isClosed = async (): Promise<boolean> =>
    isClosedByKeys(planned) || (await queryOwnServer(board))?.access === 'closed';
  if (planned.mqtt && isChanged && !options.open && (await isClosed()))
    await refuseOpenBroker(planned.mqtt, remedies);
  const hadLogins = /^# Before picket leave: \s*(enforce\.auth|sessionRequire)/m.test(
    readConfigText(board.file),
  );
  if (hadLogins && planned.logins.requiredSchemes.length === 0)
    warn(
      "this board's earlier ensemble required logins, and this one does not; add --require-login",
    );
  return { values, files: plan.files };
}

/** A later line overrides an earlier one. */
function previewConfig({ file }: LocalBoard, values: Values): PeerConfig {
  const lines = Object.entries(values).flatMap(([key, value]) =>
    value === null ? [] : `${key}=${escapePropertyValue(value)}`,
  );
  return readConfig([readConfigText(file), '', ...lines].join('\n'), { file }).config;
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
