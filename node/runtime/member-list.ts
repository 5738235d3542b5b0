/**
 * Applies the current ensemble configuration to a running server. It updates the server's ports,
 * the addresses of its peers, the config znode, and the `PeerConfig` that all components read.
 */
import { describeOverride, memberLines, withMembers } from '../config/members-in-force.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import type { Log } from '../core/log-sink.ts';
import { CONFIG_PATH } from '../core/tree/special-znodes.ts';
import {
  type Configuration,
  findServer,
  haveSameMembers,
} from '../core/zab/membership/configuration.ts';
import type { Configurations } from '../core/zab/membership/configurations.ts';
import type { ZabPeer } from '../core/zab/peer.ts';
import { withVersion } from '../core/zab/voter-list.ts';
import type { ClientPort } from '../net/client/client-port.ts';
import type { Replica } from '../replica/replica.ts';
import type { EnsembleNet } from './ensemble-net.ts';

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
}

export class MemberList {
  private readonly parts: MemberListParts;
  /** The latest version of zoo.cfg. */
  file: PeerConfig;
  private appliedConfiguration: Configuration;

  constructor(parts: MemberListParts) {
    this.parts = parts;
    this.file = parts.file;
    this.appliedConfiguration = parts.configurations.file;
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
      matchesFile: haveSameMembers(this.file, committed),
      isMember: findServer(committed, config.sid) !== undefined,
    };
  }

  /** The ports in this server's own line in zoo.cfg. */
  get portsInFile(): { quorumPort: number; electionPort: number } {
    const { quorumPort = 0, electionPort = 0 } = findServer(this.file, this.file.sid) ?? {};
    return { quorumPort, electionPort };
  }

  get text(): string {
    return this.parts.configurations.committed.text;
  }

  /**
   * Applies the failure domains from a changed zoo.cfg. Its server lines are not applied, only
   * compared with the current configuration.
   */
  reload(file: PeerConfig): void {
    this.file = file;
    Object.assign(this.parts.config, { domains: file.domains });
  }

  /** Call when the membership or this server's role has changed. */
  update(): void {
    const { config, zab, configurations, net, clientPort, log } = this.parts;
    const { committed } = configurations;
    if (committed !== this.appliedConfiguration) {
      this.appliedConfiguration = committed;
      Object.assign(config, withMembers(config, committed));
      clientPort.listener.moveTo(config.clientPortAddress ?? '', config.clientPort);
      const override = describeOverride(this.file, committed);
      if (override !== null) log.warn(override, { lines: memberLines(committed).join(' ') });
    }
    Object.assign(config, { isObserver: zab.isObserver });
    // A new voter may have to lead before its addition is committed, so it listens at the address
    // in the pending configuration.
    const own = configurations.knownServers(true).find(({ sid }) => sid === config.sid);
    net.setServers(configurations.knownServers(zab.isServing), committed.servers, own);
  }

  /** Writes the current configuration to the config znode, unless a transaction already has. */
  updateZnode(): void {
    const { configurations, replica } = this.parts;
    const { committed, isReconfigured, visibleVersion } = configurations;
    const { tree } = replica;
    if (isReconfigured && (tree.get(CONFIG_PATH)?.mzxid ?? 0) >= committed.configVersion) return;
    tree.setConfig(withVersion(committed.text, visibleVersion), visibleVersion);
  }
}
