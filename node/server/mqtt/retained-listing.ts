/**
 * Lists the retained messages under filters by subscribing to them. Mosquitto 2.0.16 and newer drop
 * every packet, including acks, while 1,000 are queued for a client. So the listing does not rely
 * on the SUBACK: it repeats a probe, a harmless UNSUBSCRIBE, until one is acknowledged, which shows
 * that the queue has drained. Nothing should be published before then, or its ack may be dropped.
 *
 * Other brokers, such as aedes, keep sending retained messages after that ack, so the listing ends
 * only after a quiet period. A stalled broker or network is quiet too, so the broker must
 * acknowledge another probe halfway through that period.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Outbox } from './outbox.ts';

const PROBE_MS = 100;
const PROBE_MS_MAX = 5000;

export interface ListingOptions {
  readonly outbox: Pick<Outbox, 'subscribe' | 'unsubscribe'>;
  readonly timers: Timers;
  readonly filters: readonly string[];
  /** A refused subscription is not reported. */
  readonly isOptional?: boolean;
  /** A topic that this connection does not subscribe to. */
  readonly unusedTopic: string;
  /** Some brokers send retained messages late, so the listing ends after this much idle time. */
  readonly quietMs: number;
  readonly onDrained: () => void;
  readonly onEnd: () => void;
}

export class RetainedListing {
  /** False while the broker may still drop packets for this client. */
  isDrained = false;
  private readonly options: ListingOptions;
  private isStopped = false;
  private isProbing = true;
  private hasProbedSinceMessage = false;
  private idleSinceMs = 0;
  private cancel: Cancel | undefined;

  constructor(options: ListingOptions) {
    this.options = options;
  }

  start(): void {
    const { outbox, timers, filters, isOptional = false } = this.options;
    // Delay the probe. Otherwise its ack could arrive just before the broker rejects the
    // subscription, and the listing would look complete.
    this.cancel = timers.after(PROBE_MS, () => this.probe(PROBE_MS));
    for (const filter of filters) {
      const onDone = () => filter === filters.at(-1) && this.probe(PROBE_MS);
      outbox.subscribe(filter, 0, onDone, { isOptional });
    }
  }

  onMessage(): void {
    this.idleSinceMs = this.options.timers.nowMs();
    this.hasProbedSinceMessage = false;
  }

  end(): void {
    this.isStopped = true;
    this.cancel?.();
    for (const filter of this.options.filters) this.options.outbox.unsubscribe(filter);
  }

  private probe(retryMs: number): void {
    const { outbox, timers, unusedTopic, onDrained } = this.options;
    if (!this.isProbing || this.isStopped) return;
    this.cancel?.();
    this.cancel = timers.after(retryMs, () => this.probe(Math.min(2 * retryMs, PROBE_MS_MAX)));
    outbox.unsubscribe(unusedTopic, () => {
      if (!this.isProbing || this.isStopped) return;
      this.isProbing = false;
      this.cancel?.();
      this.idleSinceMs = timers.nowMs();
      if (!this.isDrained) {
        this.isDrained = true;
        onDrained();
      }
      this.endWhenIdle();
    });
  }

  private endWhenIdle(): void {
    const { timers, quietMs, onEnd } = this.options;
    if (this.isStopped) return;
    const remainingMs = Math.round(this.idleSinceMs + quietMs / 2 - timers.nowMs());
    if (remainingMs > 0) {
      // Read the socket first: after a process pause, messages can sit there unread.
      this.cancel = timers.after(remainingMs, () =>
        timers.afterIteration(() => this.endWhenIdle()),
      );
    } else if (quietMs > 0 && !this.hasProbedSinceMessage) {
      this.hasProbedSinceMessage = true;
      this.isProbing = true;
      this.probe(PROBE_MS);
    } else {
      this.end();
      onEnd();
    }
  }
}
