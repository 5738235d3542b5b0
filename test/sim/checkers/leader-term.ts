/** What a leader can know about its learners, from its connections and on its own clock. */
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { counterOf } from '../../../node/core/zxid.ts';
import { POLL_MS } from '../../../node/server/runtime/board/board-reports.ts';
import type { SimBoard } from '../world/sim-board.ts';

/** A leader only polls its learners, so it may miss a shorter presence. */
const STEADY_MS = POLL_MS + 100;
const SILENCE_MS = 400;

interface Connection {
  readonly sid: number;
  hasVote: boolean;
  syncedMs: number | null;
  /** Since when it has been heard without a gap. */
  presentMs: number;
  heardMs: number;
}

export class Term {
  readonly leader: SimBoard;
  private startMs = 0;
  private readonly connections = new Map<number, Connection>();
  /** When each learner was last steady. */
  private readonly steadyMs = new Map<number, number>();

  constructor(leader: SimBoard) {
    this.leader = leader;
  }

  step(input: Input, outputs: readonly Output[]): void {
    if (input.type === 'linkDown') this.connections.delete(input.link);
    else if (input.type === 'message') this.receive(input.link, input.message);
    for (const output of outputs) {
      if (output.type === 'close') this.connections.delete(output.link);
      else if (output.type === 'role') this.startMs = this.nowMs;
      else if (output.type === 'send' && output.message.type === 'upToDate') {
        const connection = this.connections.get(output.link);
        if (connection !== undefined) connection.syncedMs = this.nowMs;
      }
    }
  }

  /** Whether the leader may take the server for online. */
  isSynced(sid: number): boolean {
    return sid === this.leader.sid || this.syncedForMs(sid) >= 0;
  }

  /** Whether the leader must take the server for online. */
  isSteady(sid: number): boolean {
    const isHeard = this.nowMs - (this.steadyMs.get(sid) ?? 0) < SILENCE_MS;
    return sid === this.leader.sid || (isHeard && this.syncedForMs(sid) >= STEADY_MS);
  }

  /** -1 without a synchronized connection. */
  syncedForMs(sid: number): number {
    const syncedMs = [...this.connections.values()].findLast((it) => it.sid === sid)?.syncedMs;
    return syncedMs == null ? -1 : this.nowMs - syncedMs;
  }

  /** The longest that the leader can have missed the server. */
  absentForMs(sid: number): number {
    return this.nowMs - Math.max(this.startMs, this.steadyMs.get(sid) ?? 0);
  }

  private get nowMs(): number {
    return this.leader.clock.monotonicMs();
  }

  private receive(link: number, message: ZabMessage): void {
    if (message.type === 'learnerInfo') {
      const { sid, hasVote = true } = message;
      this.connections.set(link, { sid, hasVote, syncedMs: null, presentMs: 0, heardMs: 0 });
    }
    const connection = this.connections.get(link);
    if (connection?.syncedMs == null) return;
    connection.hasVote ||= message.type === 'ack' && counterOf(message.zxid) > 0;
    const { nowMs } = this;
    if (!connection.hasVote || nowMs - connection.heardMs > SILENCE_MS)
      connection.presentMs = nowMs;
    connection.heardMs = nowMs;
    if (nowMs - connection.presentMs >= STEADY_MS) this.steadyMs.set(connection.sid, nowMs);
  }
}
