/** Asks the other servers until a leader allows this one to set its damaged data aside. */
import type { PeerConfig, ServerSpec } from '../../../common/config/peer-config.ts';
import { setAsideRemedy } from '../../../common/config/remedies.ts';
import type { EnsembleReport, RepairResponse } from '../../../common/jute/ensemble-report.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import type { EnsembleProbe } from '../../net/peer/ensemble-probe.ts';

export interface LeaderSearchOptions {
  readonly config: PeerConfig;
  readonly timers: Timers;
  readonly zab: ZabPeer;
  readonly probe: EnsembleProbe;
  /** More servers to ask, in case zoo.cfg is outdated. */
  readonly salvaged: readonly ServerSpec[];
  /** Receives the committed configuration of a server of this ensemble. */
  readonly onMembers: (text: string) => void;
  readonly onGranted: (response: RepairResponse) => void;
}

export const NO_LEADER = 'waiting for the other servers to elect a leader without this one';
const INTERVAL_MS = 500;

export class LeaderSearch {
  private readonly options: LeaderSearchOptions;
  /** The last response from each address. */
  private readonly reports = new Map<string, EnsembleReport>();
  private readonly pendingAddresses = new Set<string>();
  private cancel: Cancel | null = null;

  constructor(options: LeaderSearchOptions) {
    this.options = options;
  }

  /** Why no leader has agreed yet. */
  get reason(): string {
    const { config, zab } = this.options;
    const serving = [...this.reports.values()].filter(({ isServing }) => isServing);
    const own = serving.filter(({ ensemble }) => ensemble.id === zab.ensembleId?.id);
    const [foreign] = serving;
    if (own.length === 0 && foreign !== undefined) {
      return (
        `server ${foreign.from} serves another ensemble, ${foreign.ensemble.id}; to join it, ` +
        setAsideRemedy(config)
      );
    }
    if (this.servers.length === 0) return 'no other server is known; list the members in zoo.cfg';
    // ZooKeeper responds only to the votes with which the core probes.
    if (own.length === 0 && zab.othersHaveLeader !== true) return NO_LEADER;
    const leader = own.find(({ from, repair }) => from === repair?.leader);
    if (leader === undefined) {
      return (
        'the leader does not respond to repair requests; check that it runs Picket, ' +
        'has the same cluster key and is listed in zoo.cfg'
      );
    }
    const sid = leader.from;
    if (!this.mayJoin(leader)) return `leader ${sid} does not list this server in its zoo.cfg`;
    return `leader ${sid} has no quorum without this server`;
  }

  start(): void {
    const { timers, probe } = this.options;
    this.cancel = timers.after(INTERVAL_MS, () => this.start());
    for (const { sid, host, electionPort: port } of this.servers) {
      const address = `${sid} ${host} ${port}`;
      if (this.pendingAddresses.has(address)) continue;
      this.pendingAddresses.add(address);
      probe.askForRepair(sid, { host, port }, (report) => this.onResponse(address, report));
    }
  }

  stop(): void {
    this.cancel?.();
    this.cancel = null;
  }

  private get servers(): ServerSpec[] {
    const { config, zab, salvaged } = this.options;
    const all = [...config.servers, ...(zab.configurations?.file.servers ?? []), ...salvaged];
    return all.filter(({ sid }) => sid !== config.sid);
  }

  private onResponse(address: string, report: EnsembleReport | null): void {
    const { zab, onMembers, onGranted } = this.options;
    this.pendingAddresses.delete(address);
    if (report === null) return void this.reports.delete(address);
    this.reports.set(address, report);
    const { ensemble, repair } = report;
    if (this.cancel === null || repair === undefined || ensemble.id !== zab.ensembleId?.id) return;
    if (repair.members !== null) onMembers(repair.members);
    if (repair.isGranted && this.mayJoin(report)) onGranted(repair);
  }

  /** With dynamic reconfiguration, a leader also synchronizes a server that it does not list. */
  private mayJoin({ listsReceiver }: EnsembleReport): boolean {
    return listsReceiver || this.options.config.reconfigEnabled;
  }
}
