/**
 * Maps each server id to its host and its relay. The hosts change with each reconfiguration, but
 * the relays come only from the `picket.power.N` lines in zoo.cfg. Each line is therefore tied to
 * the host that server N had when the line was read. If the server moves to another host, its line
 * must not be used, because the relay would cut the wrong board's power.
 */
import { isDeepStrictEqual } from 'node:util';
import type { PowerSwitchConfig } from '../../node/common/config/keys/power-line.ts';
import { withMembers } from '../../node/common/config/members-in-force.ts';
import type { PeerConfig } from '../../node/common/config/peer-config.ts';
import { findServer } from '../../node/core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../node/core/zab/membership/parse-membership.ts';

export class Wiring {
  /** Has the current members and the latest `picket.power.N` lines. Updated in place. */
  readonly config: PeerConfig;
  /** Called after each change. */
  readonly listeners = new Set<() => void>();
  /**
   * By sid, the host that the server's relay is wired to: the host in zoo.cfg or, if the file does
   * not list the server, the host that its `picket.power.N` line was first used with.
   */
  private wiredHosts = new Map<number, string>();
  private membersText = '';

  constructor(fileConfig: PeerConfig) {
    this.config = { ...fileConfig };
    this.reload(fileConfig);
  }

  /** The hosts of the members, plus those of former and future members that zoo.cfg lists. */
  get hosts(): ReadonlyMap<number, string> {
    const hosts = new Map(this.config.servers.map(({ sid, host }) => [sid, host]));
    const memberHosts = new Set(hosts.values());
    for (const [sid, host] of this.wiredHosts) {
      const isReplaced = memberHosts.has(host) && sid !== this.config.sid;
      if (!hosts.has(sid) && !isReplaced) hosts.set(sid, host);
    }
    return hosts;
  }

  /** Returns why the server's `picket.power.N` line must not be used, or null if it is usable. */
  findProblem(sid: number): string | null {
    const host = findServer(this.config, sid)?.host;
    const wired = this.wiredHosts.get(sid);
    if (host === undefined || !this.config.power.has(sid)) return null;
    if (host.toLowerCase() === wired?.toLowerCase()) return null;
    const remedy = `update server.${sid} and picket.power.${sid} in ${this.config.file}`;
    return `server ${sid} is on ${host}, but its relay is configured for ${wired}: ${remedy}`;
  }

  /** Updates the members from the text of the current ensemble configuration. */
  updateMembers(text: string): void {
    const members = text === this.membersText ? null : parseConfiguration(text);
    if (members === null) return;
    this.membersText = text;
    Object.assign(this.config, withMembers(this.config, members));
    this.update();
  }

  /** Applies the `picket.power.N` lines of a reloaded zoo.cfg. */
  reload(fileConfig: PeerConfig): void {
    const power = new Map<number, PowerSwitchConfig>();
    const wiredHosts = new Map<number, string>();
    for (const [sid, line] of fileConfig.power) {
      const previous = this.config.power.get(sid);
      const isKept = previous !== undefined && isDeepStrictEqual(previous, line);
      // Reuse the object of an unchanged line, so that its relay stays open.
      power.set(sid, isKept ? previous : line);
      // A removed server's line stays tied to its old host, even if the id is reused later.
      const host = isKept && !findServer(this.config, sid) ? this.wiredHosts.get(sid) : undefined;
      if (host !== undefined) wiredHosts.set(sid, host);
    }
    for (const { sid, host } of fileConfig.servers) wiredHosts.set(sid, host);
    this.wiredHosts = wiredHosts;
    Object.assign(this.config, { power });
    this.update();
  }

  private update(): void {
    for (const { sid, host } of this.config.servers) {
      if (this.config.power.has(sid) && !this.wiredHosts.has(sid)) this.wiredHosts.set(sid, host);
    }
    for (const listener of this.listeners) listener();
  }
}
