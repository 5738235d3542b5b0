/** A subscriber that runs the manual's rule, and a check of its reports against the truth. */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { connectAsync, type MqttClient } from 'mqtt';
import type { Prng } from '../../../../node/core/prng.ts';
import { describeChange } from '../../../helpers/mqtt/mirror.ts';
import type { ReceivedEvent } from '../../../helpers/mqtt/mqtt.ts';
import { RuleSubscriber } from '../../../helpers/mqtt/subscriber-rule.ts';
import type { History } from './history.ts';

/** The period of the rule's timer. */
export const TICK_MS = 5000;
const RECONNECT_MS = 200;

export interface Habits {
  readonly name: string;
  readonly isPersistent: boolean;
  /** Disconnects now and then, for between half of this time and all of it. */
  readonly absenceMs?: number;
  /** Loses one in this many messages. */
  readonly lossRate?: number;
}

export interface GapCounts {
  changes: number;
  repeats: number;
  /** Places where changes are missing. */
  gaps: number;
  /** Reports that the manual promises although no change is missing. */
  lostResyncs: number;
  newStreams: number;
}

type Event = ReceivedEvent & { readonly version?: number; readonly stream?: string };

export class Subscriber {
  readonly habits: Habits;
  readonly streams = new Set<string | undefined>();
  /** Loses every event from now on. */
  isDeaf = false;
  private readonly client: MqttClient;
  private readonly prng: Prng;
  private readonly rule: RuleSubscriber;
  /** The `zxid` and `index` of each received event; a resync has no index. */
  private readonly received = new Set<string>();
  private repeats = 0;
  private isLossy = false;

  static async start(url: string, habits: Habits, prng: Prng): Promise<Subscriber> {
    const session = { clientId: habits.name, clean: !habits.isPersistent };
    const client = await connectAsync(url, { ...session, reconnectPeriod: RECONNECT_MS });
    const subscriber = new Subscriber(client, habits, prng);
    // The broker handles subscriptions in order, so the rule's are in place after this one.
    await client.subscribeAsync('ready');
    return subscriber;
  }

  private constructor(client: MqttClient, habits: Habits, prng: Prng) {
    this.client = client;
    this.habits = habits;
    this.prng = prng;
    client.on('error', () => undefined);
    client.on('reconnect', () => {
      client.options.reconnectPeriod = RECONNECT_MS;
    });
    this.rule = new RuleSubscriber({
      get connected() {
        return client.connected;
      },
      subscribe: (topics) => client.subscribe(topics),
      on: (_event, listener) =>
        client.on('message', (topic, payload) => {
          if (this.receives(topic, payload)) listener(topic, payload);
        }),
    });
    setInterval(() => this.rule.tick(), TICK_MS);
  }

  async run(stop: AbortSignal): Promise<void> {
    const { client, prng } = this;
    const { absenceMs } = this.habits;
    this.isLossy = true;
    while (!stop.aborted) {
      await pause(2000 + prng.below(8000));
      if (absenceMs === undefined || stop.aborted || !client.connected) continue;
      const durationMs = absenceMs - prng.below(absenceMs / 2);
      client.options.reconnectPeriod = durationMs;
      client.stream.destroy();
      await pause(durationMs);
    }
    this.isLossy = false;
  }

  /** Whether the last report is a gap, or the last change. */
  isAtEnd(history: History): boolean {
    const last = this.rule.reports.at(-1);
    return (
      last === 'gap' || (last !== undefined && describe(last) === history.changes.at(-1)?.text)
    );
  }

  /**
   * The rule must pass on real changes, each once and in order within a stream, and report a gap
   * between two of them exactly if one is missing. `resyncs` has the zxids from the servers' logs.
   */
  check(history: History, resyncs: readonly string[]): GapCounts {
    const positions = new Map(history.changes.map(({ text }, position) => [text, position]));
    const counts = { changes: 0, repeats: this.repeats, gaps: 0, lostResyncs: 0, newStreams: 0 };
    const lostResyncs = resyncs.filter((zxid) => !this.received.has(`${zxid} -`)).map(Number);
    let last: Event | undefined;
    let lastPosition = -1;
    let isReported = false;
    for (const report of [...this.rule.reports, 'end'] as const) {
      if (report === 'gap') {
        isReported = true;
        continue;
      }
      const next: Event | undefined = report === 'end' ? undefined : report;
      const position = next === undefined ? history.changes.length : positions.get(describe(next));
      const place = () =>
        `${this.habits.name}, between ${JSON.stringify(last)} and ${JSON.stringify(report)}`;
      if (position === undefined) assert.fail(`an event without a change: ${place()}`);
      const missing = position - lastPosition - 1;
      const isNewStream = next !== undefined && next.stream !== last?.stream;
      if (missing < 0 && !(isReported && isNewStream))
        assert.fail(`a repeated or late change: ${place()}`);
      if (missing > 0 && !isReported) assert.fail(`${missing} changes lost unnoticed: ${place()}`);
      const [from, to] = [Number(last?.zxid), Number(next?.zxid ?? Number.POSITIVE_INFINITY)];
      if (missing > 0) counts.gaps += 1;
      else if (isReported) {
        if (isNewStream) counts.newStreams += 1;
        else if (lostResyncs.some((zxid) => from <= zxid && zxid < to)) counts.lostResyncs += 1;
        else assert.fail(`a gap was reported, but nothing is missing: ${place()}`);
      }
      if (next !== undefined) counts.changes += 1;
      [last, lastPosition, isReported] = [next, position, false];
    }
    return counts;
  }

  private receives(topic: string, payload: Buffer): boolean {
    const { lossRate } = this.habits;
    if (this.isLossy && lossRate !== undefined && this.prng.oneIn(lossRate)) return false;
    if (!topic.startsWith('picket/event')) return true;
    if (this.isDeaf) return false;
    const { zxid, index, stream } = JSON.parse(payload.toString()) as Event;
    const key = `${zxid} ${index ?? '-'}`;
    if (this.received.has(key) && index !== undefined) this.repeats += 1;
    this.received.add(key);
    this.streams.add(stream);
    return true;
  }
}

function describe({ event, path = '', version }: Event): string {
  return describeChange(event, path, version);
}
