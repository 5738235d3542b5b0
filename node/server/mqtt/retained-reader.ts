/**
 * Reads retained messages for one check (retained-check.ts). It has its own connection, so that
 * neither the messages nor a broker's reaction to a subscription can delay the events.
 */
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { SILENT_LOG } from '../../core/log-sink.ts';
import type { BrokerLink, LinkEvents } from './broker-link.ts';
import { DeletedPaths } from './deleted-paths.ts';
import { OrphanSweep, type OrphanSweepOptions, type SweepScope } from './orphan-sweep.ts';
import { RetainedListing } from './retained-listing.ts';
import { eventTopic } from './topics.ts';

/** Starts something, and calls `resume` later. Promises would escape the simulator's clock. */
export type Step = (resume: () => void) => void;
export type Task<Result = void> = Generator<Step, Result, void>;

export type NewCheckLink = (events: LinkEvents, log: Log) => BrokerLink;

export interface RetainedReaderOptions extends Omit<OrphanSweepOptions, 'outbox'> {
  readonly newCheckLink: NewCheckLink;
}

/** EMQX delivers 1,000 retained messages a second, so a long listing pauses for about a second. */
const PATIENCE = 3;

export class RetainedReader {
  private readonly options: RetainedReaderOptions;
  private readonly link: BrokerLink;
  private onUp: (() => void) | undefined;
  private onMessage: LinkEvents['onMessage'] | undefined;
  private cancel: Cancel | undefined;

  constructor(options: RetainedReaderOptions, onLost: (reason: string) => void) {
    this.options = options;
    const events: LinkEvents = {
      onUp: () => this.onUp?.(),
      onDown: (loss) => onLost(loss?.reason ?? 'connection closed'),
      onUnreachable: onLost,
      onMessage: (topic, payload, isRetained) => this.onMessage?.(topic, payload, isRetained),
    };
    this.link = options.newCheckLink(events, SILENT_LOG);
  }

  *connect(): Task {
    yield (resume) => {
      this.onUp = resume;
      this.link.start();
    };
    this.onUp = undefined;
  }

  close(): void {
    this.cancel?.();
    void this.link.stop();
  }

  /**
   * Subscribes to each topic by name, because a broker may truncate the response to a wildcard.
   * Returns the topics whose subscription was refused.
   */
  *read(
    topics: readonly string[],
    onRetained: (topic: string, payload: Uint8Array) => void,
  ): Task<Set<string>> {
    const refused = new Set<string>();
    yield (resume) => {
      const listing = this.list(topics, this.options.limits.sweepQuietMs / 2, resume, refused);
      this.onMessage = (topic, payload, isRetained) => {
        if (!isRetained) return;
        listing.onMessage();
        onRetained(topic, payload);
      };
    };
    this.onMessage = undefined;
    // Let the UNSUBSCRIBEs finish. In aedes, one can otherwise cancel a later subscription.
    yield (resume) => this.list([], 0, resume);
    return refused;
  }

  /** Whether this connection receives what `publish` sends to `topic`, stored or not. */
  *receives(topic: string, publish: Step): Task<boolean> {
    let hasReceived = false;
    let onReceived: (() => void) | undefined;
    this.onMessage = (received) => {
      if (received !== topic || hasReceived) return;
      hasReceived = true;
      onReceived?.();
    };
    yield (resume) => this.link.subscribe(topic, 0, resume);
    yield publish;
    if (!hasReceived) {
      yield (resume) => {
        const listing = this.list([], PATIENCE * this.options.limits.sweepQuietMs, resume);
        onReceived = () => {
          listing.end();
          resume();
        };
      };
    }
    this.onMessage = undefined;
    this.link.unsubscribe(topic);
    return hasReceived;
  }

  /** Passes the paths of orphans to `clear` while it succeeds. Returns the number of messages. */
  *sweep(scope: SweepScope, clear: (paths: string[]) => Task<boolean>): Task<number> {
    const { options, link } = this;
    const limits = { ...options.limits, sweepQuietMs: PATIENCE * options.limits.sweepQuietMs };
    let onChange: (() => void) | undefined;
    let listed = 0;
    const sweep = new OrphanSweep(
      { ...options, limits, outbox: link, deleted: new DeletedPaths(), log: SILENT_LOG },
      () => onChange?.(),
    );
    sweep.start(scope);
    while (sweep.hasPendingListing) {
      yield (resume) => {
        this.cancel = () => sweep.end();
        this.onMessage = (topic, payload, isRetained) => {
          if (!isRetained) return;
          listed += 1;
          sweep.onMessage(topic, payload, true);
        };
        onChange = () => sweep.isSubscribed || resume();
        sweep.listNext();
      };
      this.onMessage = undefined;
      const paths: string[] = [];
      for (let it = sweep.takeOrphan(); it; it = sweep.takeOrphan()) paths.push(it.path);
      if (paths.length > 0 && !(yield* clear(paths))) break;
    }
    return listed;
  }

  private list(
    filters: readonly string[],
    quietMs: number,
    onEnd: () => void,
    refused?: Set<string>,
  ): RetainedListing {
    const { link, options } = this;
    const listing = new RetainedListing({
      outbox: {
        subscribe: (filter, qos, onDone) =>
          link.subscribe(filter, qos, (refusal) => {
            if (refusal !== undefined) refused?.add(filter);
            onDone?.();
          }),
        unsubscribe: (filter, onDone) => link.unsubscribe(filter, onDone),
      },
      timers: options.clock,
      unusedTopic: eventTopic(options.base, '/'),
      ...{ filters, quietMs, onEnd, onDrained() {} },
    });
    this.cancel = () => listing.end();
    listing.start();
    return listing;
  }
}
