/**
 * A connection to a broker as the bridge sees it: it comes up and goes down by itself, and packets
 * in flight when it goes down are forgotten. `link.ts` implements it.
 */
export interface BrokerLink {
  readonly isUp: boolean;
  /** True when one more PUBLISH fits into the window. */
  readonly hasRoom: boolean;
  /** Begins to connect, and goes on until `stop`. */
  start(): void;
  /** QoS 1. `onAck` runs at the PUBACK, and never once the connection is gone. */
  publish(topic: string, payload: string, isRetained: boolean, onAck: () => void): void;
  /** `onDone` runs when the broker has answered, whatever it says. */
  subscribe(filter: string, qos: 0 | 1, onDone?: () => void): void;
  unsubscribe(filter: string, onDone?: () => void): void;
  /** Gives the present connection up; another attempt follows. */
  drop(why: string): void;
  /** Connects anew without the backoff. A connection that is up ends without its last will. */
  reconnect(): void;
  /** Says goodbye after a last retained message, if there is one. */
  stop(last?: Retained): Promise<void>;
}

export interface Retained {
  readonly topic: string;
  readonly payload: string;
}

export interface Loss {
  readonly reason: string;
  /** The broker has stopped answering, and has not closed the connection. */
  readonly isSilence: boolean;
}

export interface LinkEvents {
  readonly onUp: () => void;
  /** Without a `loss`, the connection was closed on request. */
  readonly onDown: (loss?: Loss) => void;
  /** An attempt to connect has failed. */
  readonly onUnreachable: (reason: string) => void;
  readonly onMessage: (topic: string, payload: Uint8Array, isRetained: boolean) => void;
}

/** A protocol of MQTT and a host, without credentials. */
export function isBrokerUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, username, password } = new URL(text);
  return /^(mqtts?|wss?):$/.test(protocol) && hostname !== '' && username + password === '';
}
