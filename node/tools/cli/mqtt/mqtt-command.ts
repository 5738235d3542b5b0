/**
 * The `picket mqtt` subcommands. `status` shows whether this server's ensemble owns the MQTT topic,
 * according to the retained cursor message. `take-over` assigns the topic to this ensemble, and
 * `resync` makes the leader republish all retained state.
 */
import process from 'node:process';
import {
  LoginError,
  RefusedError,
  TlsError,
  ZooKeeperError,
} from '../../../client/session/client-error.ts';
import { SecretFileError } from '../../../common/config/secret-file.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { isBridgeId } from '../../../server/mqtt/bridge-id.ts';
import { BrokerError } from '../../../server/mqtt/cursor-client.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runCommand } from '../../management/command/report.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { loadLocalConfig, PermissionDeniedError } from '../../management/connection/own-config.ts';
import { resolveCommandTarget } from '../../management/connection/target.ts';
import { fetchBridgeId, openCursor, takeOverCommand } from './topic-queries.ts';

export interface MqttOptions extends ConnectionOptions {
  readonly ensemble?: string;
}

type Action = 'status' | 'take-over' | 'resync';

export function runMqtt(action: Action, file: string, options: MqttOptions): Promise<number> {
  const work = (): Promise<number> => runAction(action, file, options);
  return runCommand('mqtt', work, (error) => {
    if (error instanceof BrokerError) return new CommandError(error.message, ExitCode.unexpected);
    if (error instanceof RefusedError) return new CommandError(error.message, ExitCode.denied);
    if (error instanceof ZooKeeperError) {
      const isLoginMissing = error.code === ErrorCode.sessionClosedRequireSaslAuth;
      const isRunning = error instanceof TlsError || error instanceof LoginError;
      const fix = isLoginMissing ? 'give --sasl-file' : isRunning ? 'fix that' : 'start it';
      const remedy = `${fix}, or pass the id from its log with --ensemble`;
      const problem = `cannot get the bridge id from the server in ${file} (${error.message})`;
      return new CommandError(`${problem}; ${remedy}`, ExitCode.unexpected);
    }
    const isFileError = error instanceof PermissionDeniedError || error instanceof SecretFileError;
    return isFileError ? new CommandError(error.message) : undefined;
  });
}

async function runAction(
  action: Action,
  file: string,
  { ensemble, ...options }: MqttOptions,
): Promise<number> {
  if (ensemble !== undefined && !isBridgeId(ensemble)) {
    throw new CommandError(
      "--ensemble must be 16 hexadecimal digits; see the `ensemble` field in the server's log",
    );
  }
  const config = loadLocalConfig(file);
  const { mqtt } = config;
  if (mqtt === undefined) throw new CommandError(`${file} has no MQTT broker: set picket.mqtt.url`);
  let localId = ensemble;
  if (localId === undefined) {
    const context = { board: boardAccessOf(config), opensSession: true, isManaging: true };
    const [server] = (await resolveCommandTarget('mqtt', options, context)).hosts;
    if (server === undefined) return ExitCode.invalidInvocation;
    localId = await fetchBridgeId(server);
  }
  if (localId === undefined) {
    const remedy = 'it gets one once the leader runs this version with picket.mqtt.url set';
    throw new CommandError(`this ensemble has no id yet; ${remedy}`, ExitCode.unexpected);
  }
  const client = await openCursor(mqtt);
  try {
    const owner = client.cursor?.ensemble;
    const topic = `The topic ${mqtt.topic} at ${mqtt.url}`;
    if (action === 'resync' && (owner ?? localId) === localId) {
      if (await client.resync(localId)) return print(`${topic} has been republished.`);
      return print(`${topic} is being republished; picket status shows the progress.`);
    }
    if (owner === localId) return print(`${topic} belongs to this ensemble (${localId}).`);
    if (action === 'take-over') {
      await client.assignTo(localId);
      return print(`${topic} now belongs to this ensemble (${localId}).`);
    }
    if (owner === undefined) return print(`${topic} does not belong to any ensemble yet.`);
    print(
      `${topic} belongs to another ensemble (${owner}), so this one (${localId}) ` +
        'publishes nothing.',
    );
    print('To keep both, set a different picket.mqtt.topic.');
    print(`To replace the other ensemble's retained znodes: ${takeOverCommand(file)}`);
    return ExitCode.invalidInvocation;
  } finally {
    await client.close();
  }
}

function print(line: string): ExitCode {
  process.stdout.write(`${line}\n`);
  return ExitCode.ok;
}
