/**
 * Notices that another client has overwritten retained state, as a bridged broker does with its old
 * copies when it reconnects, and schedules the repair. The delay lets such a replay finish. It
 * doubles while the overwrites continue, so that two programs cannot flood the broker in turn.
 */
import type { Timers } from '../../core/clock.ts';
import type { Payload } from './broker-link.ts';
import { encodeState, encodeValue, parseStatePath } from './envelope.ts';
import type { Outbox } from './outbox.ts';
import type { PublishItemsOptions } from './publish-items.ts';
import { RetryTimer } from './retry-timer.ts';
import { type RetainedKind, stateTopic, topicToPath } from './topics.ts';

interface OverwriteWatchOptions extends PublishItemsOptions {
  readonly outbox: Outbox;
  readonly clock: Timers;
}

const DELAY_MIN_MS = 2000;
const DELAY_MAX_MS = 5 * 60_000;

export class OverwriteWatch {
  private readonly options: OverwriteWatchOptions;
  private filters: string[] = [];
  private readonly timer: RetryTimer;

  constructor(options: OverwriteWatchOptions) {
    this.options = options;
    this.timer = new RetryTimer(options.clock, DELAY_MIN_MS, DELAY_MAX_MS);
  }

  get isRepairPending(): boolean {
    return this.timer.isPending;
  }

  /** Needs `BrokerLink.canSelectOthers`. */
  subscribe(hasLocks: boolean): void {
    const { base, outbox, publishesValues } = this.options;
    const kinds = ['state', ...(publishesValues ? ['value'] : []), ...(hasLocks ? ['lock'] : [])];
    // Not `state/#`, because orphan-sweep.ts would replace that subscription and then end it.
    this.filters = kinds.flatMap((kind) => [`${base}/${kind}`, `${base}/${kind}/+/#`]);
    for (const filter of this.filters)
      outbox.subscribe(filter, 0, undefined, { rh: 2, isForOthers: true, isOptional: true });
  }

  end(): void {
    this.cancelRepair();
    for (const filter of this.filters.splice(0)) this.options.outbox.unsubscribe(filter);
  }

  /** Whether a resync would replace or clear this message. */
  differsFromTree(topic: string, payload: Uint8Array): boolean {
    const { base } = this.options;
    const valuePath = topicToPath(base, topic, ['value']);
    const isValue = valuePath !== undefined;
    const path = valuePath ?? topicToPath(base, topic) ?? parseStatePath(payload);
    if (path === undefined || (!isValue && stateTopic(base, path) !== topic)) return false;
    return !matchesTree(this.options, path, isValue ? 'value' : 'state', payload);
  }

  scheduleRepair(repair: () => void): void {
    this.timer.schedule(repair);
  }

  cancelRepair(): void {
    this.timer.cancel();
  }
}

/** Whether a resync would leave this payload on the znode's topic. An empty one stands for none. */
export function matchesTree(
  { source, filter, limits, appliesAcls }: PublishItemsOptions,
  path: string,
  kind: RetainedKind,
  payload: Uint8Array,
): boolean {
  const isValue = kind === 'value';
  const node = filter.isSelected(path) ? source.get(path) : undefined;
  if (node === undefined) return isValue ? payload.length === 0 : parseStatePath(payload) !== path;
  const visible = appliesAcls ? node : { ...node, isPrivate: false };
  const expected: Payload = (isValue ? encodeValue : encodeState)(visible, limits.dataBytesMax);
  return Buffer.from(expected).equals(payload);
}
