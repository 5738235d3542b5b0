/**
 * Decides whether this peer may publish under its topic. The topic belongs to the ensemble that the
 * last cursor names; without a name there, it is free. Every peer follows the cursor, because the
 * status topics of another ensemble must not be overwritten either.
 */
import type { Cancel, Clock } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import type { BrokerLink } from './broker-link.ts';
import type { TreeSource } from './committed-change.ts';
import { type Cursor, decodeCursor } from './envelope.ts';
import type { BridgeLimits } from './limits.ts';
import { cursorTopic } from './topics.ts';

/**
 * `unread`: the cursor has not been read on this connection. `undecided`: it names an ensemble, and
 * this peer's tree has no id yet to compare with.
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
  /** The last cursor heard on this connection. */
  cursor: Cursor | undefined;
  private readonly options: TopicOwnerOptions;
  private isRead = false;
  /** The other ensemble that has the topic; remembered across connections. */
  private foreignId: string | undefined;
  private cancelWait: Cancel | undefined;

  constructor(options: TopicOwnerOptions) {
    this.options = options;
  }

  linkUp(): void {
    const { link, base, limits } = this.options;
    link.subscribe(cursorTopic(base), 0, () => {
      if (!this.isRead) this.wait(limits.cursorWaitMs, () => this.read(undefined));
    });
  }

  linkDown(): void {
    this.cancelWait?.();
    this.isRead = false;
    this.cursor = undefined;
    this.ownership = 'unread';
  }

  heard(payload: Uint8Array): void {
    this.read(decodeCursor(payload));
  }

  /** Call it also when the id in the tree may have changed. */
  decide(): void {
    if (!this.isRead) return;
    const { source, limits } = this.options;
    const named = this.cursor?.ensemble;
    const own = source.ensembleId();
    if (named !== undefined && named !== own) {
      this.cancelWait?.();
      if (own !== undefined) this.noteForeign(named, own);
      this.become(own === undefined ? 'undecided' : 'foreign');
    } else if (this.foreignId === undefined) this.become('own');
    else if (named !== undefined) {
      // Not at once: two ensembles whose cursors cross would hand the topic back and forth.
      this.wait(limits.cursorWaitMs, () => this.regain());
    } else if (this.cursor === undefined) {
      // The broker has lost its retained messages. The owner gets time to connect again.
      this.wait(2 * limits.backoffMaxMs, () => this.regain());
    }
    // A cursor without a name is then from a leader of the owner that is not upgraded yet.
  }

  private read(cursor: Cursor | undefined): void {
    const isSameName = cursor?.ensemble !== undefined && cursor.ensemble === this.cursor?.ensemble;
    this.isRead = true;
    this.cursor = cursor;
    if (isSameName) return;
    this.cancelWait?.();
    this.decide();
  }

  private noteForeign(owner: string, ensemble: string): void {
    if (owner === this.foreignId) return;
    this.foreignId = owner;
    this.options.log.error(
      'MQTT bridge: the topic belongs to another ensemble, so nothing is published. Choose ' +
        'another picket.mqtt.topic, or replace what the other has published: picket mqtt take-over',
      { topic: this.options.base, owner, ensemble },
    );
  }

  private regain(): void {
    const { log, base } = this.options;
    this.foreignId = undefined;
    log.info('MQTT bridge: the topic no longer belongs to another ensemble', { topic: base });
    this.become('own');
  }

  private become(ownership: Ownership): void {
    if (ownership === this.ownership) return;
    this.ownership = ownership;
    this.options.onChange(ownership);
  }

  private wait(delayMs: number, action: () => void): void {
    const { clock } = this.options;
    this.cancelWait?.();
    let isCancelled = false;
    // After a pause of this process, a cursor may wait unread in the socket.
    const cancel = clock.after(delayMs, () => clock.afterTurn(() => isCancelled || action()));
    this.cancelWait = () => {
      isCancelled = true;
      cancel();
    };
  }
}
