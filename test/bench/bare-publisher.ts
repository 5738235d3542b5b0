/**
 * The baselines of `bench-mqtt`: a process that publishes given messages in a loop. It gets a
 * `BareJob`, responds once connected, and then obeys each `BareCommand`.
 */
import { once } from 'node:events';
import type net from 'node:net';
import mqtt from 'mqtt';
import { BRIDGE_LIMITS } from '../../node/server/mqtt/limits.ts';
import { encodePublish } from '../../node/server/mqtt/publish-packet.ts';
import { roundRobin } from '../../node/tools/cli/bench/load-client.ts';

export interface BareJob {
  readonly url: string;
  readonly messages: readonly { topic: string; payload: string; retain: boolean }[];
}

/**
 * `start` publishes at full speed with MQTT.js. A number is a rate per second, at which encoded
 * packets go straight to a socket every millisecond: the least that a publisher can do.
 */
export type BareCommand = 'start' | 'stop' | number;

/** Mosquitto omits the reason code of a success. */
const PUBACK_BYTES = 4;

const { inFlightMax } = BRIDGE_LIMITS;
const [{ url, messages }] = (await once(process, 'message')) as [BareJob];
const packets = messages.map(({ topic, payload, retain }, i) =>
  encodePublish({ topic, payload, isRetained: retain, id: i + 1, properties: {} }),
);
const [client, { stream: socket }] = await Promise.all([connect(), connect()]);
let timer: NodeJS.Timeout | undefined;
let due = 0;
let isRunning = false;
let sent = 0;
let acknowledged = 0;

async function connect(): Promise<mqtt.MqttClient> {
  const options = { protocolVersion: 5, reconnectPeriod: 0, keepalive: 0 } as const;
  const connected = await mqtt.connectAsync(url, options);
  (connected.stream as net.Socket).setNoDelay(true);
  return connected;
}

function fillWindow(): void {
  while (isRunning && sent - acknowledged < inFlightMax) {
    const { topic, payload, retain } = roundRobin(messages, sent++);
    client.publish(topic, payload, { qos: 1, retain }, (error) => {
      if (error) throw error;
      acknowledged += 1;
      fillWindow();
    });
  }
}

function writeDuePackets(): void {
  const batch: Buffer[] = [];
  while (sent < due && sent + 1 - acknowledged <= inFlightMax)
    batch.push(roundRobin(packets, sent++));
  if (batch.length > 0) socket.write(Buffer.concat(batch));
}

function publishAt(perSecond: number): void {
  const [first, startMs] = [sent, performance.now()];
  timer = setInterval(() => {
    due = first + ((performance.now() - startMs) * perSecond) / 1000;
    writeDuePackets();
  }, 1);
}

socket.unpipe();
socket.resume();
socket.on('data', (chunk: Buffer) => {
  acknowledged += chunk.length / PUBACK_BYTES;
  writeDuePackets();
});
process.on('message', (command) => {
  clearInterval(timer);
  due = 0;
  if (typeof command === 'number') publishAt(command);
  isRunning = command === 'start';
  fillWindow();
  process.send?.(sent);
});
process.on('disconnect', () => process.exit());
process.send?.(sent);
