/**
 * A short-lived broker connection with which CLI commands read or replace the cursor. The cursor
 * names the ensemble that owns the base topic.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { MqttConfig } from '../../common/config/peer-config.ts';
import { SILENT_LOG } from '../../core/log-sink.ts';
import { type Cursor, decodeCursor, encodeCursor, isTakeOver, takeOverCursor } from './envelope.ts';
import { BRIDGE_LIMITS } from './limits.ts';
import { MqttLink } from './link.ts';
import { cursorTopic } from './topics.ts';

const POLL_MS = 20;
const TAKE_OVER_ATTEMPTS = 5;
const RESYNC_ATTEMPTS = 5;
const RESYNC_WAIT_MS = 30_000;

/** The message names the broker and the remedy. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError';
}

export class CursorClient {
  cursor: Cursor | undefined;
  private readonly url: string;
  private readonly topic: string;
  private readonly link: MqttLink;
  private onCursor: ((cursor: Cursor) => void) | undefined;
  private isSubscribed = false;
  private failure: string | undefined;

  /** Resolves once the retained cursor is read. All methods reject with a BrokerError. */
  static async open(config: MqttConfig, password: string | undefined): Promise<CursorClient> {
    const client = new CursorClient(config, password);
    try {
      client.link.start();
      if (!(await client.waitUntil(() => client.isSubscribed, BRIDGE_LIMITS.connectTimeoutMs))) {
        throw client.error('no response');
      }
      await client.waitUntil(() => client.cursor !== undefined, BRIDGE_LIMITS.cursorWaitMs);
      return client;
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  private constructor({ url, topic, username, tls }: MqttConfig, password: string | undefined) {
    this.url = url;
    this.topic = cursorTopic(topic);
    const fail = (reason: string): void => {
      this.failure = reason;
    };
    this.link = new MqttLink({
      url,
      tls,
      username,
      password,
      clientId: () => `picket-command-${randomBytes(4).toString('hex')}`,
      will: () => undefined,
      limits: BRIDGE_LIMITS,
      log: SILENT_LOG,
      onUp: () => {
        this.link.subscribe(this.topic, 1, () => {
          this.isSubscribed = true;
        });
      },
      // If `loss` is undefined, the link is only reconnecting to switch to MQTT 5.
      onDown: (loss) => loss && fail(loss.reason),
      onUnreachable: fail,
      onMessage: (_topic, payload) => {
        this.cursor = decodeCursor(payload);
        if (this.cursor !== undefined) this.onCursor?.(this.cursor);
      },
    });
  }

  /** Retries if an in-flight cursor of the previous owner overwrites the new one. */
  async assignTo(ensemble: string): Promise<void> {
    const { cursorWaitMs } = BRIDGE_LIMITS;
    const isAssigned = (): boolean => this.cursor?.ensemble === ensemble;
    for (let attempt = 0; attempt < TAKE_OVER_ATTEMPTS; attempt += 1) {
      this.link.publish(this.topic, encodeCursor(takeOverCursor(ensemble)), true, () => {});
      await this.waitUntil(isAssigned, cursorWaitMs);
      if (!(await this.waitUntil(() => !isAssigned(), cursorWaitMs))) return;
    }
    throw new BrokerError(
      `${this.topic} at ${this.url} did not keep the new owner; give this user write access`,
    );
  }

  /**
   * Requests a resync from the leader. Resolves to false if it does not finish in time. The request
   * is not retained, so a later leader can still resume from the retained cursor.
   */
  async resync(ensemble: string): Promise<boolean> {
    let isRequested = false;
    let hasStarted = false;
    this.onCursor = (cursor) => {
      if (isTakeOver(cursor)) isRequested = true;
      else hasStarted ||= isRequested && cursor.isResyncing;
    };
    for (let attempt = 0; attempt < RESYNC_ATTEMPTS; attempt += 1) {
      this.link.publish(this.topic, encodeCursor(takeOverCursor(ensemble)), false, () => {});
      if (await this.waitUntil(() => hasStarted, BRIDGE_LIMITS.cursorWaitMs)) {
        return await this.waitUntil(() => this.cursor?.isResyncing === false, RESYNC_WAIT_MS);
      }
    }
    throw new BrokerError(
      isRequested
        ? `no leader responded on ${this.topic} at ${this.url}; picket status shows why`
        : `${this.url} did not deliver the request; give this user read and write access to ` +
            `${this.topic}`,
    );
  }

  close(): Promise<void> {
    return this.link.stop();
  }

  /** Resolves to false on timeout. */
  private async waitUntil(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += POLL_MS) {
      if (this.failure !== undefined) throw this.error(this.failure);
      if (condition()) return true;
      await pause(POLL_MS);
    }
    return false;
  }

  private error(reason: string): BrokerError {
    const remedy = '; check that it is running, and check the user name and password';
    const hasRemedy = reason.includes('; ');
    return new BrokerError(
      `cannot use the broker ${this.url} (${reason})${hasRemedy ? '' : remedy}`,
    );
  }
}
