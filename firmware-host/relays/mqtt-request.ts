/**
 * Sends one request to a device through an MQTT broker, on a new connection. The request uses QoS 0
 * and is not retained, so that an offline device does not execute a stale command when it
 * reconnects.
 */
import { randomBytes } from 'node:crypto';
import type { MqttClient } from 'mqtt';
import { printable } from '../../node/core/printable.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import { describeError } from './device-response.ts';
import { deviceAddress, type NetworkDevice } from './network-device.ts';
import { RelayError } from './relay.ts';

const CONNECT_MS = 5000;
const TIMEOUT_MS = 5000;
const CHECK_STATE_HINT = 'check whether it switched, and ';

export interface RelayMqttRequest<Reply> {
  readonly topic: string;
  readonly payload: string;
  /** The request switches the relay, so without a response the relay's state is unknown. */
  readonly isSwitch: boolean;
  /** The topic filter for responses. */
  readonly responseFilter: string;
  /** Returns undefined for a payload that is not the response to this request. */
  readonly read: (payload: string) => Reply | undefined;
}

/** Rejects with a RelayError. */
export async function requestOverMqtt<Reply>(
  device: NetworkDevice,
  request: RelayMqttRequest<Reply>,
): Promise<Reply> {
  const client = await connectToBroker(device);
  try {
    let isSent = false;
    const response = awaitResponse(client, device, {
      ...request,
      read: (payload) => (isSent ? request.read(payload) : undefined),
    });
    // The response timeout also covers a broker that never confirms the subscription.
    await Promise.race([client.subscribeAsync(request.responseFilter, { qos: 0 }), response]);
    isSent = true;
    await client.publishAsync(request.topic, request.payload, { qos: 0, retain: false });
    return await response;
  } catch (error) {
    if (error instanceof RelayError) throw error;
    throw new RelayError(
      `the broker ${device.url} rejected the request (${describeError(error)}); see its log`,
    );
  } finally {
    client.end(true);
  }
}

async function connectToBroker({
  url,
  username,
  password,
  tls,
}: NetworkDevice): Promise<MqttClient> {
  const { BrokerDialer } = await import('../../node/common/tls/broker-dialer.ts');
  const connect = await new BrokerDialer(url, tls).prepare().catch((error: unknown) => {
    throw new RelayError(`cannot use the broker ${url}: ${errorMessage(error)}`);
  });
  const client = connect({
    protocolVersion: 4,
    clientId: `picket-power-${randomBytes(4).toString('hex')}`,
    clean: true,
    // Never reconnect: unsent messages are dropped with the connection.
    reconnectPeriod: 0,
    queueQoSZero: false,
    connectTimeout: CONNECT_MS,
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
  });
  try {
    await new Promise<void>((resolve, reject) => {
      client.once('connect', () => resolve());
      // Keep this listener: an error after closing would otherwise crash the process.
      client.on('error', reject);
      client.once('close', () => reject(new Error('connection closed')));
    });
    return client;
  } catch (error) {
    client.end(true);
    const remedy = 'check that it is running, and check the credentials';
    throw new RelayError(
      `cannot reach the broker ${url} (${printable(errorMessage(error))}); ${remedy}`,
    );
  }
}

function awaitResponse<Reply>(
  client: MqttClient,
  device: NetworkDevice,
  { isSwitch, read }: RelayMqttRequest<Reply>,
): Promise<Reply> {
  const response = new Promise<Reply>((resolve, reject) => {
    const fail = (reason: string): void => {
      const remedy = `${isSwitch ? CHECK_STATE_HINT : ''}check its topic and Wi-Fi`;
      reject(new RelayError(`${deviceAddress(device)} does not respond (${reason}); ${remedy}`));
    };
    const cancel = device.timers.after(TIMEOUT_MS, () =>
      fail(`timed out after ${TIMEOUT_MS / 1000} s`),
    );
    client.once('close', () => {
      cancel();
      fail('the broker closed the connection');
    });
    client.on('message', (_topic, payload, packet) => {
      // A retained message predates the request.
      const parsed = packet.retain ? undefined : read(payload.toString('utf8'));
      if (parsed !== undefined) resolve(parsed);
    });
  });
  // Avoid an unhandled rejection if the promise rejects while the request is still being sent.
  response.catch(() => undefined);
  return response;
}
