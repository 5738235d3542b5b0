/** The znodes of the turn to restart (tools/cli/restart/turn.ts), and how a server reads them. */

export const TURN_PATH = '/zookeeper/picket-restart';
export const MARKER_PATH = '/zookeeper/picket-stopping';
export const LEASE_PATH = '/zookeeper';
/** A stop must be ordered this soon after its marker was requested, or not at all. */
export const ORDER_TIMEOUT_MS = 5000;
/** Also covers TimeoutStopSec of picket.service, and the time until the leader notices. */
export const MARKER_TIMEOUT_MS = ORDER_TIMEOUT_MS + 40_000;

export interface TurnZnode {
  readonly czxid: number;
  readonly version: number;
  readonly numChildren: number;
}

/** An interrupted command leaves its marker or lease behind, so these expire if unchanged. */
export class TurnWatch {
  private seen = { state: '', atMs: 0 };

  /** Call about once a second. */
  isTaken(nowMs: number, get: (path: string) => TurnZnode | undefined): boolean {
    const marker = get(MARKER_PATH)?.czxid;
    const version = get(LEASE_PATH)?.version ?? 0;
    const state = `${marker} ${version}`;
    if (state !== this.seen.state) this.seen = { state, atMs: nowMs };
    if ((get(TURN_PATH)?.numChildren ?? 0) > 0) return true;
    const isMarked = marker !== undefined || version % 2 !== 0;
    return isMarked && nowMs - this.seen.atMs <= MARKER_TIMEOUT_MS;
  }
}
