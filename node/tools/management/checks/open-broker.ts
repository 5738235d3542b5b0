/**
 * Keeps the data of a closed ensemble from a broker that lets anyone subscribe. Only commands that
 * configure a broker or close an ensemble check this, so it never stops a server or its bridge.
 */
import { randomBytes } from 'node:crypto';
import type { MqttConfig, PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { SILENT_LOG } from '../../../core/log-sink.ts';
import { type BridgeAccess, describeBridge } from '../../../server/admin/words/access-report.ts';
import { isBrokerUrl } from '../../../server/mqtt/broker-link.ts';
import { BRIDGE_LIMITS } from '../../../server/mqtt/limits.ts';
import { MqttLink } from '../../../server/mqtt/link.ts';
import { stateFilter } from '../../../server/mqtt/topics.ts';
import { CommandError } from '../command/command-error.ts';
import { warn } from '../command/report.ts';

/** How the caller's user gives the bridge a login, and declares the data public. */
export interface BrokerRemedies {
  readonly login: string;
  readonly public: string;
}

const KEY_REMEDIES: BrokerRemedies = {
  login: 'set picket.mqtt.username and picket.mqtt.passwordFile',
  public: 'set picket.mqtt.public=true',
};
/** Includes the wait of a broker that ignores an MQTT 5 login. */
const PROBE_MS = BRIDGE_LIMITS.versionWaitMs + 3000;

/** Whether zoo.cfg alone keeps strangers out. The tree can close an ensemble too. */
export function isClosedByKeys({ logins }: PeerConfig): boolean {
  return logins.access === 'closed' || logins.requiredSchemes.length > 0;
}

/**
 * For an ensemble that is closed or requires logins, or is about to. Throws CommandError. A broker
 * that cannot be reached passes if the bridge has a login.
 */
export async function refuseOpenBroker(
  mqtt: MqttConfig | undefined,
  remedies: BrokerRemedies = KEY_REMEDIES,
): Promise<void> {
  // An invalid URL is reported as such, and may contain a password.
  if (mqtt === undefined || !isBrokerUrl(mqtt.url)) return;
  await refuseOpenBridge(describeBridge(mqtt), mqtt.tls, remedies);
}

/** The same for any member's bridge. `tls` has the CA of its broker. */
export async function refuseOpenBridge(
  mqtt: BridgeAccess,
  tls: MqttConfig['tls'],
  remedies: BrokerRemedies = KEY_REMEDIES,
): Promise<void> {
  if (mqtt.isPublic && mqtt.writable === undefined) return;
  const { hasLogin } = mqtt;
  if (hasLogin && !(await admitsAnonymous(mqtt, tls))) return;
  const cause = hasLogin
    ? `the MQTT broker ${mqtt.url} also admits clients without a login`
    : `the bridge has no login at the MQTT broker ${mqtt.url}`;
  const writes = mqtt.writable && `write to ${mqtt.writable.join(', ')}`;
  if (mqtt.isPublic) return warn(`${cause}, so anyone who reaches it can ${writes}`);
  const risk = `read this ensemble's data${writes === undefined ? '' : `, and ${writes}`}`;
  const fix = hasLogin
    ? 'Refuse them at the broker (Mosquitto: allow_anonymous false)'
    : `Give the broker a password, and ${remedies.login}`;
  throw new CommandError(
    `${cause}, so anyone who reaches it could ${risk}`,
    undefined,
    `${fix}. If the data is public, ${remedies.public} instead. ` +
      `See ${helpCommand('use/mqtt#access-control')}`,
  );
}

/** Whether a client without a name or certificate may subscribe, or could send requests. */
async function admitsAnonymous(
  { url, topic, writable }: BridgeAccess,
  tls: MqttConfig['tls'],
): Promise<boolean> {
  let settle = (_isAdmitted: boolean): void => {};
  const result = new Promise<boolean>((resolve) => {
    settle = resolve;
  });
  const link: MqttLink = new MqttLink({
    url,
    tls: tls && { ...tls, keyStore: undefined },
    clientId: () => `picket-command-${randomBytes(4).toString('hex')}`,
    will: () => undefined,
    limits: BRIDGE_LIMITS,
    log: SILENT_LOG,
    onUp: () => {
      // Whether it may publish requests cannot be tested without sending one.
      if (writable !== undefined) settle(true);
      else link.subscribe(stateFilter(topic), 0, (refusal) => settle(refusal === undefined));
    },
    // If `loss` is undefined, the link is only reconnecting to switch to MQTT 5.
    onDown: (loss) => loss && settle(false),
    onUnreachable: () => settle(false),
    onMessage: () => settle(true),
  });
  const timer = setTimeout(() => settle(false), PROBE_MS);
  link.start();
  const isAdmitted = await result;
  clearTimeout(timer);
  await link.stop();
  return isAdmitted;
}
