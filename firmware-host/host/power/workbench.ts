/** What the steps of switching work with. */
import type { Clock } from '../../../node/core/clock.ts';
import type { Ensemble } from './ensemble.ts';
import type { Machine } from './machine.ts';
import type { OffTimes } from './off-times.ts';
import type { OtherHosts } from './other-hosts.ts';
import type { Refusals } from './refusals.ts';
import type { RelayBank } from './relay-bank.ts';

export interface Workbench {
  readonly ownSid: number;
  readonly clock: Clock;
  readonly relays: RelayBank;
  readonly times: OffTimes;
  readonly refusals: Refusals;
  readonly ensemble: Ensemble;
  readonly others: OtherHosts;
  readonly findMachine: (sid: number) => Promise<Machine>;
  /** The URL of the MQTT broker that switches a board, if it runs on that board. */
  readonly brokerOn: (sid: number) => Promise<string | null>;
  /** The name of the last run of a board's peer, as the peer of this board knows it. */
  readonly runOf: (sid: number) => string | null;
  readonly paces: Paces;
}

export interface Paces {
  /** Between two looks. */
  readonly lookMs: number;
  /** How long a board must have been silent before it counts as down: it writes its last blocks. */
  readonly haltMs: number;
  /** systemd gives a service 90 seconds to stop. */
  readonly downMsMax: number;
  /** How long the cut of a halted board is retried. */
  readonly cutMsMax: number;
  /** How long the ensemble may take to see that a board has gone. */
  readonly seenMsMax: number;
  /** From power to a peer at work. */
  readonly startMsMax: number;
}

export const PACES: Paces = {
  lookMs: 500,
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
