/** The ordered history of all client requests, responses and events. Input to the checkers. */
import type { Request } from '../../../core/request/requests.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { ReplyBody } from './decode-reply.ts';
import type { ClientIdentity } from './identity.ts';

export interface SessionRecord {
  readonly client: string;
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly sinceMs: number;
  /** The identity used on every connection of the session. */
  readonly identity?: ClientIdentity;
  end: { readonly how: 'closed' | 'expired'; readonly atMs: number } | null;
}

export type Outcome =
  | { readonly type: 'pending' }
  /** The connection closed before a reply arrived. */
  | { readonly type: 'unknown' }
  | { readonly type: 'ok'; readonly zxid: Zxid; readonly result: ReplyBody }
  | { readonly type: 'error'; readonly zxid: Zxid; readonly err: number };

export interface Operation {
  readonly client: string;
  readonly session: SessionRecord;
  /** A per-client counter that increases with every connection. */
  readonly connection: number;
  readonly xid: number;
  readonly request: Request;
  readonly invokedMs: number;
  /** The last zxid that the session had seen when the request was sent. */
  readonly seenZxid: Zxid;
  /** When the reply arrived or the connection closed. */
  doneMs: number;
  /** The position in the arrival order of all clients' replies and events. */
  order?: number;
  outcome: Outcome;
}

export interface ReceivedEvent {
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

/** An established connection that closed without the client requesting it. */
export interface ConnectionLoss {
  readonly client: string;
  /** The address of the server. */
  readonly server: string;
  readonly sinceMs: number;
  readonly atMs: number;
}

export class ClientHistory {
  readonly operations: Operation[] = [];
  readonly sessions: SessionRecord[] = [];
  readonly events: ReceivedEvent[] = [];
  /** Protocol violations that clients observed. */
  readonly problems: string[] = [];
  readonly connections: ConnectionRecord[] = [];
  readonly losses: ConnectionLoss[] = [];
  /** Called for every reply as it arrives. */
  onReply: ((operation: Operation) => void) | null = null;
  private lastOrder = 0;

  nextOrder(): number {
    this.lastOrder += 1;
    return this.lastOrder;
  }

  recordReply(operation: Operation): void {
    operation.order = this.nextOrder();
    this.onReply?.(operation);
  }
}
