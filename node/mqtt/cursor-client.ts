/** A short connection to a broker, with which a command reads or changes who has a topic. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { MqttConfig } from '../config/peer-config.ts';
import type { Log } from '../core/log-sink.ts';
import { type Cursor, decodeCursor, encodeCursor, isTakeOver, takeOverCursor } from './envelope.ts';
import { BRIDGE_LIMITS } from './limits.ts';
import { MqttLink } from './link.ts';
import { cursorTopic } from './topics.ts';

const POLL_MS = 20;
const TAKE_OVER_ATTEMPTS = 5;
const RESYNC_ATTEMPTS = 5;
const RESYNC_WAIT_MS = 30_000;
const NO_LOG: Log = { debug() {}, info() {}, warn() {}, error() {} };

/** Names the broker and the remedy. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError';
}

export class CursorClient {
  /** The last cursor heard. */
  cursor: Cursor | undefined;
  private readonly url: string;
  private readonly topic: string;
  private readonly link: MqttLink;
  private onCursor: ((cursor: Cursor) => void) | undefined;
  private isSubscribed = false;
  private failure: string | undefined;

  /** Resolves when the retained cursor has been read. Rejects with a BrokerError, as all here. */
  static async open(config: MqttConfig, password: string | undefined): Promise<CursorClient> {
    const client = new CursorClient(config, password);
    try {
      client.link.start();
      if (!(await client.until(() => client.isSubscribed, BRIDGE_LIMITS.connectTimeoutMs))) {
        throw client.error('no answer');
      }
      await client.until(() => client.cursor !== undefined, BRIDGE_LIMITS.cursorWaitMs);
      return client;
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  private constructor({ url, topic, username }: MqttConfig, password: string | undefined) {
    this.url = url;
    this.topic = cursorTopic(topic);
    const fail = (reason = 'connection closed'): void => {
      this.failure = reason;
    };
    this.link = new MqttLink({
      url,
      username,
      password,
      clientId: () => `picket-command-${randomBytes(4).toString('hex')}`,
      will: () => undefined,
      limits: BRIDGE_LIMITS,
      log: NO_LOG,
      onUp: () => {
        this.link.subscribe(this.topic, 1, () => {
          this.isSubscribed = true;
        });
      },
      onDown: (loss) => fail(loss?.reason),
      onUnreachable: fail,
      onMessage: (_topic, payload) => {
        this.cursor = decodeCursor(payload);
        if (this.cursor !== undefined) this.onCursor?.(this.cursor);
      },
    });
  }

  /** Repeats it where a cursor of the former owner was still on its way. */
  async giveTo(ensemble: string): Promise<void> {
    const { cursorWaitMs } = BRIDGE_LIMITS;
    const isGiven = (): boolean => this.cursor?.ensemble === ensemble;
    for (let attempt = 0; attempt < TAKE_OVER_ATTEMPTS; attempt += 1) {
      this.link.publish(this.topic, encodeCursor(takeOverCursor(ensemble)), true, () => {});
      await this.until(isGiven, cursorWaitMs);
      if (!(await this.until(() => !isGiven(), cursorWaitMs))) return;
    }
    throw new BrokerError(
      `${this.topic} at ${this.url} does not keep the new owner; let this user write to it, and ` +
        'stop an ensemble of version 0.1.0 that publishes there',
    );
  }

  /**
   * Asks the leader to publish all state again, and resolves to false if that takes long. The
   * request is not retained: the cursor still tells a later leader which events are due.
   */
  async resync(ensemble: string): Promise<boolean> {
    let isRequested = false;
    let hasBegun = false;
    this.onCursor = (cursor) => {
      if (isTakeOver(cursor)) isRequested = true;
      else hasBegun ||= isRequested && cursor.isResyncing;
    };
    for (let attempt = 0; attempt < RESYNC_ATTEMPTS; attempt += 1) {
      this.link.publish(this.topic, encodeCursor(takeOverCursor(ensemble)), false, () => {});
      if (await this.until(() => hasBegun, BRIDGE_LIMITS.cursorWaitMs)) {
        return await this.until(() => this.cursor?.isResyncing === false, RESYNC_WAIT_MS);
      }
    }
    throw new BrokerError(
      isRequested
        ? `no leader answers on ${this.topic} at ${this.url}; picket status shows why`
        : `${this.url} does not deliver the request; let this user read and write ${this.topic}`,
    );
  }

  close(): Promise<void> {
    return this.link.stop();
  }

  /** False when the time is up. */
  private async until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += POLL_MS) {
      if (this.failure !== undefined) throw this.error(this.failure);
      if (condition()) return true;
      await pause(POLL_MS);
    }
    return false;
  }

  private error(reason: string): BrokerError {
    const remedy = 'see whether it runs, and check user name and password';
    return new BrokerError(`the broker ${this.url} cannot be used (${reason}); ${remedy}`);
  }
}
