/** The parts of a plan that concern applications. */

export interface ApplicationSetup {
  readonly count: number;
  /** A quorum stays healthy, so the time limits apply throughout, and not only after the faults. */
  readonly hasHealthyQuorum: boolean;
}

/** An index, or the latest holder of the lock. */
export type Victim = number | 'holder';

export type ApplicationFault = {
  readonly kind: 'application';
  readonly victim: Victim;
} /** Its process is stopped, its machine is suspended, or it reaches no server. */ & (
  | { readonly how: 'freezes' | 'is suspended' | 'is cut off' }
  /** It cannot reach its server, and what it has sent there arrives when the fault ends. */
  | { readonly how: 'sends late' }
  /** Its server's replies are lost. Just after it has moved, one board or all lose power. */
  | {
      readonly how: 'is hit again';
      readonly second: 'server' | 'leader' | 'all';
      readonly afterMs: number;
    }
  /** Its server's board loses power, or the server is stopped with SIGSTOP. */
  | { readonly how: 'loses its server' | 'has a frozen server' }
  /** Its server's link is slow, unless that is the leader. */
  | { readonly how: 'has a slow server'; readonly bytesPerMs: number }
  /** A client of its server or of the leader keeps `window` of its `count` writes in flight. */
  | {
      readonly how: 'has a greedy neighbor';
      readonly isOnLeader: boolean;
      readonly count: number;
      readonly window: number;
      readonly bytes: number;
    }
  /** Server `sid` restarts, and from then on grants only this session timeout. */
  | { readonly how: 'meets other settings'; readonly sid: number; readonly timeoutMs: number }
);
