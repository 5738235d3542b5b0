/** The dependencies and timeouts shared by the steps of a power command. */
import type { Clock } from '../../../node/core/clock.ts';
import type { Confirmations } from './confirmations.ts';
import type { EnsembleProbe } from './ensemble.ts';
import type { LivenessProbe } from './machine.ts';
import type { OffTimes } from './off-times.ts';
import type { RelayBank } from './relay-bank.ts';
import type { RemoteAgents } from './remote-agents.ts';

export interface SwitchContext {
  readonly ownSid: number;
  readonly clock: Clock;
  readonly relays: RelayBank;
  readonly times: OffTimes;
  readonly confirmations: Confirmations;
  readonly ensemble: EnsembleProbe;
  readonly others: RemoteAgents;
  readonly findMachine: (sid: number) => Promise<LivenessProbe>;
  /** The URL of the MQTT broker that switches a board, if it runs on that board. */
  readonly brokerOn: (sid: number) => Promise<string | null>;
  /** The id of a server's latest incarnation, as known to the local server. */
  readonly incarnationOf: (sid: number) => string | null;
  readonly timeouts: PowerTimeouts;
}

export interface PowerTimeouts {
  /** The polling interval. */
  readonly pollMs: number;
  /** How long a board must be unreachable to count as halted. Allows for its last disk writes. */
  readonly haltMs: number;
  /** systemd gives a service 90 seconds to stop. */
  readonly downMsMax: number;
  /** How long the cut of a halted board is retried. */
  readonly cutMsMax: number;
  /** How long the ensemble may take to notice that a board is offline. */
  readonly seenMsMax: number;
  /** Timeout from power-on until the server is online. */
  readonly startMsMax: number;
}

export const POWER_TIMEOUTS: PowerTimeouts = {
  pollMs: 500,
  haltMs: 10_000,
  downMsMax: 120_000,
  cutMsMax: 30_000,
  seenMsMax: 15_000,
  startMsMax: 180_000,
};

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve));
}

/** `40 s`, `10 min`, `2 h 30 min`. */
export function inWords(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const rest = minutes % 60;
  return `${Math.floor(minutes / 60)} h${rest === 0 ? '' : ` ${rest} min`}`;
}
