/** An MQTT proxy that makes a real broker look like another kind, or like a faulty one. */
import type net from 'node:net';
import { TcpProxy } from '../net/tcp-proxy.ts';

export const PacketType = {
  connack: 2,
  publish: 3,
  puback: 4,
  suback: 9,
  unsuback: 11,
  pingresp: 13,
} as const;

/** How brokers without MQTT 5 respond to its CONNECT. */
export const WITHOUT_MQTT_5 = {
  'refuses with return code 1': (client) => client.end(Buffer.from([0x20, 2, 0, 1])),
  'refuses with reason code 0x84': (client) => client.end(Buffer.from([0x20, 3, 0, 0x84, 0])),
  closes: (client) => client.end(),
  resets: (client) => client.resetAndDestroy(),
  'stays silent': () => undefined,
} satisfies Record<string, (client: net.Socket) => unknown>;

export class BrokerProxy extends TcpProxy {
  /** The protocol level of each CONNECT so far. */
  readonly logins: number[] = [];
  /** If set, it handles MQTT 5 logins instead of the broker. */
  onMqtt5: ((client: net.Socket) => unknown) | undefined;
  /** Replaces or drops a packet from the broker. `login` is the connection's index in `logins`. */
  rewrite = (packet: Buffer, _type: number, _login: number): Buffer | undefined => packet;

  static async start(brokerPort: number): Promise<BrokerProxy> {
    const proxy = new BrokerProxy();
    await proxy.listen((client) => proxy.accept(client, brokerPort));
    return proxy;
  }

  get url(): string {
    return `mqtt://127.0.0.1:${this.port}`;
  }

  /** Sends a packet to every client. */
  send(packet: readonly number[]): void {
    for (const client of this.clients) client.write(Buffer.from(packet));
  }

  disconnect(): void {
    for (const client of this.clients) client.end();
  }

  private accept(client: net.Socket, brokerPort: number): void {
    client.once('data', (connect: Buffer) => {
      const level = connect.readUInt8(connect.indexOf('MQTT') + 4);
      const login = this.logins.push(level) - 1;
      if (level === 5 && this.onMqtt5 !== undefined) {
        this.onMqtt5(client);
        return;
      }
      let rest = Buffer.alloc(0);
      const onServerData = (chunk: Buffer): void => {
        rest = Buffer.concat([rest, chunk]);
        for (let bytes = packetBytes(rest); bytes <= rest.length; bytes = packetBytes(rest)) {
          const packet = this.rewrite(rest.subarray(0, bytes), rest.readUInt8(0) >> 4, login);
          if (packet !== undefined && client.writable) client.write(packet);
          rest = rest.subarray(bytes);
        }
      };
      this.connect(client, brokerPort).forward({ onServerData }).server.write(connect);
    });
  }
}

/** The length of the first packet; Infinity while its fixed header is incomplete. */
function packetBytes(bytes: Buffer): number {
  let length = 0;
  for (const [i, byte] of bytes.subarray(1, 5).entries()) {
    length += (byte & 0x7f) * 128 ** i;
    if (byte < 0x80) return length + i + 2;
  }
  return Number.POSITIVE_INFINITY;
}
