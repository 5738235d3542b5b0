/** Fake Tasmota and Shelly devices that follow their documentation, over MQTT and HTTP. */
import { createHash } from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import mqtt, { type MqttClient } from 'mqtt';
import { claimPorts } from '../net/ports.ts';
import { type RelayDevice, TimedOutput } from './relay-device.ts';

const TOPIC = 'plug4';

/** The common part of the devices: an output, and a broker connection or HTTP server. */
abstract class NetworkDevice implements RelayDevice {
  readonly output = new TimedOutput();
  host = '127.0.0.1';
  /** Serves HTTPS with this key and certificate. */
  tls: { readonly key: string; readonly cert: string } | undefined;
  /** Answers every HTTP request with this redirect. */
  redirect: { readonly status: number; readonly location: string } | undefined;
  requestCount = 0;
  private client: MqttClient | undefined;
  private server: http.Server | undefined;
  private port = 0;
  private readonly broker: string | undefined;

  /** Connects to the broker or, without one, serves HTTP. */
  constructor(broker?: string) {
    this.broker = broker;
  }

  get isOn(): boolean {
    return this.output.isOn;
  }

  get commands(): readonly boolean[] {
    return this.output.commands;
  }

  get url(): string {
    return this.broker ?? `${this.tls ? 'https' : 'http'}://${this.host}:${this.port}`;
  }

  get topic(): string | undefined {
    return this.broker === undefined ? undefined : TOPIC;
  }

  async reconnect(): Promise<void> {
    if (this.broker === undefined) {
      const server = this.tls ? https.createServer(this.tls) : http.createServer();
      server.on('request', (request, response) => void this.serve(request, response));
      this.server = server;
      if (this.port === 0) [this.port = 0] = await claimPorts(1);
      await new Promise<void>((resolve) => server.listen(this.port, this.host, resolve));
      return;
    }
    // A persistent session, so that the broker delivers anything that it queued while the device
    // was offline.
    const client = mqtt.connect(this.broker, { clientId: TOPIC, clean: false });
    this.client = client;
    client.on('message', (topic, payload, { retain }) => {
      if (retain) throw new Error(`a retained command: ${topic}`);
      for (const [responseTopic, response] of this.handleMessage(topic, payload.toString()))
        client.publish(responseTopic, response);
    });
    await new Promise<void>((resolve) => client.once('connect', () => resolve()));
    await client.subscribeAsync(this.filter, { qos: 1 });
    for (const [topic, payload] of this.retained) {
      await client.publishAsync(topic, payload, { qos: 1, retain: true });
    }
  }

  async disconnect(): Promise<void> {
    this.server?.closeAllConnections();
    await new Promise((resolve) => this.server?.close(resolve) ?? resolve(null));
    await this.client?.endAsync(true);
    this.client = undefined;
    this.server = undefined;
  }

  async stop(): Promise<void> {
    this.output.stop();
    await this.disconnect();
  }

  protected abstract readonly filter: string;
  /** Responses that the broker has retained from earlier commands. */
  protected readonly retained: readonly [string, string][] = [];
  /** Returns the responses to a message, with their topics. */
  protected abstract handleMessage(topic: string, payload: string): [string, string][];
  /** Null closes the connection without a response. */
  protected abstract respond(request: http.IncomingMessage, body: string): HttpReply | null;

  private async serve(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    let body = '';
    for await (const chunk of request) body += String(chunk);
    this.requestCount += 1;
    const reply: HttpReply | null = this.redirect ?? this.respond(request, body);
    if (reply === null) return void request.socket.end();
    const { status = 200, challenge, location, json } = reply;
    if (location !== undefined) response.setHeader('location', location);
    if (challenge !== undefined) response.setHeader('www-authenticate', challenge);
    response.writeHead(status).end(json === undefined ? '' : JSON.stringify(json));
  }
}

interface HttpReply {
  readonly status?: number;
  readonly challenge?: string;
  readonly location?: string;
  readonly json?: unknown;
}

export class Tasmota extends NetworkDevice {
  protected readonly filter = `cmnd/${TOPIC}/+`;
  protected override readonly retained: readonly [string, string][] = [
    [`stat/${TOPIC}/RESULT`, '{"POWER":"ON"}'],
    [`stat/${TOPIC}/POWER1`, '{"POWER":"OFF"}'],
  ];
  /** Simulates a Tasmota version before 13.4. */
  isLegacyVersion = false;
  /** `SetOption128`. While it is off, the `Referer` must name the device. */
  isApiOn = false;
  ownAddress = '127.0.0.1';
  readonly status = { PowerLock: '0', PowerOnState: 1 };
  password: string | undefined;

  protected handleMessage(topic: string, payload: string): [string, string][] {
    const response = this.execute(topic.split('/').at(-1) ?? '', payload);
    const unrelated: [string, string] = [`stat/${TOPIC}/RESULT`, '{"Dimmer":7}'];
    return [
      unrelated,
      [`stat/${TOPIC}/RESULT`, JSON.stringify(response)],
      [`stat/${TOPIC}/POWER`, 'ON'],
    ];
  }

  protected respond(request: http.IncomingMessage): HttpReply | null {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://device');
    if (pathname !== '/cm') return { status: 404 };
    if (!this.isApiOn && request.headers.referer?.indexOf(this.ownAddress) !== 7) return null;
    if (this.password !== undefined && searchParams.get('password') !== this.password) {
      return { json: { WARNING: 'Need user=<username>&password=<password>' } };
    }
    const [command = '', argument = ''] = (searchParams.get('cmnd') ?? '').split(' ');
    return { json: this.execute(command, argument) };
  }

  private execute(command: string, argument: string): unknown {
    if (command === 'Status') return { Status: this.status };
    if (command === 'TimedPower' && !this.isLegacyVersion) return { TimedPower: 'Empty' };
    if (command === 'TimedPower1' && !this.isLegacyVersion) {
      const [ms, state] = argument.split(',');
      this.output.set(state !== '0', Number(ms));
    } else if (command !== 'Power1') return { Command: 'Unknown' };
    else if (argument !== '') this.output.set(argument === '1');
    return { POWER: this.isOn ? 'ON' : 'OFF' };
  }
}

/** A Shelly of generation 2 or later. */
export class Shelly extends NetworkDevice {
  protected readonly filter = `${TOPIC}/rpc`;
  password: string | undefined;
  /** The valid nonces, each with the count of its last use, as firmware 2.0 keeps them. */
  readonly nonces = new Map<string, number>();
  /** The number of upcoming nonce requests that are rejected with status 429. */
  throttledRequests = 0;
  private nonceCount = 0;

  protected handleMessage(_topic: string, payload: string): [string, string][] {
    const { src } = JSON.parse(payload);
    return [[`${src}/rpc`, JSON.stringify(this.execute(payload))]];
  }

  protected respond(request: http.IncomingMessage, body: string): HttpReply {
    if (request.url !== '/rpc' || request.method !== 'POST') return { status: 404 };
    if (this.password !== undefined && !this.isAuthorized(request.headers.authorization)) {
      if (this.throttledRequests-- > 0) return { status: 429 };
      const nonce = `${this.nonceCount++}/Q==`;
      this.nonces.set(nonce, 0);
      const challenge = `Digest qop="auth", realm="shelly-1", nonce="${nonce}", algorithm=SHA-256`;
      return { status: 401, challenge };
    }
    return { json: this.execute(body) };
  }

  private isAuthorized(header = ''): boolean {
    const field = (name: string) => new RegExp(`\\b${name}="?([^",]+)`).exec(header)?.[1] ?? '';
    const hash = (...parts: string[]) => createHash('sha256').update(parts.join(':')).digest('hex');
    const secret = hash('admin', 'shelly-1', this.password ?? '');
    const [nonce, count, cnonce] = [field('nonce'), field('nc'), field('cnonce')];
    const expected = hash(secret, nonce, count, cnonce, 'auth', hash('POST', '/rpc'));
    const useCount = Number.parseInt(count, 16);
    if (cnonce === '' || field('response') !== expected) return false;
    if (this.nonces.get(nonce) !== useCount - 1) return false;
    this.nonces.set(nonce, useCount);
    return true;
  }

  private execute(body: string): unknown {
    const { id, method, params } = JSON.parse(body);
    if (params.id !== 0)
      return { id, error: { code: -105, message: 'Argument id, value 7 not found!' } };
    if (method === 'Switch.Set') {
      const wasOn = this.isOn;
      this.output.set(params.on, (params.toggle_after ?? 0) * 1000);
      return { id, src: 'shelly-1', result: { was_on: wasOn } };
    }
    const timer = this.output.hasTimer ? { timer_started_at: 1, timer_duration: 1 } : {};
    return { id, src: 'shelly-1', result: { id: 0, output: this.isOn, ...timer } };
  }
}

/** A Shelly of generation 1. */
export class Shelly1 extends NetworkDevice {
  protected readonly filter = 'none';

  protected handleMessage(): [string, string][] {
    return [];
  }

  protected respond(request: http.IncomingMessage): HttpReply {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://device');
    if (pathname !== '/relay/0') return { status: 404 };
    const targetState = searchParams.get('turn');
    const forMs = Number(searchParams.get('timer') ?? 0) * 1000;
    if (targetState !== null) this.output.set(targetState === 'on', forMs);
    return { json: { ison: this.isOn, has_timer: this.output.hasTimer } };
  }
}
