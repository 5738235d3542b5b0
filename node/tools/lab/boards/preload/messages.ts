/** IPC messages between the lab and the module that it preloads into each server. */
import type { Notification } from '../../../../core/zab/election/vote.ts';

/** The environment variable that holds a `PreloadSetup` as JSON. */
export const SETUP_ENV = 'PICKET_LAB_BOARD';

export interface PreloadSetup {
  readonly dataDir: string;
  /** The directory with the board's fake sensor files. */
  readonly sensors: string;
  /** See ../speed/card-speed.ts. */
  readonly speedFile: string;
  readonly memoryBytes?: number | undefined;
  readonly condition: BoardCondition;
  /** Maps other servers' ports to the lab's socket proxies: see `Hardware.hiddenRelays`. */
  readonly relays: Readonly<Record<number, number>>;
  /** Null if votes are not captured. */
  readonly election: ElectionPorts | null;
}

/** The lab resends the condition whenever it changes. */
export interface BoardCondition {
  readonly clockAheadMs: number;
  readonly isReadOnly: boolean;
}

export interface ElectionPorts {
  readonly ownPort: number;
  /** The sid for each `host:port`. */
  readonly sids: Readonly<Record<string, number>>;
}

export interface VoteMessage {
  readonly machineMs: number;
  readonly from: number;
  readonly notification: Notification;
}

/** A monotonic clock shared by all local processes. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
