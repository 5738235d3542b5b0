/** Network and storage, the parts that differ between process boards and virtual boards. */
import type { NetAddress } from '../../../../server/net/sockets.ts';
import type { Command } from '../commands.ts';
import type { Wiring } from './wiring.ts';

export interface Hardware {
  build(sids: readonly number[], portKeys: readonly string[]): Promise<void>;
  /** The address at which `from` reaches `to`. If they are the same board, its listen address. */
  peerAddress(from: number, to: number): PeerAddress;
  /**
   * For the board `from`, maps each port of another server to the port of its relay (a socket
   * proxy). Needed if `peerAddress` bypasses the relays: see ../preload/redirect-peers.ts.
   */
  hiddenRelays?(from: number): Readonly<Record<number, number>>;
  /** Indexed by `zoo.cfg` key, including `clientPort`. */
  clientPorts(sid: number): ReadonlyMap<string, ClientPort>;
  /** Wraps `command` so that it runs on a board. */
  wrapCommand(sid: number, command: Command): Command;
  /** Translates a path on the boards to a path that this process can open. */
  localPath(file: string): string;
  connect(wiring: Wiring): Promise<void>;
  /** Called once the board is disconnected and its server suspended. Must call `killServer`. */
  cutPower(sid: number, killServer: () => Promise<void>): Promise<void>;
  /** Controls the boards' disks. Undefined if the boards have no separate file systems. */
  readonly cards?: Cards;
  close(): void;
}

export interface Cards {
  /** See `Layout.hasTimedCards`. */
  readonly areTimed: boolean;
  flush(sid: number): Promise<void>;
  makeReadOnly(sid: number): Promise<void>;
  /** The server must have exited. */
  repair(sid: number): Promise<void>;
}

export interface PeerAddress {
  readonly host: string;
  readonly quorumPort: number;
  readonly electionPort: number;
}

export interface ClientPort {
  /** The address on which the server listens. */
  readonly listenAddress: NetAddress;
  /** The address to which clients connect. */
  readonly connectAddress: NetAddress;
}
