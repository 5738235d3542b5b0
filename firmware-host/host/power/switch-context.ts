/** The dependencies and timeouts shared by the steps of a power command. */
import type { Clock } from '../../../node/core/clock.ts';
import type { Confirmations } from './confirmations.ts';

import type { LivenessProbe } from './liveness-probe.ts';
import type { RelayBank } from './relay-bank.ts';
import type { RemoteAgents } from './remote-agents.ts';
import type { RestoreScheduler } from './restore-scheduler.ts';

export interface SwitchContext {
  readonly ownSid: number;
  readonly clock: Clock;
  readonly relays: RelayBank;
  readonly scheduler: RestoreScheduler;
  readonly confirmations: Confirmations;
  readonly ensemble: EnsembleProbe;
  readonly agents: RemoteAgents;
  readonly createLivenessProbe: (sid: number) => Promise<LivenessProbe>;
  /** The URL of the relay's MQTT broker if it runs on the board being switched; otherwise null. */
  readonly findBrokerOnBoard: (sid: number) => Promise<string | null>;
  /** The id of a server's latest incarnation, as known to the local server. */
  readonly incarnationOf: (sid: number) => string | null;
  readonly timeouts: PowerTimeouts;
}

/** The ensemble's view of its boards, supplied by the code that creates the host agent. */
export interface EnsembleProbe {
  /** The result of `picket spare`. */
  checkSpare(sid: number): Promise<SpareVerdict>;
  probe(sid: number): Promise<BoardProbeResult>;
}

export interface SpareVerdict {
  /** The board is safe to take down. */
  readonly isSpare: boolean;
  /** User-facing sentences: which servers would remain, or why the board is needed. */
  readonly text: string;
}

/** The state of a board as observed over the network. */
export interface BoardProbeResult {
  /** Its server responds. */
  readonly isResponding: boolean;
  /** Whether the other servers report it as online; null while none of them has a leader. */
  readonly isOnline: boolean | null;
  /** Its server is not a member, so the other servers will never report it as online. */
  readonly isUnlisted?: boolean;
  /** All other servers that are offline. */
  readonly offline: readonly number[];
}

export interface PowerTimeouts {
  readonly pollMs: number;
  /** How long a board must be unreachable to count as shut down. Covers its last disk writes. */
  readonly haltMs: number;
  /** How long a shutdown may take. systemd alone gives a service 90 seconds to stop. */
  readonly shutdownMsMax: number;
  /** How long to keep trying to cut the power to a board that has shut down. */
  readonly cutMsMax: number;
  /** How long the ensemble may take to notice that a board is offline. */
  readonly detectionMsMax: number;
  /** Timeout from power-on until the server is online. */
  readonly startMsMax: number;
}

export const POWER_TIMEOUTS: PowerTimeouts = {
  pollMs: 500,
  haltMs: 10_000,
  shutdownMsMax: 120_000,
  cutMsMax: 30_000,
  detectionMsMax: 15_000,
  startMsMax: 180_000,
};

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve));
}

/** Formats a duration, for example `40 s`, `10 min` or `2 h 30 min`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const extraMinutes = minutes % 60;
  return `${Math.floor(minutes / 60)} h${extraMinutes === 0 ? '' : ` ${extraMinutes} min`}`;
}
