/** What the parts of a host are given, and what they have in common. */
import type { PeerConfig } from '../../node/config/peer-config.ts';
import type { Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import type { FactsWord, PeerWord, ReadingsWord } from '../../node/net/local/host-messages.ts';

/** The peer of this board, whoever has started it. */
export interface OwnPeer {
  /** What it has said last of itself and the others; null before it has said anything. */
  readonly word: PeerWord | null;
  /** Does nothing while the peer cannot be reached; it is told again when it can. */
  tell(word: ReadingsWord | FactsWord): void;
  /** The power of this board is about to go: the peer tells the others and stops. */
  powerFails(reason: string): void;
  /** Ends the peer in good order, so that a leader lets another lead first; it stays ended. */
  stop(): Promise<void>;
  /** After `stop`. False where somebody else has started the peer, and has to do it again. */
  startAgain(): boolean;
}

export interface HostContext {
  readonly config: PeerConfig;
  readonly clock: Clock;
  readonly log: Log;
  /** What lets hosts obey each other; undefined without `picket.cluster.keyFile`. */
  readonly clusterKey: Uint8Array | undefined;
  readonly peer: OwnPeer;
}

/** A part works from `start` to `stop`; the host goes on when one of them cannot start. */
export interface HostPart {
  /** Rejects with an error for people. */
  start(): Promise<void>;
  stop(): Promise<void>;
}
