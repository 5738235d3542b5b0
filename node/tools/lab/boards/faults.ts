/** The faults that the lab can inject, for all kinds of board. Boards are identified by sid. */

export type Fault =
  /** Simultaneous power loss; other boards receive nothing, not even a TCP reset. Undo: boot. */
  | { readonly kind: 'power'; readonly sids: readonly number[] }
  /** Pulled cable: the board keeps running but is unreachable for servers and clients. */
  | { readonly kind: 'cable'; readonly sids: readonly number[] }
  /** Drops traffic from `from` to `to`. Clients still reach all boards. */
  | { readonly kind: 'oneWay'; readonly from: readonly number[]; readonly to: readonly number[] }
  /** Drops traffic between groups. Clients and ungrouped boards still reach all boards. */
  | { readonly kind: 'partition'; readonly groups: readonly (readonly number[])[] }
  /** `kill -9` of the server, which closes its connections immediately. Undo: start it. */
  | { readonly kind: 'kill'; readonly sids: readonly number[] }
  /** Suspends the server process. Undo: resume it. */
  | { readonly kind: 'hang'; readonly sids: readonly number[] }
  /** Graceful stop. Undo: restart the server with `change` (another program or server list). */
  | { readonly kind: 'stop'; readonly sids: readonly number[]; readonly change?: ServerChange }
  | { readonly kind: 'heat'; readonly sids: readonly number[]; readonly celsius: number }
  /** The wall clock jumps, backward if negative. Undo: jump back. */
  | { readonly kind: 'clock'; readonly sids: readonly number[]; readonly byMs: number }
  /** Undo: repair the SD card and reboot the board. */
  | { readonly kind: 'readOnlyCard'; readonly sids: readonly number[] }
  /** Kills the server and flips a bit in its journal. Undo: start it, with the damage. */
  | { readonly kind: 'damage'; readonly sids: readonly number[] }
  /** Each flush takes `delayMs` longer. */
  | { readonly kind: 'slowCard'; readonly sids: readonly number[]; readonly delayMs: number }
  /** Limits how fast the SD card writes. */
  | { readonly kind: 'cardRate'; readonly sids: readonly number[]; readonly bytesPerSecond: number }
  /** No flush completes. Undo it before stopping the server, which may be unable to exit. */
  | { readonly kind: 'busyCard'; readonly sids: readonly number[] }
  /** Limits each direction of a board's link, which servers and clients share. */
  | { readonly kind: 'linkRate'; readonly sids: readonly number[]; readonly bytesPerSecond: number }
  /** Delays each direction of a board's link at random. */
  | { readonly kind: 'jitter'; readonly sids: readonly number[]; readonly medianMs: number }
  /**
   * The SD card acknowledges writes without persisting them. If a `power` fault occurs while this
   * fault is active, the card reverts to its contents at the start of this fault.
   */
  | { readonly kind: 'forgetfulCard'; readonly sids: readonly number[] };

export type FaultKind = Fault['kind'];

/** These faults take a server offline for as long as they last. */
export const OUTAGES: readonly FaultKind[] = ['power', 'cable', 'kill', 'stop', 'hang'];

/** This version of Picket, the version given with `--other`, or Apache ZooKeeper. */
export type Program = 'this' | 'other' | 'apache';

export interface ServerChange {
  readonly program?: Program;
  /** The sids in the board's `server.N` lines. */
  readonly servers?: readonly number[];
}

export function sidsOf(fault: Fault): readonly number[] {
  if (fault.kind === 'oneWay') return [...fault.from, ...fault.to];
  return fault.kind === 'partition' ? fault.groups.flat() : fault.sids;
}
