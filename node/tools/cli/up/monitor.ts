/**
 * Monitors the running ensemble and prints leader changes, server exits and restarts. It does not
 * restart servers, because users kill and restart them manually to observe failover.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { exitMessage } from './messages.ts';
import type { UpPlan } from './plan.ts';
import type { ServerChild } from './server-child.ts';
import { queryState } from './srvr.ts';

const POLL_INTERVAL_MS = 500;
const POLL_TIMEOUT_MS = 2000;
/** "No leader" is reported after this many polls without one. A normal election takes fewer. */
const LEADERLESS_POLLS = 4;

export interface PollResult {
  /** Each server's mode by sid; undefined if it is not serving. */
  readonly modes: ReadonlyMap<number, string | undefined>;
  /** The sids of the servers that respond, with or without a quorum. */
  readonly responding: readonly number[];
  readonly leader: number | undefined;
}

export async function pollServers(plan: UpPlan): Promise<PollResult> {
  const entries = await Promise.all(
    plan.peers.map(async ({ sid, clientPort }) => {
      return { sid, ...(await queryState(clientPort, POLL_TIMEOUT_MS)) };
    }),
  );
  const leaderEntry = entries.find(({ mode }) => mode === 'leader' || mode === 'standalone');
  return {
    modes: new Map(entries.map(({ sid, mode }) => [sid, mode])),
    responding: entries.filter((it) => it.isResponding).map(({ sid }) => sid),
    leader: leaderEntry?.sid,
  };
}

export class EnsembleMonitor {
  private readonly plan: UpPlan;
  private readonly processes: readonly ServerChild[];
  private readonly report: (line: string) => void;
  private leader: number | undefined;
  private leaderlessPolls = 0;
  private isLeaderlessReported = false;
  private readonly downSids = new Set<number>();

  constructor(
    plan: UpPlan,
    processes: readonly ServerChild[],
    leader: number,
    report: (line: string) => void,
  ) {
    this.plan = plan;
    this.processes = processes;
    this.leader = leader;
    this.report = report;
  }

  /** Resolves when `stop` is aborted. */
  async run(stop: AbortSignal): Promise<void> {
    for (const child of this.processes) {
      child.ended.then((status) => {
        if (stop.aborted) return;
        this.downSids.add(child.server.sid);
        const survivors = this.plan.peers
          .map(({ sid }) => sid)
          .filter((sid) => !this.downSids.has(sid));
        this.report(exitMessage(this.plan, child, status, survivors));
      });
    }
    while (!stop.aborted) {
      const downCount = this.downSids.size;
      const result = await pollServers(this.plan);
      if (stop.aborted) return;
      // A server that has exited meanwhile may still have answered.
      if (this.downSids.size === downCount) this.reportChanges(result);
      await pause(POLL_INTERVAL_MS, undefined, { signal: stop }).catch(() => undefined);
    }
  }

  /** The sids of the servers that exited and were restarted manually. */
  listManuallyRestarted(): number[] {
    const exited = this.processes.filter((child) => !child.isRunning);
    return exited.map(({ server }) => server.sid).filter((sid) => !this.downSids.has(sid));
  }

  private reportChanges({ modes, responding, leader }: PollResult): void {
    for (const sid of [...this.downSids]) {
      if (modes.get(sid) === undefined) continue;
      this.downSids.delete(sid);
      this.report(`server ${sid} is back`);
    }
    // A manually started server is not a child process, so only polling detects its exit.
    for (const sid of this.listManuallyRestarted()) {
      if (responding.includes(sid)) continue;
      this.downSids.add(sid);
      this.report(`server ${sid} (started manually) no longer responds`);
    }
    this.reportLeaderChange(leader, responding.length);
  }

  private reportLeaderChange(leader: number | undefined, responding: number): void {
    if (leader === undefined) {
      this.leaderlessPolls += 1;
      if (this.leaderlessPolls < LEADERLESS_POLLS || this.isLeaderlessReported) return;
      this.isLeaderlessReported = true;
      this.report(`no leader; ${responding} of ${this.plan.peers.length} servers respond`);
      return;
    }
    this.leaderlessPolls = 0;
    if (leader !== this.leader || this.isLeaderlessReported)
      this.report(`server ${leader} is now the leader`);
    this.isLeaderlessReported = false;
    this.leader = leader;
  }
}
