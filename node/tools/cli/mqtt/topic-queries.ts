/** Queries a server and a broker to find out whether the server's ensemble owns the MQTT topic. */
import { formatHostPort } from '../../../client/session/connect-string.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import type { MqttConfig } from '../../../common/config/peer-config.ts';
import { MQTT_PASSWORD, readSecret } from '../../../common/config/secret-file.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { BRIDGE_ID_PATH, parseBridgeId } from '../../../server/mqtt/bridge-id.ts';
import { CursorClient } from '../../../server/mqtt/cursor-client.ts';
import { displayPath, picketInvocation } from '../../management/command/invocation.ts';

const TIMEOUT_MS = 5000;

/** Rejects with a ZooKeeperError. */
export async function fetchBridgeId(server: Endpoint): Promise<string | undefined> {
  const connectString = formatHostPort(server);
  const { dial } = server;
  const client = new ZooKeeperClient({ connectString, dial, sessionTimeoutMs: TIMEOUT_MS });
  try {
    await client.connect();
    await client.sync(BRIDGE_ID_PATH);
    const { data, stat } = await client.getData(BRIDGE_ID_PATH);
    return parseBridgeId(data, stat.mtime);
  } finally {
    await client.close();
  }
}

/** Rejects with a BrokerError or a SecretFileError. */
export async function openCursor(mqtt: MqttConfig): Promise<CursorClient> {
  const { passwordFile: file } = mqtt;
  const password = file === undefined ? undefined : readSecret(file, MQTT_PASSWORD);
  return await CursorClient.open(mqtt, password?.text);
}

export function takeOverCommand(configFile: string): string {
  return `${picketInvocation()} mqtt take-over ${shellQuote(displayPath(configFile))}`;
}
