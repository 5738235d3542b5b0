/** The parts of a plan that concern applications. */

export const STOCK_NAMES = ['java', 'kazoo', 'rust'] as const;
export type StockName = (typeof STOCK_NAMES)[number];

export interface ApplicationSetup {
  readonly count: number;
  /** A quorum stays healthy, so the time limits apply throughout, and not only after the faults. */
  readonly hasHealthyQuorum: boolean;
  /** One program on each stock client also runs, and the library's holders write more. */
  readonly hasStockClients?: boolean;
  /** The election follows the contenders' health. With `only`, the plan has no other faults. */
  readonly health?: 'also' | 'only';
}

/** An index or a lock holder among the library's applications, or a program on a stock client. */
export type Victim = number | 'holder' | 'leader' | StockName | 'stock holder';

/** A server stalls for `stallMs`, once in `everyMs`. */
export interface Stalls {
  /** The client's server, which is the one that stalls, unless the leader is named too. */
  readonly on: 'leader' | 'follower' | 'follower of a stalling leader';
  readonly stallMs: number;
  readonly everyMs: number;
  /** The client, its server and the one that stalls reach only each other. */
  readonly isUnplugged: boolean;
}

export type ApplicationFault = {
  readonly kind: 'application';
  readonly victim: Victim;
} /** Its process is stopped, its machine is suspended, or it reaches no server. */ & (
  | { readonly how: 'freezes' | 'is suspended' | 'is cut off' }
  /** These need `health`. */
  | { readonly how: 'fails its check' | 'hangs in its check' | 'has a hot board' }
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
  /** Only for stock clients. An idle one sends nothing but pings. */
  | ({ readonly how: 'meets stalls'; readonly isIdle: boolean } & Stalls)
  /** Only for stock clients: see `StockFault.strandWrite`. */
  | { readonly how: 'strands a write'; readonly lateMs: number }
  /** Server `sid` restarts, and from then on grants only this session timeout. */
  | { readonly how: 'meets other settings'; readonly sid: number; readonly timeoutMs: number }
);
