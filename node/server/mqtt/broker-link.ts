/** The bridge's broker connection. It reconnects automatically, discarding in-flight packets. */
export interface BrokerLink {
  readonly isUp: boolean;
  /** True if another PUBLISH fits in the in-flight window. */
  readonly hasCapacity: boolean;
  /** The protocol version of the current connection. */
  readonly protocolVersion: ProtocolVersion;
  /** The broker's announced limit for a topic and its payload together, or Infinity. */
  readonly messageBytesMax: number;
  /** Describes what the broker refuses while connected; empty if nothing. Never names a topic. */
  readonly problem: string;
  /** The broker supports `SubscribeOptions.isForOthers`. */
  readonly canSelectOthers?: boolean;
  start(): void;
  /**
   * Publishes with QoS 1. `onAck` runs on PUBACK, and never after a disconnect. It receives a
   * Refusal if the broker rejects the message permanently; the link has already logged that.
   */
  publish(
    topic: string,
    payload: Payload,
    isRetained: boolean,
    onAck: OnResponse,
    properties?: MessageProperties,
  ): void;
  /** `onDone` runs when the broker responds, even with a refusal. */
  subscribe(filter: string, qos: 0 | 1, onDone?: OnResponse, options?: SubscribeOptions): void;
  unsubscribe(filter: string, onDone?: () => void): void;
  /** Drops the current connection and retries after the backoff. */
  drop(reason: string): void;
  /** Reconnects without backoff. An open connection is closed without triggering its last will. */
  reconnect(): void;
  /** Publishes the retained message `finalMessage`, if given, then disconnects cleanly. */
  stop(finalMessage?: RetainedMessage): Promise<void>;
}

/** The protocol level in CONNECT: 4 is MQTT 3.1.1. */
export type ProtocolVersion = 4 | 5;

export type Payload = string | Uint8Array;

/** Neither sent nor received with MQTT 3.1.1. */
export interface MessageProperties {
  readonly responseTopic?: string | undefined;
  readonly correlationData?: Uint8Array | undefined;
  /** Received through a subscription with `isForOthers`. */
  readonly isFromOther?: boolean;
}

export interface SubscribeOptions {
  /** MQTT 5 only. Retain as published: live messages keep their sender's retain flag. */
  readonly rap?: boolean;
  /** MQTT 5 only. Retain handling: 2 stops the replay of retained messages. */
  readonly rh?: 0 | 1 | 2;
  /** Receives only the messages of other clients, and marks them with `isFromOther`. */
  readonly isForOthers?: boolean;
  /** The bridge works without this subscription, so a refusal is not reported. */
  readonly isOptional?: boolean;
}

export interface Refusal {
  readonly code: number;
  /** The code and its name, such as `0x87 Not authorized`. */
  readonly text: string;
  /** The broker's reason string or server reference. It may contain a topic. */
  readonly detail: string | undefined;
}

export type OnResponse = (refusal?: Refusal) => void;

export interface RetainedMessage {
  readonly topic: string;
  readonly payload: string;
}

export interface ConnectionLoss {
  readonly reason: string;
  /** The broker stopped responding without closing the connection. */
  readonly isTimeout: boolean;
  /** From the CONNACK, PUBACK or DISCONNECT that ended the connection. */
  readonly reasonCode?: number;
  /** A move of the broker's address explains the loss. */
  readonly mayBeFailover?: boolean;
}

export interface LinkEvents {
  readonly onUp: () => void;
  /** `loss` is undefined if the connection was closed on request. */
  readonly onDown: (loss?: ConnectionLoss) => void;
  readonly onUnreachable: (reason: string) => void;
  readonly onMessage: (
    topic: string,
    payload: Uint8Array,
    isRetained: boolean,
    properties?: MessageProperties,
  ) => void;
  /** The broker accepted a topic that its ACL used to forbid. */
  readonly onAuthorized?: () => void;
}

export function isBrokerUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, username, password } = new URL(text);
  return /^(mqtts?|wss?):$/.test(protocol) && hostname !== '' && username + password === '';
}
