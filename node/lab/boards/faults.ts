/** What can be done to the boards of a lab, whatever their kind. Boards are named by their sid. */

export type Fault =
  /** All at one instant; the others hear nothing, not even a reset. Undone: the boards start. */
  | { readonly kind: 'power'; readonly sids: readonly number[] }
  /** The board runs on, and neither peers nor clients reach it. */
  | { readonly kind: 'cable'; readonly sids: readonly number[] }
  /** What `from` sends does not reach `to`. Clients reach all. */
  | { readonly kind: 'oneWay'; readonly from: readonly number[]; readonly to: readonly number[] }
  /** Nothing passes between two groups. Clients, and boards in no group, reach all. */
  | { readonly kind: 'partition'; readonly groups: readonly (readonly number[])[] }
  /** `kill -9` of the peer: its connections are closed at once. Undone: it starts. */
  | { readonly kind: 'kill'; readonly sids: readonly number[] }
  /** The peer stands still. Undone: it goes on where it was. */
  | { readonly kind: 'hang'; readonly sids: readonly number[] }
  /**
   * An orderly stop. Undone: the peer starts, so the two together are a restart. With `change` it
   * comes back as another program (an upgrade) or with another list of servers.
   */
  | { readonly kind: 'stop'; readonly sids: readonly number[]; readonly change?: Change }
  | { readonly kind: 'heat'; readonly sids: readonly number[]; readonly celsius: number }
  /** The date jumps, backwards if negative. Undone: it jumps back. */
  | { readonly kind: 'clock'; readonly sids: readonly number[]; readonly byMs: number }
  /** Undone: the card is repaired, and the board is started again. */
  | { readonly kind: 'readOnlyCard'; readonly sids: readonly number[] }
  /** Each flush takes `delayMs` longer. */
  | { readonly kind: 'slowCard'; readonly sids: readonly number[]; readonly delayMs: number }
  /**
   * From now on the card only pretends to store. Nothing shows until a `power` fault strikes while
   * this one lasts: the card then falls back to what it held when this one began.
   */
  | { readonly kind: 'forgetfulCard'; readonly sids: readonly number[] };

export type FaultKind = Fault['kind'];

/** This Picket, the version that `--other` names, or Apache ZooKeeper's server. */
export type Program = 'this' | 'other' | 'apache';

export interface Change {
  readonly program?: Program;
  /** The sids in the board's `server.N` lines. */
  readonly servers?: readonly number[];
}

/** The boards that a fault names. */
export function sidsOf(fault: Fault): readonly number[] {
  if (fault.kind === 'oneWay') return [...fault.from, ...fault.to];
  return fault.kind === 'partition' ? fault.groups.flat() : fault.sids;
}
