/** The parts of a plan that describe repair, scrubbing and automatic voters. */
import type { PeerConfig, RepairConfig } from '../../../node/common/config/peer-config.ts';
import type { Strike } from '../reconfig-faults.ts';
import type { DamagedPart } from '../world/bit-rot.ts';

export interface VotersSetup {
  readonly max: 3 | 5;
  readonly delayMs: number;
  /** The rack of each board, by sid - 1. Empty for no failure domains. */
  readonly racks: readonly number[];
  readonly ineligibleSid?: number;
  /** This board lacks `picket.voters`, like one that has not been upgraded. */
  readonly outdatedSid?: number;
  /** A power cut erases the data of these boards. */
  readonly volatileSids?: readonly number[];
  /** Turns on checkers/standbys.ts, with this deadline. Only power and sensor faults may occur. */
  readonly replacementMs?: number;
}

export interface SelfCareSetup {
  readonly repair?: RepairConfig;
  /** Needs `reconfig` in the plan. */
  readonly voters?: VotersSetup;
}

/** Bit rot that stays until the server repairs it. */
export interface DamageFault {
  readonly kind: 'damage';
  readonly target: number | 'leader';
  readonly what: DamagedPart;
  readonly how: 'bit' | 'zeroed sector';
  readonly place: number;
  /** The board is off for `forMs`, and finds the damage at startup. Otherwise only a scrub can. */
  readonly cutsPower: boolean;
  /** The power fails after this many steps of the repair, and returns after `forMs`. */
  readonly cutAtStep?: number;
  /** What would let a server without data found an ensemble. The file comes with the power cut. */
  readonly lure?: 'initialize' | 'one-server file';
}

export type SelfCareFault =
  | DamageFault
  /** One read from the device returns wrong bytes. */
  | { readonly kind: 'misread'; readonly target: number | 'leader' }
  /** The board's peer ports drop new connections; it can still dial the others. */
  | { readonly kind: 'firewall'; readonly target: number | 'leader' }
  /** A fault at a step of the next voter change. */
  | { readonly kind: 'duringSwap'; readonly strike: Strike }
  /** A blackout, after which the observers start with empty cards, `forMs` before the voters. */
  | { readonly kind: 'wipeObservers' };

export function selfCareLines({ voters }: SelfCareSetup): string[] {
  if (voters === undefined) return [];
  const domains = voters.racks.map((rack, index) => `picket.domain.${index + 1}=rack=r${rack}`);
  return ['db.autocreate=false', ...domains];
}

/** Bypasses zoo.cfg, where `picket.voters` needs the TLS that the simulator lacks. */
export function withSelfCare(config: PeerConfig, { repair, voters }: SelfCareSetup): PeerConfig {
  const { sid } = config;
  const base = { ...config, repair: repair ?? config.repair };
  if (voters === undefined || sid === voters.outdatedSid) return base;
  const { max, delayMs, ineligibleSid } = voters;
  return { ...base, voters: { max, delayMs, isEligible: sid !== ineligibleSid } };
}
