/** What differs between the two kinds of board on this machine: their network and their cards. */
import type { HostPort } from '../../../net/sockets.ts';
import type { Command } from '../commands.ts';
import type { Wiring } from './wiring.ts';

export interface Hardware {
  build(sids: readonly number[], portKeys: readonly string[]): Promise<void>;
  /** Where board `from` finds the peer of `to`; with `from === to`, where that peer listens. */
  peerAddress(from: number, to: number): PeerAddress;
  /** By key of `zoo.cfg`, `clientPort` among them. */
  clientPorts(sid: number): ReadonlyMap<string, ClientPort>;
  /** The command that runs `command` on a board. */
  onBoard(sid: number, command: Command): Command;
  /** Where this process finds what the boards know as `file`. */
  reach(file: string): string;
  connect(wiring: Wiring): Promise<void>;
  /** The board is silent and its peer stands still. `killPeer` is called at the right moment. */
  cutPower(sid: number, killPeer: () => Promise<void>): Promise<void>;
  /** Missing where boards have no file system of their own. */
  readonly cards?: Cards;
  close(): void;
}

export interface Cards {
  flush(sid: number): Promise<void>;
  turnReadOnly(sid: number): Promise<void>;
  /** The peer has ended. */
  repair(sid: number): Promise<void>;
}

export interface PeerAddress {
  readonly host: string;
  readonly quorumPort: number;
  readonly electionPort: number;
}

export interface ClientPort {
  /** Where the peer listens. */
  readonly inner: HostPort;
  /** Where clients connect. */
  readonly outer: HostPort;
}
