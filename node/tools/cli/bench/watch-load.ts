/**
 * The watch workload: one connection sets znodes, and many others watch all of them. Each
 * notification is one operation, timed from when its setData was due. A watch fires once, so a
 * znode is set again only after every watcher has renewed its watch with a read.
 */
import { randomBytes } from 'node:crypto';
import type { Endpoint } from '../../../client/session/transport.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { type LoadClient, type LoadEvents, roundRobin } from './load-client.ts';
import { LoadSession, requestFrame } from './load-session.ts';

const ASCII_ZERO = 0x30;

interface WatchedZnode {
  readonly read: Buffer;
  readonly write: Buffer;
  dueMs: number;
  /** Responses and notifications still expected before the znode can be set again. */
  pendingEvents: number;
}

export interface WatchLoadOptions {
  /** The connections are spread over these servers. */
  readonly servers: readonly Endpoint[];
  readonly watchers: number;
  /** One path per outstanding request. Each ends in its array index, for lookup on notification. */
  readonly paths: readonly string[];
  readonly dataBytes: number;
}

export class WatchLoad implements LoadClient {
  private readonly events: LoadEvents;
  private readonly writer: LoadSession;
  private readonly watchers: readonly LoadSession[];
  private readonly znodes: readonly WatchedZnode[];
  private readonly idleIndexes: number[];
  /** Number of sessions and watches that are not established yet. */
  private pendingSetups: number;

  /** `writerIndex` is the index of the writer's server. */
  constructor(options: WatchLoadOptions, writerIndex: number, events: LoadEvents) {
    const { servers, watchers, paths, dataBytes } = options;
    this.events = events;
    this.znodes = paths.map((path) => {
      const data = randomBytes(dataBytes);
      return {
        read: requestFrame({ type: OpCode.getData, path, watch: true }),
        write: requestFrame({ type: OpCode.setData, path, data, version: -1 }),
        dueMs: 0,
        pendingEvents: 0,
      };
    });
    this.idleIndexes = [...paths.keys()];
    this.pendingSetups = 1 + watchers * paths.length;
    this.writer = new LoadSession(roundRobin(servers, writerIndex), {
      ready: () => this.onSetupDone(),
      replies: (_count, index, error) => this.onSet(index, error),
      event: () => undefined,
      batchDone: () => events.batchDone(),
      lost: (reason) => this.onLost(reason),
    });
    this.watchers = Array.from({ length: watchers }, (_, n) =>
      this.openWatcher(roundRobin(servers, writerIndex + n)),
    );
  }

  send(count: number, dueMs: number): void {
    for (let i = 0; i < count; i += 1) {
      const index = this.idleIndexes.pop();
      const znode = this.znodes[index ?? -1];
      if (index === undefined || znode === undefined) throw new Error('no idle znode to set');
      znode.dueMs = dueMs;
      znode.pendingEvents = 1 + 2 * this.watchers.length;
      this.writer.send(znode.write, index);
    }
  }

  flush(): void {
    this.writer.flush();
  }

  async close(): Promise<void> {
    await Promise.all([this.writer, ...this.watchers].map((session) => session.close()));
  }

  private openWatcher(server: Endpoint): LoadSession {
    const session = new LoadSession(server, {
      ready: () => {
        for (const [index, { read }] of this.znodes.entries()) session.send(read, index);
      },
      replies: (_count, index, error) => this.onRead(index, error),
      event: (bytes, end) => this.onNotification(session, parseTrailingNumber(bytes, end)),
      batchDone: () => {
        session.flush();
        this.events.batchDone();
      },
      lost: (reason) => this.onLost(reason),
    });
    return session;
  }

  private onNotification(session: LoadSession, index: number): void {
    const znode = this.znodes[index];
    if (znode === undefined) return;
    this.events.done(1, znode.dueMs, null);
    session.send(znode.read, index);
    this.countEvent(index);
  }

  private onRead(index: number, error: string | null): void {
    if (error !== null) this.events.done(1, 0, error);
    if (this.pendingSetups > 0) this.onSetupDone();
    else this.countEvent(index);
  }

  private onSet(index: number, error: string | null): void {
    if (error === null) this.countEvent(index);
    else {
      // A failed set causes no notifications.
      this.events.done(1, 0, error);
      this.finishRound(index);
    }
  }

  private countEvent(index: number): void {
    const znode = this.znodes[index];
    if (znode === undefined) return;
    znode.pendingEvents -= 1;
    if (znode.pendingEvents === 0) this.finishRound(index);
  }

  private finishRound(index: number): void {
    this.idleIndexes.push(index);
    this.events.free(1);
  }

  private onSetupDone(): void {
    this.pendingSetups -= 1;
    if (this.pendingSetups === 0) this.events.ready();
  }

  /** Closes all sessions, because a round cannot complete once any session is lost. */
  private onLost(reason: Error): void {
    this.close().catch(() => undefined);
    this.events.lost(reason);
  }
}

/** The decimal number that ends at `end`. */
function parseTrailingNumber(bytes: Buffer, end: number): number {
  let number = 0;
  for (let at = end - 1, unit = 1; ; at -= 1, unit *= 10) {
    const digit = (bytes[at] ?? 0) - ASCII_ZERO;
    if (digit < 0 || digit > 9) return number;
    number += digit * unit;
  }
}
