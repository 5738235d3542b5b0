/**
 * Maintains a connection to the broker, using MQTT 5 if it is supported. Each attempt uses a new
 * MQTT.js client, because the library's own reconnection replays unacknowledged packets forever,
 * does not retry after a refused CONNACK, and has no backoff. Nothing is queued while the link is
 * down: the publisher restarts from the broker's retained state.
 */
import type { IClientOptions } from 'mqtt';
import type { TlsConfig } from '../../common/config/keys/tls-keys.ts';
import { systemTimers } from '../../common/system/system-clock.ts';
import type { BrokerDialer } from '../../common/tls/broker-dialer.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { BrokerConnection, ConnectionEnd, ConnectionEvents } from './broker-connection.ts';
import type {
  BrokerLink,
  LinkEvents,
  MessageProperties,
  OnResponse,
  Payload,
  ProtocolVersion,
  RetainedMessage,
  SubscribeOptions,
} from './broker-link.ts';
import {
  ALL_FEATURES,
  type ConnectFeatures,
  isMqtt5Response,
  reduceFeatures,
} from './connect-features.ts';
import type { BridgeLimits } from './limits.ts';
import { RefusalLog } from './refusal-log.ts';

/** Delay before a requested reconnect. */
const RECONNECT_MS = 20;
/** Each failure reason is logged once per outage. This many reasons are remembered. */
const REASONS_MAX = 16;
/** Socket errors of a login that no broker has seen. Undefined stands for a plain close. */
const NO_BROKER: readonly unknown[] = [
  undefined,
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
];
/** Errors of sockets and DNS, as opposed to those of TLS. */
const NETWORK_ERROR = /^E(?!RR_|PROTO)/;
/** The backoff after rejections is this share of the time since the first one. */
const REJECTED_BACKOFF_SHARE = 0.1;
const NO_RETAIN =
  'the broker does not retain messages, so new subscribers get no state and every new ' +
  'connection or leader resyncs; enable them (mosquitto: retain_available)';

export interface LinkOptions extends LinkEvents {
  readonly url: string;
  readonly tls?: TlsConfig | undefined;
  /** Both `clientId` and `will` are called for each connection. */
  readonly clientId: () => string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** The last will: the broker publishes it, retained, if this server disconnects uncleanly. */
  readonly will: () => RetainedMessage | undefined;
  readonly limits: BridgeLimits;
  readonly log: Log;
}

type Open = (login: IClientOptions, events: ConnectionEvents) => BrokerConnection;

export class MqttLink implements BrokerLink {
  private readonly options: LinkOptions;
  private readonly refusals: RefusalLog;
  private dialer: BrokerDialer | undefined;
  private connection: BrokerConnection | undefined;
  private features = ALL_FEATURES;
  /** A second connection that checks whether the fallback to MQTT 3.1.1 was necessary. */
  private probe: BrokerConnection | undefined;
  /** The probe found MQTT 5. If the login still falls back, there is no second probe. */
  private hasFoundMqtt5 = false;
  private stopReloading: Cancel | undefined;
  private isStopped = false;
  private readonly loggedReasons = new Set<string>();
  private backoffMs: number;
  private upSinceMs = 0;
  private rejectedSinceMs: number | undefined;
  private retryTimer: NodeJS.Timeout | undefined;

  constructor(options: LinkOptions) {
    this.options = options;
    this.refusals = new RefusalLog(systemTimers, options.log);
    this.backoffMs = options.limits.backoffMinMs;
  }

  get isUp(): boolean {
    return this.connection?.isUp === true;
  }

  get hasCapacity(): boolean {
    return this.connection?.hasCapacity === true;
  }

  get protocolVersion(): ProtocolVersion {
    return this.features.protocolVersion;
  }

  get messageBytesMax(): number {
    return this.connection?.messageBytesMax ?? Number.POSITIVE_INFINITY;
  }

  get canSelectOthers(): boolean {
    const { subscriptionIdentifiersAvailable = true } = this.connection?.connackProperties ?? {};
    return this.protocolVersion === 5 && subscriptionIdentifiersAvailable;
  }

  get problem(): string {
    if (!this.isUp) return '';
    return this.connection?.connackProperties.retainAvailable === false
      ? NO_RETAIN
      : this.refusals.problem;
  }

  start(): void {
    this.connect();
  }

  publish(
    topic: string,
    payload: Payload,
    isRetained: boolean,
    onResponse: OnResponse,
    properties?: MessageProperties,
  ): void {
    const onAck: OnResponse = (refusal) => {
      if (refusal !== undefined) this.refusals.onRefused('message', topic, refusal);
      else if (this.refusals.onAccepted('message', topic)) this.options.onAuthorized?.();
      onResponse(refusal);
    };
    if (this.isUp) this.connection?.publish({ topic, payload, isRetained, properties, onAck });
  }

  subscribe(filter: string, qos: 0 | 1, onDone?: OnResponse, options: SubscribeOptions = {}): void {
    if (!this.isUp) return;
    this.connection?.subscribe(filter, qos, options, (refusal) => {
      if (refusal === undefined) this.refusals.onAccepted('subscription', filter);
      else if (!options.isOptional) this.refusals.onRefused('subscription', filter, refusal);
      onDone?.(refusal);
    });
  }

  unsubscribe(filter: string, onDone: () => void = () => {}): void {
    if (this.isUp) this.connection?.unsubscribe(filter, onDone);
  }

  drop(reason: string): void {
    this.connection?.drop(reason);
  }

  reconnect(): void {
    const { connection } = this;
    this.backoffMs = this.options.limits.backoffMinMs;
    if (connection === undefined) this.connectAfter(RECONNECT_MS);
    else if (connection.isUp) {
      this.forgetConnection();
      void connection.close().then(() => this.connectAfter(RECONNECT_MS));
      this.options.onDown();
    }
  }

  /** Finishes within twice `closeTimeoutMs`. */
  async stop(finalMessage?: RetainedMessage): Promise<void> {
    this.isStopped = true;
    this.stopReloading?.();
    clearTimeout(this.retryTimer);
    const message = finalMessage && { ...finalMessage, isRetained: true, properties: undefined };
    await Promise.all([this.connection?.close(message), this.probe?.close()]);
  }

  private connectAfter(backoffMs: number): void {
    clearTimeout(this.retryTimer);
    if (!this.isStopped) this.retryTimer = setTimeout(() => this.connect(), backoffMs);
  }

  private connect(features = ALL_FEATURES): void {
    this.prepare()
      .then((open) => this.logIn(open, features))
      .catch((error: unknown) =>
        this.retry({ reason: errorMessage(error), isTimeout: false, wasUp: false }),
      );
  }

  /** Loads MQTT.js on first use, and reads the TLS stores. */
  private async prepare(): Promise<Open> {
    const { url, tls, limits, log } = this.options;
    const [{ BrokerDialer }, { BrokerConnection }] = await Promise.all([
      import('../../common/tls/broker-dialer.ts'),
      import('./broker-connection.ts'),
    ]);
    this.dialer ??= new BrokerDialer(url, tls);
    const connect = await this.dialer.prepare((reason) =>
      log.warn(`MQTT bridge: the previous certificates stay in use: ${reason}`),
    );
    return (login, events) => new BrokerConnection(connect, login, limits, events);
  }

  private logIn(open: Open, features: ConnectFeatures): void {
    // A requested reconnect may have overtaken this attempt while it read the TLS stores.
    if (this.isStopped || this.connection !== undefined) return;
    const { limits, log, onMessage } = this.options;
    this.stopReloading ??= this.dialer?.watch(systemTimers, log);
    this.features = features;
    const { protocolVersion, willQos, isWillRetained } = features;
    const will = this.options.will();
    const login = {
      protocolVersion,
      clientId: this.options.clientId(),
      ...this.credentials(),
      ...(will === undefined ? {} : { will: { ...will, qos: willQos, retain: isWillRetained } }),
    };
    const connection = open(login, {
      onUp: () => this.onConnected(open),
      onEnd: (end) => this.onEnd(end),
      onMessage,
    });
    this.connection = connection;
    clearTimeout(this.retryTimer);
    if (protocolVersion === 4 || this.hasFoundMqtt5) return;
    const giveUp = (): void => {
      // Without a TCP connection, the silence says nothing about the broker's version.
      if (connection.isDialing) this.retryTimer?.refresh();
      else if (!connection.isUp) connection.drop('no response to an MQTT 5 login', true);
    };
    // `setImmediate` lets the socket be read first, in case the CONNACK arrived during a pause.
    this.retryTimer = setTimeout(() => setImmediate(giveUp), limits.versionWaitMs);
  }

  private credentials(): Pick<IClientOptions, 'username' | 'password'> {
    const { username, password } = this.options;
    return {
      ...(username === undefined ? {} : { username }),
      ...(password === undefined ? {} : { password }),
    };
  }

  private onConnected(open: Open): void {
    const { log, url } = this.options;
    clearTimeout(this.retryTimer);
    this.loggedReasons.clear();
    this.upSinceMs = performance.now();
    log.info('MQTT broker connected', { url, mqtt: this.protocolVersion === 5 ? '5' : '3.1.1' });
    if (this.problem === NO_RETAIN) log.warn(`MQTT bridge: ${NO_RETAIN}`);
    if (!this.features.isGuess) this.hasFoundMqtt5 = false;
    else if (!this.hasFoundMqtt5) this.probeMqtt5(open);
    this.options.onUp();
  }

  /**
   * A restarting or stalled broker looks like one that lacks MQTT 5. Now that the broker responds,
   * try MQTT 5 again. The probe uses another client id, so that the working connection stays open.
   */
  private probeMqtt5(open: Open): void {
    const upgrade = (): void => {
      if (this.isStopped) return;
      this.hasFoundMqtt5 = true;
      this.reconnect();
    };
    const clientId = `${this.options.clientId()}-probe`;
    this.probe = open(
      { protocolVersion: 5, clientId, ...this.credentials() },
      { onUp: upgrade, onEnd: (end) => isMqtt5Response(end) && upgrade(), onMessage() {} },
    );
  }

  private onEnd(end: ConnectionEnd): void {
    this.forgetConnection();
    const features = end.wasUp ? undefined : reduceFeatures(this.features, end);
    if (features !== undefined) {
      this.connect(features);
      return;
    }
    const { failover } = this.options.limits;
    const isAbsent =
      !end.wasUp && end.reasonCode === undefined && NO_BROKER.includes(end.errorCode);
    if (failover !== undefined && (isAbsent || end.isTimeout)) {
      this.backoffMs = Math.min(this.backoffMs, failover.redialMaxMs);
    }
    this.retry(end);
  }

  private forgetConnection(): void {
    this.connection = undefined;
    void this.probe?.close();
    this.probe = undefined;
    this.refusals.onDisconnect();
    clearTimeout(this.retryTimer);
  }

  private retry(end: ConnectionEnd): void {
    if (this.isStopped) return;
    const { reason, wasUp, detail } = end;
    const { limits, log, url } = this.options;
    this.hasFoundMqtt5 = false;
    const wasStable = wasUp && performance.now() - this.upSinceMs > limits.stableAfterMs;
    if (wasStable) this.backoffMs = limits.backoffMinMs;
    if (!this.loggedReasons.has(reason)) {
      if (this.loggedReasons.size === REASONS_MAX) this.loggedReasons.clear();
      this.loggedReasons.add(reason);
      const fields = { url, reason, ...(detail === undefined ? {} : { detail }) };
      log.warn('MQTT broker not reachable; continuing without it', fields);
    }
    const backoffMs = Math.max(this.backoffMs, this.rejectedBackoffMs(end));
    this.connectAfter(backoffMs * (0.5 + Math.random() / 2));
    this.backoffMs = Math.min(this.backoffMs * 2, limits.backoffMaxMs);
    // A refused packet or a client id conflict also ends the next connection, and sooner.
    const mayBeFailover =
      limits.failover !== undefined && wasStable && end.reasonCode === undefined;
    if (wasUp) this.options.onDown({ ...end, mayBeFailover });
    else this.options.onUnreachable(reason);
  }

  /**
   * Dialing an absent broker costs little. A rejection costs a handshake, lines in the broker's
   * log, and after a login also the last will and a new start of the publisher.
   */
  private rejectedBackoffMs({ wasUp, isTimeout, reasonCode, errorCode }: ConnectionEnd): number {
    const { rejectedBackoffMaxMs, stableAfterMs, failover } = this.options.limits;
    // A broker that acknowledges nothing keeps a connection for longer than `stableAfterMs`.
    const usefulAfterMs = isTimeout && !failover ? rejectedBackoffMaxMs : stableAfterMs;
    const nowMs = performance.now();
    const isTlsError = errorCode !== undefined && !NETWORK_ERROR.test(errorCode);
    const isRejected = wasUp
      ? nowMs - this.upSinceMs < usefulAfterMs
      : reasonCode !== undefined || isTlsError;
    this.rejectedSinceMs = isRejected ? (this.rejectedSinceMs ?? nowMs) : undefined;
    const rejectedMs = nowMs - (this.rejectedSinceMs ?? nowMs);
    if (rejectedMs < rejectedBackoffMaxMs) return 0;
    return Math.min(REJECTED_BACKOFF_SHARE * rejectedMs, rejectedBackoffMaxMs);
  }
}
