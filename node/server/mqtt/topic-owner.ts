/**
 * Decides whether this server may publish under its base topic. The topic belongs to the ensemble
 * named in the last cursor message, and is free if none is named. Followers track the cursor too,
 * because they must not overwrite another ensemble's status topics.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { BrokerLink } from './broker-link.ts';
import type { TreeSource } from './committed-change.ts';
import { type Cursor, decodeCursor } from './envelope.ts';
import type { BridgeLimits } from './limits.ts';
import { cursorTopic } from './topics.ts';

/**
 * `unread`: the cursor has not been read on this connection. `undecided`: the cursor names an
 * ensemble, but the local tree has no bridge id (see bridge-id.ts) to compare it with yet.
 */
export type Ownership = 'unread' | 'own' | 'undecided' | 'foreign';

export interface TopicOwnerOptions {
  readonly base: string;
  readonly link: BrokerLink;
  readonly clock: Clock;
  readonly source: TreeSource;
  readonly limits: BridgeLimits;
  readonly log: Log;
  readonly onChange: (ownership: Ownership) => void;
}

export class TopicOwner {
  ownership: Ownership = 'unread';
  /** The last cursor received on this connection. */
  cursor: Cursor | undefined;
  private readonly options: TopicOwnerOptions;
  private hasReadCursor = false;
  /** The other ensemble that owns the topic. Kept across connections. */
  private foreignId: string | undefined;
  private cancelWait: Cancel | undefined;

  constructor(options: TopicOwnerOptions) {
    this.options = options;
  }

  onLinkUp(): void {
    const { link, base, limits } = this.options;
    const { cursorWaitMs } = limits.failover ?? limits;
    link.subscribe(cursorTopic(base), 0, () => {
      if (!this.hasReadCursor) this.wait(cursorWaitMs, () => this.onCursor(undefined));
    });
  }

  onLinkDown(): void {
    this.cancelWait?.();
    this.hasReadCursor = false;
    this.cursor = undefined;
    this.ownership = 'unread';
  }

  onMessage(payload: Uint8Array): void {
    this.onCursor(decodeCursor(payload));
  }

  /** Also call this when the bridge id in the tree (see bridge-id.ts) may have changed. */
  updateOwnership(): void {
    if (!this.hasReadCursor) return;
    const { source, limits } = this.options;
    const cursorBridgeId = this.cursor?.ensemble;
    const localBridgeId = source.bridgeId();
    if (cursorBridgeId !== undefined && cursorBridgeId !== localBridgeId) {
      this.cancelWait?.();
      if (localBridgeId !== undefined) this.logForeign(cursorBridgeId, localBridgeId);
      this.setOwnership(localBridgeId === undefined ? 'undecided' : 'foreign');
    } else if (this.foreignId === undefined) this.setOwnership('own');
    else if (cursorBridgeId !== undefined) {
      // Without a delay, two ensembles that write cursors at once would keep swapping the topic.
      this.wait(limits.cursorWaitMs, () => this.reclaim());
    } else if (this.cursor === undefined) {
      // The broker lost its retained messages. Give the owner time to reconnect.
      this.wait(limits.reconnectGraceMs, () => this.reclaim());
    }
    // Otherwise the cursor names no owner, which does not show that the owner has let go.
  }

  private onCursor(cursor: Cursor | undefined): void {
    const isSameEnsemble =
      cursor?.ensemble !== undefined && cursor.ensemble === this.cursor?.ensemble;
    this.hasReadCursor = true;
    this.cursor = cursor;
    if (isSameEnsemble) return;
    this.cancelWait?.();
    this.updateOwnership();
  }

  private logForeign(owner: string, ensemble: string): void {
    if (owner === this.foreignId) return;
    this.foreignId = owner;
    this.options.log.error(
      'MQTT bridge: the topic belongs to another ensemble, so nothing is published. Choose ' +
        "another picket.mqtt.topic, or replace the other ensemble's state with picket mqtt " +
        'take-over',
      { topic: this.options.base, owner, ensemble },
    );
  }

  private reclaim(): void {
    const { log, base } = this.options;
    this.foreignId = undefined;
    log.info('MQTT bridge: the topic no longer belongs to another ensemble', { topic: base });
    this.setOwnership('own');
  }

  private setOwnership(ownership: Ownership): void {
    if (ownership === this.ownership) return;
    this.ownership = ownership;
    this.options.onChange(ownership);
  }

  private wait(delayMs: number, action: () => void): void {
    const { clock } = this.options;
    this.cancelWait?.();
    let isCancelled = false;
    // Let the event loop read the socket first: a cursor may have arrived during a process pause.
    const cancel = clock.after(delayMs, () => clock.afterIteration(() => isCancelled || action()));
    this.cancelWait = () => {
      isCancelled = true;
      cancel();
    };
  }
}
