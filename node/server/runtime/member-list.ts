/**
 * Applies the current ensemble configuration to a running server. It updates the server's ports,
 * the addresses of its peers, the config znode, and the `PeerConfig` that all components read.
 */
import {
  describeMove,
  describeOverride,
  matchesFile,
  memberLines,
  replaceCommand,
  withMembers,
} from '../../common/config/members-in-force.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { CONFIG_PATH } from '../../core/tree/special-znodes.ts';
import { type Configuration, findServer } from '../../core/zab/membership/configuration.ts';
import type { Configurations } from '../../core/zab/membership/configurations.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { withVersion } from '../../core/zab/voter-list.ts';
import type { Replica } from '../../storage/replica/replica.ts';
import type { ClientPort } from '../net/client/client-port.ts';
import { isName } from '../net/listen-address.ts';
import type { Network } from '../net/network.ts';
import { formatAddress } from '../net/sockets.ts';
import type { EnsembleNet } from './ensemble-net.ts';
import { hasMovedAway, hasMovedHere, isOwnHost, listMoves, type Move } from './moved-servers.ts';

export interface MemberListParts {
  /** As read from zoo.cfg. */
  readonly file: PeerConfig;
  /** The server's copy of `file`. It is updated in place. */
  readonly config: PeerConfig;
  readonly zab: Pick<ZabPeer, 'isObserver' | 'isServing'>;
  readonly configurations: Configurations;
  readonly net: EnsembleNet;
  readonly clientPort: ClientPort;
  readonly replica: Replica;
  readonly log: Log;
  readonly network: Network;
  readonly timers: Timers;
}

const LOCATE_INTERVAL_MS = 1000;

export class MemberList {
  private readonly parts: MemberListParts;
  /** The latest version of zoo.cfg. */
  file: PeerConfig;
  private appliedConfiguration: Configuration | null;
  /** The members that are at their address in zoo.cfg instead of the stored one. */
  private moves: readonly Move[] = [];
  /**
   * The stored host under which this server last took part in the ensemble. If its id has been
   * given another host since, it may have been replaced, and must not return at its old address.
   */
  private servedHost: string | undefined;
  /** The host of this server's line in zoo.cfg, once it is known to be this machine. */
  private ownHostInFile: string | undefined;
  /** The stored lines whose address was tested while the member's election link was up. */
  private readonly testedLines = new WeakSet<ServerSpec>();
  /** Null unless `locate` is scheduled or running. */
  private cancelLocate: Cancel | null = null;
  private askedCount = 0;
  private isClosed = false;

  constructor(parts: MemberListParts) {
    this.parts = parts;
    this.file = parts.file;
    this.appliedConfiguration = parts.configurations.file;
    const { committed, startedInSync } = parts.configurations;
    if (startedInSync) this.servedHost = findServer(committed, parts.file.sid)?.host;
    this.update();
    this.updateZnode();
  }

  /** Null until the ensemble is reconfigured; until then, the server lines of zoo.cfg apply. */
  get reconfigured(): { version: string; matchesFile: boolean; isMember: boolean } | null {
    const { config, configurations } = this.parts;
    const { committed, isReconfigured } = configurations;
    if (!isReconfigured) return null;
    return {
      version: committed.configVersion.toString(16),
      matchesFile: matchesFile(this.file, committed),
      isMember: findServer(committed, config.sid) !== undefined,
    };
  }

  /** The ports in this server's own line in zoo.cfg, and the host if the server can move there. */
  get portsInFile(): { quorumPort: number; electionPort: number; host?: string } {
    const {
      quorumPort = 0,
      electionPort = 0,
      host = '',
    } = findServer(this.file, this.file.sid) ?? {};
    return { quorumPort, electionPort, ...(host === this.ownHostInFile && { host }) };
  }

  /** The remedy if this machine has its address in zoo.cfg, but waits for the stored one. */
  get moveAdvice(): string | null {
    const own = this.possibleMoves.find(({ stored }) => stored.sid === this.file.sid);
    if (own === undefined || own.inFile.host !== this.ownHostInFile) return null;
    return `if this server has moved, run on a serving board: ${replaceCommand(own.inFile)}`;
  }

  get text(): string {
    return this.parts.configurations.committed.text;
  }

  /**
   * Applies the failure domains from a changed zoo.cfg. Its server lines matter only where a stored
   * address does not work.
   */
  reload(file: PeerConfig): void {
    this.file = file;
    Object.assign(this.parts.config, { domains: file.domains });
    this.scheduleLocate(0);
  }

  close(): void {
    this.isClosed = true;
    this.cancelLocate?.();
  }

  /** Call when the membership or this server's role has changed. */
  update(): void {
    const { config, zab, configurations, net, clientPort, log } = this.parts;
    const { committed } = configurations;
    if (zab.isServing) this.servedHost = findServer(committed, config.sid)?.host;
    const located = (server: ServerSpec): ServerSpec => {
      const move = this.moves.find(({ stored }) => isSameHost(stored, server));
      return move === undefined ? server : { ...move.inFile, role: server.role };
    };
    const servers = committed.servers.map(located);
    if (committed !== this.appliedConfiguration) {
      const isNew = this.appliedConfiguration !== null;
      this.appliedConfiguration = committed;
      Object.assign(config, withMembers(config, { ...committed, servers }));
      clientPort.listener.moveTo(config.clientPortAddress ?? '', config.clientPort);
      const override = describeOverride(this.file, committed);
      if (override !== null && isNew)
        log.warn(override, { lines: memberLines(committed).join(' ') });
      this.scheduleLocate(0);
    }
    Object.assign(config, { isObserver: zab.isObserver });
    // A new voter may have to lead before its addition is committed, so it listens at the address
    // in the pending configuration.
    const own = configurations.knownServers(true).find(({ sid }) => sid === config.sid);
    const known = configurations.knownServers(zab.isServing).map(located);
    net.setServers(known, servers, own && located(own));
  }

  /** Writes the current configuration to the config znode, unless a transaction already has. */
  updateZnode(): void {
    const { configurations, replica } = this.parts;
    const { committed, isReconfigured, visibleVersion } = configurations;
    const { tree } = replica;
    if (isReconfigured && (tree.get(CONFIG_PATH)?.mzxid ?? 0) >= committed.configVersion) return;
    tree.setConfig(withVersion(committed.text, visibleVersion), visibleVersion);
  }

  private get possibleMoves(): Move[] {
    const { committed, isReconfigured } = this.parts.configurations;
    return isReconfigured ? listMoves(committed.servers, this.file.servers) : [];
  }

  private scheduleLocate(delayMs: number): void {
    if (this.isClosed || this.cancelLocate !== null) return;
    if (this.moves.length === 0 && this.possibleMoves.length === 0) return;
    this.cancelLocate = this.parts.timers.after(delayMs, async () => {
      await this.locate();
      this.cancelLocate = null;
      this.scheduleLocate(LOCATE_INTERVAL_MS);
    });
  }

  /** Finds out which members have moved, and applies their addresses. */
  private async locate(): Promise<void> {
    const { config, configurations, net, zab, log } = this.parts;
    const { committed } = configurations;
    const possible = this.possibleMoves;
    const own = possible.find(({ stored }) => stored.sid === config.sid);
    const isFileNewer = own !== undefined && (await this.hasMoved(own));
    const context = { ...this.parts, members: committed.servers, isFileNewer };
    const verdicts = await Promise.all(
      possible.map(async (move) => {
        if (move === own) return isFileNewer;
        const { sid } = move.stored;
        const conflict = net.election.idConflicts.find((it) => it.sid === sid);
        const isFound = net.election.isUp(sid) && conflict === undefined;
        if (isFound && this.isApplied(move)) return true;
        // Another member has been found at the stored address, so any link to it is that one's.
        if (this.moves.some(({ inFile }) => isSameAddress(inFile, move.stored)))
          return await hasMovedAway(move, { ...context, isFileNewer: true });
        // A link alone does not prove the stored address: a joining server dials the file's first.
        if (isFound && !isFileNewer && zab.isServing) {
          if (this.testedLines.has(move.stored)) return false;
          this.testedLines.add(move.stored);
        }
        // After a swap both addresses answer. The member's own connection shows which is right.
        const isSwapped =
          isTaken(move, possible) &&
          (this.isApplied(move) ||
            conflict?.from === formatAddress(move.inFile.host, move.inFile.electionPort));
        return await hasMovedAway(move, { ...context, isFileNewer: isFileNewer || isSwapped });
      }),
    );
    if (this.isClosed || committed !== configurations.committed) return;
    const moves = possible.filter((_, index) => verdicts[index]);
    const added = moves.filter((move) => !this.isApplied(move));
    if (added.length === 0 && moves.length === this.moves.length) return;
    for (const { stored, inFile } of added) log.warn(describeMove(stored, inFile));
    this.moves = moves;
    this.appliedConfiguration = null;
    this.update();
    // After a swap, a link that was dialed at the stored address leads to another member.
    for (const move of added) if (isTaken(move, possible)) net.election.disconnect(move.stored.sid);
  }

  private async hasMoved(own: Move): Promise<boolean> {
    const { net, network } = this.parts;
    const { stored, inFile } = own;
    if (inFile.host !== this.ownHostInFile && (await isOwnHost(inFile.host, network)))
      this.ownHostInFile = inFile.host;
    if (stored.host !== this.servedHost) {
      if (!net.isOpen && inFile.host === this.ownHostInFile) this.askWhetherStored(own);
      return false;
    }
    // One failed lookup must not move ports that work.
    if (isName(stored.host) && net.isOpen && !this.isApplied(own)) return false;
    return await hasMovedHere(own, network);
  }

  /**
   * A server without ports receives no votes, and so misses the reconfiguration that stores its new
   * address. It asks the members in turn.
   */
  private askWhetherStored({ stored, inFile }: Move): void {
    const { net, configurations } = this.parts;
    const others = configurations.knownServers(false).filter(({ sid }) => sid !== stored.sid);
    const member = others[this.askedCount++ % others.length];
    if (member === undefined) return;
    net.ensembleProbe.askStoredHost(member.sid, (answer) => {
      if (answer?.host === inFile.host && answer.version > configurations.committed.configVersion)
        this.servedHost = stored.host;
    });
  }

  private isApplied({ stored, inFile }: Move): boolean {
    return this.moves.some((it) => isSameHost(it.stored, stored) && isSameHost(it.inFile, inFile));
  }
}

/** Whether zoo.cfg gives the stored host to another member. */
function isTaken({ stored }: Move, moves: readonly Move[]): boolean {
  return moves.some(({ inFile }) => inFile.host === stored.host);
}

function isSameAddress(a: ServerSpec, b: ServerSpec): boolean {
  return a.host === b.host && a.electionPort === b.electionPort;
}

function isSameHost(a: ServerSpec, b: ServerSpec): boolean {
  return a.sid === b.sid && a.host === b.host;
}
