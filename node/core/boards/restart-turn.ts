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
  readonly dataLength: number;
}

/**
 * Whether the znode at LEASE_PATH shows a lease, which may have expired. A lease never changes the
 * data, so a first write that has added data is not one: up to 0.7.0, MQTT stored its id so.
 */
export function isLeased({ version, dataLength }: TurnZnode): boolean {
  return version % 2 !== 0 && !(version === 1 && dataLength > 0);
}

/** An interrupted command leaves its marker or lease behind, so these expire if unchanged. */
export class TurnWatch {
  private seen = { state: '', atMs: 0 };

  /** Call about once a second. */
  isTaken(nowMs: number, get: (path: string) => TurnZnode | undefined): boolean {
    const marker = get(MARKER_PATH)?.czxid;
    const lease = get(LEASE_PATH);
    const state = `${marker} ${lease?.version}`;
    if (state !== this.seen.state) this.seen = { state, atMs: nowMs };
    if ((get(TURN_PATH)?.numChildren ?? 0) > 0) return true;
    const isMarked = marker !== undefined || (lease !== undefined && isLeased(lease));
    return isMarked && nowMs - this.seen.atMs <= MARKER_TIMEOUT_MS;
  }
}
