/**
 * Reports the messages and subscriptions that the broker refuses with a reason code. An ACL can
 * refuse thousands of messages a second, so each reason is logged only once in a while.
 */
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Refusal } from './broker-link.ts';
import { ReasonCode, remedyFor } from './reason-codes.ts';

const REPEAT_MS = 10 * 60_000;
const TOPICS_MAX = 1024;

interface Entry {
  readonly reason: string;
  readonly code: number;
  readonly atMs: number;
}

export class RefusalLog {
  private readonly timers: Timers;
  private readonly log: Log;
  private readonly loggedAtMs = new Map<string, number>();
  /** By topic or filter, why the broker refused the last packet for it. */
  private readonly refused = {
    message: new Map<string, Entry>(),
    subscription: new Map<string, Entry>(),
  };

  constructor(timers: Timers, log: Log) {
    this.timers = timers;
    this.log = log;
  }

  /** Why a subscription is still missing, or a message was refused within `REPEAT_MS`; or ''. */
  get problem(): string {
    const sinceMs = this.timers.nowMs() - REPEAT_MS;
    const [subscription] = this.refused.subscription.values();
    const message = [...this.refused.message.values()].find(({ atMs }) => atMs > sinceMs);
    return (subscription ?? message)?.reason ?? '';
  }

  onRefused(kind: 'message' | 'subscription', topic: string, refusal: Refusal): void {
    const { code, text, detail } = refusal;
    const remedy = remedyFor(code, true) ?? "see the broker's log";
    const reason = `the broker refused a ${kind}: ${text}; ${remedy}`;
    const atMs = this.timers.nowMs();
    const topics = this.refused[kind];
    topics.set(topic, { reason, code, atMs });
    const [oldest = topic] = topics.keys();
    if (topics.size > TOPICS_MAX) topics.delete(oldest);
    if (atMs - (this.loggedAtMs.get(reason) ?? -REPEAT_MS) < REPEAT_MS) return;
    this.loggedAtMs.set(reason, atMs);
    this.log.warn(`MQTT bridge: ${reason}`, { topic, ...(detail === undefined ? {} : { detail }) });
  }

  /** Returns true if this topic was forbidden before, which means the broker's ACL changed. */
  onAccepted(kind: 'message' | 'subscription', topic: string): boolean {
    const topics = this.refused[kind];
    if (topics.size === 0) return false;
    const wasForbidden = topics.get(topic)?.code === ReasonCode.notAuthorized;
    if (wasForbidden && kind === 'message') topics.clear();
    else topics.delete(topic);
    return wasForbidden;
  }

  /** Subscriptions end with their connection. */
  onDisconnect(): void {
    this.refused.subscription.clear();
  }
}
