/** Compares the retained states and values at a broker with the tree. */
import { connectAsync } from 'mqtt';
import type { ClientTree } from '../../../helpers/clients/client-tree.ts';
import { until } from '../../../helpers/system/processes.ts';

const WAIT_MS = 30_000;

/** The topics that are wrong, missing or left over. The paths of `tree` need no escaping. */
export async function retainedDifferences(url: string, tree: ClientTree): Promise<string[]> {
  const expected = new Map<string, string>();
  for (const { path, data, mzxid, version, ephemeralOwner } of tree.values()) {
    const hex = Buffer.from(data ?? []).toString('hex');
    expected.set(`picket/state${path}`, [path, mzxid, version, ephemeralOwner, hex].join(' '));
    if (hex !== '') expected.set(`picket/value${path}`, hex);
  }
  const actual = new Map<string, string>();
  for (const [topic, payload] of await readBytes(url, 'picket/value/#')) {
    actual.set(topic, payload.toString('hex'));
  }
  for (const [topic, payload] of await readBytes(url, 'picket/state/#')) {
    const { path, mzxid, version, ephemeralOwner, data, encoding } = JSON.parse(String(payload));
    const hex = Buffer.from(data ?? '', encoding).toString('hex');
    actual.set(topic, [path, Number(mzxid), version, ephemeralOwner, hex].join(' '));
  }
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .filter((topic) => actual.get(topic) !== expected.get(topic))
    .map((topic) => `${topic} is ${actual.get(topic)} instead of ${expected.get(topic)}`);
}

async function readBytes(url: string, filter: string): Promise<Map<string, Buffer>> {
  const client = await connectAsync(url, { reconnectPeriod: 0 });
  const messages = new Map<string, Buffer>();
  client.on('message', (topic, payload) => messages.set(topic, payload));
  // Mosquitto delivers in order, so the marker arrives after the retained messages.
  await client.subscribeAsync([filter, 'marker'], { qos: 1 });
  await client.publishAsync('marker', 'x', { qos: 1 });
  await until('the retained messages', WAIT_MS, () => messages.delete('marker'));
  await client.endAsync(true);
  return messages;
}
