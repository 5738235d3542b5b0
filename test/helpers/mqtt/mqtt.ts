/**
 * MQTT test doubles: brokers on loopback, a recording listener, and a fake committed tree that all
 * bridges of a simulated ensemble observe.
 */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { Aedes } from 'aedes';
import mqtt, { type MqttClient } from 'mqtt';
import type { Log } from '../../../node/core/log-sink.ts';
import { NO_SESSION, SessionId } from '../../../node/core/session-id.ts';
import type { Stat } from '../../../node/core/tree/stat.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import type {
  CommittedChange,
  TreeSource,
  ZnodeState,
} from '../../../node/server/mqtt/committed-change.ts';
import { handleConnection } from '../../../node/tools/cli/up/broker.ts';
import { condaDownload } from '../apache/downloads.ts';
import { claimPorts } from '../net/ports.ts';
import { Program, until } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';

const WAIT_MS = 15_000;
const { PICKET_MOSQUITTO } = process.env;

/**
 * The retained messages of each aedes broker, by broker and by URL. They are tracked inside the
 * broker, because a subscriber cannot tell when aedes has sent them all.
 */
const retainedByBroker = new WeakMap<Aedes, Map<string, string>>();
const retainedByUrl = new Map<string, Map<string, string>>();

export const quietLog: Log = { debug() {}, info() {}, warn() {}, error() {} };

/** An aedes broker. Its retained state lasts as long as the `aedes` object. */
export class TestBroker {
  readonly port: number;
  readonly aedes: Aedes;
  private readonly server: net.Server;
  private readonly sockets = new Set<net.Socket>();

  static async start(options: { port?: number; aedes?: Aedes } = {}): Promise<TestBroker> {
    const aedes = options.aedes ?? (await Aedes.createBroker());
    const port = options.port ?? (await claimPorts(1))[0];
    const server = net.createServer();
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, '127.0.0.1', resolve);
    });
    return new TestBroker(aedes, server);
  }

  private constructor(aedes: Aedes, server: net.Server) {
    this.aedes = aedes;
    this.server = server;
    const address = server.address();
    this.port = typeof address === 'object' && address !== null ? address.port : 0;
    retainedByUrl.set(this.url, trackRetained(aedes));
    server.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
      handleConnection(aedes, socket);
    });
  }

  get url(): string {
    return `mqtt://127.0.0.1:${this.port}`;
  }

  /** Closes the listener and all connections. `aedes` keeps its retained messages. */
  async disconnect(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    for (const socket of this.sockets) socket.destroy();
    await closed;
    await until('the broker to drop all clients', WAIT_MS, () => this.aedes.connectedClients === 0);
  }

  async stop(): Promise<void> {
    await this.disconnect();
    await new Promise<void>((resolve) => this.aedes.close(() => resolve()));
  }
}

function trackRetained(aedes: Aedes): Map<string, string> {
  const tracked = retainedByBroker.get(aedes);
  if (tracked !== undefined) return tracked;
  const topics = new Map<string, string>();
  retainedByBroker.set(aedes, topics);
  aedes.on('publish', ({ topic, payload, retain }) => {
    if (!retain) return;
    if (payload.length === 0) topics.delete(topic);
    else topics.set(topic, payload.toString());
  });
  return topics;
}

export const CONDA_MOSQUITTO = condaDownload('mosquitto-2.0.20', ['mosquitto=2.0.20']);

/** The system's mosquitto, or with `PICKET_MOSQUITTO=conda` the newer one from conda-forge. */
export const MOSQUITTO_PROGRAM =
  PICKET_MOSQUITTO === 'conda'
    ? path.join(CONDA_MOSQUITTO.dir, 'sbin/mosquitto')
    : ['/usr/sbin/mosquitto', '/usr/bin/mosquitto', '/opt/homebrew/sbin/mosquitto'].find((file) =>
        fs.existsSync(file),
      );

export function mosquittoSkipReason(): string | false {
  return MOSQUITTO_PROGRAM === undefined && 'mosquitto is not installed';
}

export interface Mosquitto {
  readonly url: string;
  readonly port: number;
  readonly program: Program;
  /** The client id of each connection so far, excluding the test's listeners. */
  readonly clientIds: () => string[];
  readonly stop: () => Promise<void>;
}

/** Starts mosquitto on loopback with extra configuration lines; undefined if not installed. */
export async function startMosquitto(...extraLines: string[]): Promise<Mosquitto | undefined> {
  if (MOSQUITTO_PROGRAM === undefined) return undefined;
  const [port = 0] = await claimPorts(1);
  const dir = tempDir();
  const file = path.join(dir, 'mosquitto.conf');
  const lines = [`listener ${port} 127.0.0.1`, 'allow_anonymous true', 'set_tcp_nodelay true'];
  fs.writeFileSync(file, `${[...lines, ...extraLines].join('\n')}\n`);
  const broker = new Program(MOSQUITTO_PROGRAM, ['-c', file]);
  await broker.waitFor(/running/);
  return {
    url: `mqtt://127.0.0.1:${port}`,
    port,
    program: broker,
    clientIds: () => broker.output.match(/(?<=connected from \S+ as )(?!mqttjs)\S+/g) ?? [],
    stop: async () => void (await broker.stop('SIGTERM')),
  };
}

/** Publishes a retained message, as another program would. */
export async function retain(url: string, topic: string, payload: string): Promise<void> {
  const client = await mqtt.connectAsync(url);
  await client.publishAsync(topic, payload, { qos: 1, retain: true });
  await client.endAsync();
}

export interface ReceivedMessage {
  readonly topic: string;
  readonly payload: string;
  readonly isRetained: boolean;
}

export interface ReceivedEvent {
  readonly event: string;
  readonly path?: string;
  readonly zxid: string;
  readonly index?: number;
  readonly stream?: string;
  readonly previous?: { readonly zxid: string; readonly index: number } | null;
  readonly since?: string;
  readonly data?: string | null;
  readonly reason?: string;
}

/** Records the retained messages and all later messages, in order. */
export class Listener {
  readonly received: ReceivedMessage[] = [];
  private readonly client: MqttClient;

  static async start(url: string, filter = '#'): Promise<Listener> {
    const client = await mqtt.connectAsync(url, { reconnectPeriod: 50 });
    const listener = new Listener(client);
    await client.subscribeAsync(filter, { qos: 1 });
    return listener;
  }

  private constructor(client: MqttClient) {
    this.client = client;
    client.on('error', () => undefined);
    client.on('message', (topic, payload, packet) => {
      this.received.push({ topic, payload: payload.toString('utf8'), isRetained: packet.retain });
    });
  }

  /** The events under `<base>/event`, in arrival order. */
  events(base = 'picket'): ReceivedEvent[] {
    return this.received
      .filter(({ topic }) => topic === `${base}/event` || topic.startsWith(`${base}/event/`))
      .map(({ payload }) => JSON.parse(payload) as ReceivedEvent);
  }

  /** The zxids of change events, in arrival order. */
  zxids(): number[] {
    return this.events()
      .filter(({ event }) => event !== 'resync')
      .map(({ zxid }) => Number(zxid));
  }

  async until(description: string, condition: () => boolean): Promise<void> {
    await until(description, WAIT_MS, condition);
  }

  async stop(): Promise<void> {
    await this.client.endAsync(true);
  }
}

/** The broker's retained messages under `filter`, which is a topic or a prefix plus `/#`. */
export async function readRetained(url: string, filter: string): Promise<Map<string, string>> {
  const prefix = filter.replace(/\/#$/, '');
  const tracked = retainedByUrl.get(url);
  if (tracked === undefined) return await readRetainedBySubscribing(url, filter);
  const isMatch = (topic: string) => topic === prefix || topic.startsWith(`${prefix}/`);
  return new Map([...tracked].filter(([topic]) => isMatch(topic)));
}

async function readRetainedBySubscribing(
  url: string,
  filter: string,
): Promise<Map<string, string>> {
  const client = await mqtt.connectAsync(url, { reconnectPeriod: 0 });
  const topics = new Map<string, string>();
  let isEnded = false;
  client.on('message', (topic, payload, packet) => {
    if (topic === 'probe') isEnded = true;
    else if (packet.retain) topics.set(topic, payload.toString('utf8'));
  });
  // mosquitto sends retained messages in subscription order, so the probe arrives last.
  await client.publishAsync('probe', 'x', { qos: 1, retain: true });
  await client.subscribeAsync(filter, { qos: 1 });
  await client.subscribeAsync('probe', { qos: 1 });
  await until('the probe', WAIT_MS, () => isEnded);
  await client.endAsync(true);
  return topics;
}

export interface Observer {
  observe(change: CommittedChange): void;
}

/** A tree and the stream of its committed changes. Each call is one transaction. */
export class FakeTree implements TreeSource {
  readonly znodes = new Map<string, ZnodeState>();
  readonly observers = new Set<Observer>();
  /** Every transaction that changed a znode, in order. */
  readonly log: number[] = [];
  id: string | undefined = randomBytes(8).toString('hex');
  epoch = 1;
  counter = 0;

  get zxid(): number {
    return makeZxid(this.epoch, this.counter);
  }

  nodes(): Iterable<ZnodeState> {
    return this.znodes.values();
  }

  get(path: string): ZnodeState | undefined {
    return this.znodes.get(path);
  }

  has(path: string): boolean {
    return this.znodes.has(path);
  }

  count(): number {
    return this.znodes.size;
  }

  lastChangeZxid(): number {
    return this.log.at(-1) ?? 0;
  }

  bridgeId(): string | undefined {
    return this.id;
  }

  create(path: string, data: string | Uint8Array | null = null): void {
    this.transaction((zxid) => [this.put('created', path, data, 0, zxid, 0)]);
  }

  set(path: string, data: string | Uint8Array | null): void {
    this.transaction((zxid) => [this.change(path, data, zxid, 0)]);
  }

  delete(...paths: string[]): void {
    this.transaction((zxid) => paths.map((path, index) => this.remove(path, zxid, index)));
  }

  /** Several sets in one transaction. */
  multi(paths: readonly string[], data: string): void {
    this.transaction((zxid) => paths.map((path, index) => this.change(path, data, zxid, index)));
  }

  /** Revokes or grants READ for `world:anyone`. */
  setPrivate(path: string, isPrivate: boolean): void {
    const node = this.znodes.get(path);
    if (node === undefined) throw new Error(`there is no ${path}`);
    this.znodes.set(path, { ...node, isPrivate });
    this.transaction((zxid) => [{ ...changeHeader(zxid, 0), ...node, kind: 'acl', isPrivate }]);
  }

  /** A transaction that touches no znode. */
  tick(): void {
    this.counter += 1;
  }

  private transaction(run: (zxid: number) => CommittedChange[]): void {
    this.counter += 1;
    this.log.push(this.zxid);
    for (const change of run(this.zxid)) {
      for (const observer of this.observers) observer.observe(change);
    }
  }

  private change(
    path: string,
    data: string | Uint8Array | null,
    zxid: number,
    index: number,
  ): CommittedChange {
    const version = (this.znodes.get(path)?.stat.version ?? 0) + 1;
    return this.put('changed', path, data, version, zxid, index);
  }

  private put(
    kind: 'created' | 'changed',
    path: string,
    data: string | Uint8Array | null,
    version: number,
    zxid: number,
    index: number,
  ): CommittedChange {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    const czxid = this.znodes.get(path)?.stat.czxid ?? zxid;
    const stat: Stat = {
      czxid,
      mzxid: zxid,
      ctime: 1,
      mtime: 2,
      version,
      cversion: 0,
      aversion: 0,
      ephemeralOwner: NO_SESSION,
      dataLength: bytes?.length ?? 0,
      numChildren: 0,
      pzxid: zxid,
    };
    const node = { path, data: bytes, stat, isPrivate: this.znodes.get(path)?.isPrivate ?? false };
    this.znodes.set(path, node);
    return { ...changeHeader(zxid, index), kind, ...node };
  }

  private remove(path: string, zxid: number, index: number): CommittedChange {
    this.znodes.delete(path);
    return { ...changeHeader(zxid, index), kind: 'deleted', path, data: null, stat: null };
  }
}

function changeHeader(zxid: number, index: number) {
  return { zxid, index, timeMs: 3, session: new SessionId(1, 2) };
}
