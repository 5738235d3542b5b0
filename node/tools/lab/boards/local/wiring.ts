/** Computes network reachability and speed from all active faults, which may overlap. */
import type { Fault } from '../faults.ts';
import { computeLinkSpeeds, type LinkSpeed } from '../speed/link-speed.ts';

/** Pseudo-sid that represents the clients. */
export const CLIENTS = 0;

/** One direction of a link, in which all packets are dropped. */
export type Cut = readonly [from: number, to: number];

export interface Wiring {
  /** Boards without power or without a network cable. */
  readonly unplugged: ReadonlySet<number>;
  readonly cuts: readonly Cut[];
  readonly speeds: ReadonlyMap<number, LinkSpeed>;
}

export function computeWiring(faults: readonly Fault[]): Wiring {
  const unplugged = faults.flatMap((fault) => {
    return fault.kind === 'power' || fault.kind === 'cable' ? fault.sids : [];
  });
  return {
    unplugged: new Set(unplugged),
    cuts: faults.flatMap(cutsOf),
    speeds: computeLinkSpeeds(faults),
  };
}

export function isLinkUp({ unplugged, cuts }: Wiring, from: number, to: number): boolean {
  if (unplugged.has(from) || unplugged.has(to)) return false;
  return !cuts.some((cut) => cut[0] === from && cut[1] === to);
}

function cutsOf(fault: Fault): Cut[] {
  if (fault.kind === 'oneWay') return crossProduct(fault.from, fault.to);
  if (fault.kind !== 'partition') return [];
  const { groups } = fault;
  return groups.flatMap((group, index) => crossProduct(group, groups.toSpliced(index, 1).flat()));
}

function crossProduct(senders: readonly number[], receivers: readonly number[]): Cut[] {
  return senders.flatMap((from) => receivers.map((to): Cut => [from, to]));
}
