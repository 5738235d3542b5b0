/** MQTT clients of the floating address. */
import { connect, type MqttClient } from 'mqtt';
import { until } from '../../helpers/system/processes.ts';
import { WAIT_MS } from '../site.ts';
import { FLOATING_ADDRESS } from './floating-address.ts';

export const PASSWORD = 'open-sesame';
const LEADER_TOPIC = /^picket\/(?:cursor|event|state|value)/;

export function connectAs(username: string, reconnectPeriod = 1000): MqttClient {
  const options = { username, password: PASSWORD, keepalive: 5, connectTimeout: 3000 };
  const client = connect(`mqtt://${FLOATING_ADDRESS}`, { ...options, reconnectPeriod });
  return client.on('error', () => undefined);
}

/** The last message of each topic. It forgets them with its connection, as the broker should. */
export class BrokerView {
  readonly client: MqttClient;
  readonly messages = new Map<string, string>();
  /** When the first message of the leader's bridge arrived. */
  firstPublicationMs: number | undefined;
  lastMessageMs = 0;

  constructor(username = 'picket', filter = '#') {
    this.client = connectAs(username, 50);
    this.client.on('connect', () => this.client.subscribe(filter));
    this.client.on('close', () => {
      this.messages.clear();
      this.firstPublicationMs = undefined;
    });
    this.client.on('message', (topic, payload) => {
      this.messages.set(topic, payload.toString());
      this.lastMessageMs = Date.now();
      if (LEADER_TOPIC.test(topic)) this.firstPublicationMs ??= Date.now();
    });
  }

  static async with<T>(use: (view: BrokerView) => Promise<T>): Promise<T> {
    const view = new BrokerView();
    try {
      return await use(view);
    } finally {
      view.client.end(true);
    }
  }

  /** Resolves when all of these topics match at the same time. */
  async expect(patterns: Readonly<Record<string, RegExp>>): Promise<void> {
    const mismatches = (): string[] =>
      Object.entries(patterns).flatMap(([topic, pattern]) => {
        const text = this.messages.get(topic) ?? '';
        return pattern.test(text) ? [] : [`${topic} is "${text}", not ${pattern}`];
      });
    await until('the topics', WAIT_MS, () => mismatches().length === 0).catch(() => {
      throw new Error(mismatches().join('\n'));
    });
  }
}
