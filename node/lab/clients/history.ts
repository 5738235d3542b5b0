/** What the clients of a run asked and heard, in order: the evidence that the checkers judge. */
import type { Request } from '../../core/request/requests.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { ReplyBody } from './decode-reply.ts';
import type { Who } from './who.ts';

export interface SessionRecord {
  readonly client: string;
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly sinceMs: number;
  /** On each connection of the session. */
  readonly who?: Who;
  end: { readonly how: 'closed' | 'expired'; readonly atMs: number } | null;
}

export type Outcome =
  | { readonly type: 'pending' }
  /** The connection ended before a reply. */
  | { readonly type: 'unknown' }
  | { readonly type: 'ok'; readonly zxid: Zxid; readonly result: ReplyBody }
  | { readonly type: 'error'; readonly zxid: Zxid; readonly err: number };

export interface Operation {
  readonly client: string;
  readonly session: SessionRecord;
  /** Of the client: counts up with every connection. */
  readonly connection: number;
  readonly xid: number;
  readonly request: Request;
  readonly invokedMs: number;
  /** The last zxid the session had seen when it asked. */
  readonly seenZxid: Zxid;
  /** When the reply came, or the connection ended. */
  doneMs: number;
  /** Counts replies and events of all clients in the order in which they came. */
  order?: number;
  outcome: Outcome;
}

export interface SeenEvent {
  readonly session: SessionRecord;
  readonly connection: number;
  readonly type: number;
  readonly path: string;
  readonly zxid: Zxid;
  readonly atMs: number;
  readonly order: number;
}

export interface ConnectionRecord {
  readonly session: SessionRecord;
  readonly connection: number;
  /** The address of the server. */
  readonly server: string;
  readonly atMs: number;
}

/** A connection with a session that ended without the client's doing. */
export interface Loss {
  readonly client: string;
  /** Its address. */
  readonly server: string;
  readonly sinceMs: number;
  readonly atMs: number;
}

export class ClientHistory {
  readonly operations: Operation[] = [];
  readonly sessions: SessionRecord[] = [];
  readonly events: SeenEvent[] = [];
  /** What no client may ever see. */
  readonly problems: string[] = [];
  readonly connections: ConnectionRecord[] = [];
  readonly losses: Loss[] = [];
  /** Hears of every reply in the moment in which it comes. */
  onReply: ((operation: Operation) => void) | null = null;
  private lastOrder = 0;

  nextOrder(): number {
    this.lastOrder += 1;
    return this.lastOrder;
  }

  replied(operation: Operation): void {
    operation.order = this.nextOrder();
    this.onReply?.(operation);
  }
}
