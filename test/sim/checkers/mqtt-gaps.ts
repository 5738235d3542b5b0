/**
 * A subscriber that follows the rule for detecting gaps gets each change at most once and in order,
 * and is told of every gap and no other. The broker's messages are replayed to several subscribers:
 * some join late, lose bursts of messages, or get the cursor before the events that it names.
 */
import type { Prng } from '../../../node/core/prng.ts';
import { PathFilter } from '../../../node/server/mqtt/path-filter.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { ReceivedEvent } from '../../helpers/mqtt/mqtt.ts';
import { RuleSubscriber } from '../../helpers/mqtt/subscriber-rule.ts';
import type { SimBroker } from '../world/sim-broker.ts';
import { MqttHistory } from './mqtt-history.ts';

const RULE = 'verifiable';
const CURSOR = 'picket/cursor';
const SUBSCRIBERS = 6;
/** The period of the rule's timer, scaled down. A cursor overtakes events by less than this. */
const TICK_MS = 150;
const OVERTAKES_MS = 100;

interface Fields extends ReceivedEvent {
  readonly stream: string;
  readonly since?: string;
  readonly epoch?: number;
  readonly resync?: boolean;
}

interface Message {
  readonly topic: string;
  readonly payload: string;
  readonly fields: Fields;
  readonly atMs: number;
  readonly isRefused: boolean;
}

/** Numbers the committed events that a filter selects. */
interface Numbering {
  readonly count: number;
  readonly numberOf: (event: ReceivedEvent) => number;
}

export class GapChecker {
  readonly counts = { gaps: 0, lostTails: 0, harmlessResyncs: 0 };
  private readonly broker: SimBroker;
  private readonly messages: Message[] = [];
  private readonly filters = new Map<string, PathFilter>();
  private readonly numberings = new Map<string | undefined, Numbering>();
  private hasFinishedResync = false;
  private newestEpoch = 0;
  private needlessStream: string | undefined;
  private history = new MqttHistory([]);

  constructor(broker: SimBroker) {
    this.broker = broker;
  }

  onSent(topic: string, payload: string, sid: number): void {
    if (topic !== CURSOR) return;
    const { stream, epoch, zxid } = JSON.parse(payload);
    if (this.filters.has(stream)) return;
    this.filters.set(stream, new PathFilter(this.broker.settingsOf(sid).selection));
    const retained = JSON.parse(this.broker.retained.get(CURSOR) ?? '{}');
    const skipsEvents = Number(zxid) > Number(retained.zxid);
    const { hasLostTrack, liveStreams } = this.broker;
    const isInDoubt = (hasLostTrack || skipsEvents) && !liveStreams.has(sid);
    const hasReason = isInDoubt || epoch < this.newestEpoch;
    if (this.hasFinishedResync && !hasReason) this.needlessStream ??= `board ${sid}`;
  }

  onArrived(topic: string, payload: string, atMs: number, isRefused: boolean): void {
    if (topic !== CURSOR && !topic.startsWith('picket/event')) return;
    const fields: Fields = JSON.parse(payload);
    this.messages.push({ topic, payload, fields, atMs, isRefused });
    if (topic !== CURSOR) return;
    this.hasFinishedResync ||= fields.resync !== true;
    this.newestEpoch = Math.max(this.newestEpoch, fields.epoch ?? 0);
  }

  finish(history: MqttHistory, prng: Prng): void {
    if (this.needlessStream !== undefined) {
      throw new Violation(RULE, `${this.needlessStream} starts a new stream without a reason`);
    }
    this.history = history;
    for (let i = 0; i < SUBSCRIBERS; i += 1) this.checkSubscriber(i, prng);
  }

  /** Subscriber 0 receives everything that the broker accepted. */
  private checkSubscriber(number: number, prng: Prng): void {
    const subscriber = new RuleSubscriber();
    const oracle = new Oracle(`subscriber ${number}`, (stream) => this.numberingOf(stream));
    const { messages } = this;
    const first = number % 3 === 2 ? prng.below(messages.length) : 0;
    const lead = (it: Message): number => (it.topic === CURSOR ? OVERTAKES_MS * (number % 2) : 0);
    const arrivals = messages.slice(first).sort((a, b) => a.atMs - lead(a) - b.atMs + lead(b));
    const tailStart = number > 2 ? arrivals.length - prng.below(40) : arrivals.length;
    let retained = messages.slice(0, first).findLast(({ topic }) => topic === CURSOR);
    const deliver = ({ topic, payload, fields }: Message): void => {
      oracle.onDelivered(fields);
      subscriber.receive(topic, payload);
      oracle.onReports(subscriber.reports.splice(0));
    };
    const tick = (): void => {
      subscriber.tick();
      oracle.onReports(subscriber.reports.splice(0));
      if (retained !== undefined) deliver(retained);
    };
    tick();
    let tickMs = (arrivals[0]?.atMs ?? 0) + TICK_MS;
    let toDrop = 0;
    for (const [index, message] of arrivals.entries()) {
      for (; tickMs < message.atMs - lead(message); tickMs += TICK_MS) tick();
      if (message.topic === CURSOR) retained = message;
      if (number > 0 && prng.oneIn(100)) toDrop = prng.pick([1, 1, 2, 5, 70]);
      const isResyncLost = number > 3 && message.fields.event === 'resync' && prng.oneIn(2);
      if (message.isRefused || toDrop > 0 || isResyncLost || index >= tailStart) {
        toDrop -= 1;
        oracle.onDropped(message.fields);
      } else deliver(message);
    }
    for (let i = 0; i < 3; i += 1) tick();
    const hasLostTail = oracle.finish(retained?.fields.stream ?? '');
    this.counts.gaps += oracle.gaps;
    if (hasLostTail) this.counts.lostTails += 1;
    if (number === 0) this.counts.harmlessResyncs = oracle.harmlessResyncs;
  }

  private numberingOf(stream: string): Numbering {
    const filter = this.filters.get(stream) ?? new PathFilter();
    const numbering = this.numberings.get(filter.fingerprint) ?? this.number(filter);
    this.numberings.set(filter.fingerprint, numbering);
    return numbering;
  }

  /** The messages cannot give the numbers, because a replay may skip any part of a transaction. */
  private number(filter: PathFilter): Numbering {
    const events = this.history.events(filter);
    const numbers = new Map(events.map(({ zxid, index }, i) => [`${zxid}/${index}`, i]));
    const numberOf = ({ zxid, index }: ReceivedEvent): number =>
      numbers.get(`${Number(zxid)}/${index}`) ?? Number.NaN;
    for (const { fields } of this.messages) {
      const { zxid, index, path, stream } = fields;
      if (index === undefined || path === undefined) continue;
      if (this.filters.get(stream)?.fingerprint !== filter.fingerprint) continue;
      if (events[numberOf(fields)]?.path !== path) {
        throw new Violation(RULE, `${path} is published as event ${index} of ${zxid}`);
      }
    }
    return { count: events.length, numberOf };
  }
}

/** Compares what the rule reports with the committed history. It does not use the chain. */
class Oracle {
  gaps = 0;
  harmlessResyncs = 0;
  private readonly name: string;
  private readonly numberingOf: (stream: string) => Numbering;
  private last: ReceivedEvent | undefined;
  private hasReportedGap = false;
  private hasStreamChanged = false;
  private hasResynced = false;
  /** The newest resync that was lost, or whose leader did not know the event before it. */
  private unverifiableZxid = -1;
  private readonly resyncZxids = new Set<string>();

  constructor(name: string, numberingOf: (stream: string) => Numbering) {
    this.name = name;
    this.numberingOf = numberingOf;
  }

  onDropped({ event, zxid }: Fields): void {
    if (event === 'resync') this.unverifiableZxid = Math.max(this.unverifiableZxid, Number(zxid));
  }

  onDelivered({ event, stream, zxid, since }: Fields): void {
    this.hasStreamChanged ||= stream !== this.last?.stream;
    const isResync = event === 'resync';
    const isExplained = since === undefined || this.resyncZxids.has(since);
    if (!isExplained && (isResync || event === undefined)) {
      this.unverifiableZxid = Math.max(this.unverifiableZxid, Number(since));
    }
    if (isResync) this.resyncZxids.add(zxid);
    this.hasResynced ||= isResync;
  }

  onReports(reports: RuleSubscriber['reports']): void {
    for (const report of reports) {
      if (report === 'gap') this.hasReportedGap = true;
      else {
        const { stream = '', zxid, index } = report;
        this.check(stream, this.numberingOf(stream).numberOf(report), `${zxid}/${index}`);
        this.last = report;
        this.hasReportedGap = this.hasStreamChanged = this.hasResynced = false;
      }
    }
  }

  /** Returns whether the last events were missing. */
  finish(stream: string): boolean {
    return this.check(stream, this.numberingOf(stream).count, 'the end');
  }

  private check(stream: string, number: number, next: string): boolean {
    const { last, hasReportedGap } = this;
    if (last === undefined) return false;
    const fail = (what: string): never => {
      throw new Violation(
        RULE,
        `${this.name} ${what} between ${last.zxid}/${last.index} and ${next}`,
      );
    };
    if (stream !== last.stream) return hasReportedGap ? false : fail('misses a new stream');
    if (this.hasStreamChanged && hasReportedGap) return false;
    const missing = number - this.numberingOf(stream).numberOf(last) - 1;
    if (!(missing >= 0)) fail('goes backwards');
    if (missing > 0 && !hasReportedGap) fail(`does not notice ${missing} missing events`);
    if (missing === 0 && hasReportedGap && this.unverifiableZxid < Number(last.zxid)) {
      fail('reports a gap although nothing is missing');
    }
    if (missing > 0) this.gaps += 1;
    else if (this.hasResynced && !hasReportedGap) this.harmlessResyncs += 1;
    return missing > 0;
  }
}
