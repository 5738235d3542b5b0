/**
 * One question to a device behind an MQTT broker, on a connection of its own. Nothing is retained,
 * and with QoS 0 the broker holds no command for a device that is away: it would be carried out
 * whenever that comes back.
 */
import { randomBytes } from 'node:crypto';
import type { MqttClient } from 'mqtt';
import { withIpv6Brackets } from '../../node/core/broker-url.ts';
import { type NetworkDevice, placeOf } from './network-device.ts';
import { RelayError } from './relay.ts';
import { reasonOf } from './said.ts';

const CONNECT_MS = 5000;
const ANSWER_MS = 5000;
const LOOK = 'look whether it has switched, and ';

export interface MqttQuestion<Answer> {
  readonly topic: string;
  readonly payload: string;
  /** The device is to switch: without an answer, nobody knows whether it has. */
  readonly isOrder: boolean;
  /** The topics on which the device answers. */
  readonly answers: string;
  /** Undefined for what is no answer to this question. */
  readonly read: (payload: string) => Answer | undefined;
}

/** Rejects with a RelayError. */
export async function askOverMqtt<Answer>(
  device: NetworkDevice,
  question: MqttQuestion<Answer>,
): Promise<Answer> {
  const client = await connected(device);
  try {
    let isAsked = false;
    const answer = heardBy(client, device, {
      ...question,
      read: (payload) => (isAsked ? question.read(payload) : undefined),
    });
    // The time limit of the answer also covers a broker that never confirms the subscription.
    await Promise.race([client.subscribeAsync(question.answers, { qos: 0 }), answer]);
    isAsked = true;
    await client.publishAsync(question.topic, question.payload, { qos: 0, retain: false });
    return await answer;
  } catch (error) {
    if (error instanceof RelayError) throw error;
    throw new RelayError(`the broker ${device.url} refuses (${reasonOf(error)}); see its log`);
  } finally {
    client.end(true);
  }
}

async function connected({ url, username, password }: NetworkDevice): Promise<MqttClient> {
  const { default: mqtt } = await import('mqtt');
  const client = mqtt.connect(url, {
    protocolVersion: 4,
    clientId: `picket-power-${randomBytes(4).toString('hex')}`,
    clean: true,
    transformWsUrl: withIpv6Brackets,
    // A connection that is lost is given up with all that was to be sent.
    reconnectPeriod: 0,
    queueQoSZero: false,
    connectTimeout: CONNECT_MS,
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
  });
  try {
    await new Promise<void>((resolve, reject) => {
      client.once('connect', () => resolve());
      // A listener that stays: an error after the end would otherwise end the process.
      client.on('error', reject);
      client.once('close', () => reject(new Error('connection closed')));
    });
    return client;
  } catch (error) {
    client.end(true);
    const remedy = 'see whether it runs, and the credentials';
    throw new RelayError(`the broker ${url} cannot be reached (${reasonOf(error)}); ${remedy}`);
  }
}

function heardBy<Answer>(
  client: MqttClient,
  device: NetworkDevice,
  { isOrder, read }: MqttQuestion<Answer>,
): Promise<Answer> {
  const answer = new Promise<Answer>((resolve, reject) => {
    const fail = (reason: string): void => {
      const remedy = `${isOrder ? LOOK : ''}see its topic and its Wi-Fi`;
      reject(new RelayError(`${placeOf(device)} does not answer (${reason}); ${remedy}`));
    };
    const cancel = device.timers.after(ANSWER_MS, () => fail(`for ${ANSWER_MS / 1000} s`));
    client.once('close', () => {
      cancel();
      fail('the broker has closed the connection');
    });
    client.on('message', (_topic, payload, packet) => {
      // What the broker retains was said before the question.
      const found = packet.retain ? undefined : read(payload.toString('utf8'));
      if (found !== undefined) resolve(found);
    });
  });
  // It may fail while the question is still being sent.
  answer.catch(() => undefined);
  return answer;
}
