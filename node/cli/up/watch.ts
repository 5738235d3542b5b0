/**
 * Monitors the running ensemble and prints leader changes, server exits and restarts. It does not
 * restart servers, because users kill and restart them manually to observe failover.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { diedMessage } from './messages.ts';
import type { PeerProcess } from './peer-process.ts';
import type { UpPlan } from './plan.ts';
import { askState } from './srvr.ts';

const ASK_EVERY_MS = 500;
const ASK_TIMEOUT_MS = 2000;
/** Polls without a leader before that is reported. An election takes fewer. */
const LEADERLESS_ROUNDS = 4;

export interface Answers {
  /** Each server's mode by sid; undefined if it is not serving. */
  readonly modes: ReadonlyMap<number, string | undefined>;
  /** The sids of the servers that respond, with or without a quorum. */
  readonly answering: readonly number[];
  readonly leader: number | undefined;
}

/** Queries all servers in parallel. */
export async function askAll(plan: UpPlan): Promise<Answers> {
  const entries = await Promise.all(
    plan.peers.map(async ({ sid, clientPort }) => {
      return { sid, ...(await askState(clientPort, ASK_TIMEOUT_MS)) };
    }),
  );
  const led = entries.find(({ mode }) => mode === 'leader' || mode === 'standalone');
  return {
    modes: new Map(entries.map(({ sid, mode }) => [sid, mode])),
    answering: entries.filter((it) => it.isAnswering).map(({ sid }) => sid),
    leader: led?.sid,
  };
}

export class Watch {
  private readonly plan: UpPlan;
  private readonly processes: readonly PeerProcess[];
  private readonly say: (line: string) => void;
  private leader: number | undefined;
  private leaderlessRounds = 0;
  private isLeaderlessSaid = false;
  private readonly gone = new Set<number>();

  constructor(
    plan: UpPlan,
    processes: readonly PeerProcess[],
    leader: number,
    say: (line: string) => void,
  ) {
    this.plan = plan;
    this.processes = processes;
    this.leader = leader;
    this.say = say;
  }

  /** Resolves when `stop` is aborted. */
  async run(stop: AbortSignal): Promise<void> {
    for (const child of this.processes) {
      child.ended.then((end) => {
        if (stop.aborted) return;
        this.gone.add(child.peer.sid);
        const rest = this.plan.peers.map(({ sid }) => sid).filter((sid) => !this.gone.has(sid));
        this.say(diedMessage(this.plan, child, end, rest));
      });
    }
    while (!stop.aborted) {
      const answers = await askAll(this.plan);
      if (stop.aborted) return;
      this.compare(answers);
      await pause(ASK_EVERY_MS, undefined, { signal: stop }).catch(() => undefined);
    }
  }

  /** The sids of the servers that exited and were restarted manually. */
  restartedByHand(): number[] {
    const died = this.processes.filter((child) => !child.isRunning);
    return died.map(({ peer }) => peer.sid).filter((sid) => !this.gone.has(sid));
  }

  private compare({ modes, answering, leader }: Answers): void {
    for (const sid of [...this.gone]) {
      if (modes.get(sid) === undefined) continue;
      this.gone.delete(sid);
      this.say(`server ${sid} is back`);
    }
    // A manually started server is not a child process, so only polling detects its exit.
    for (const sid of this.restartedByHand()) {
      if (answering.includes(sid)) continue;
      this.gone.add(sid);
      this.say(`server ${sid} (started manually) no longer responds`);
    }
    this.compareLeader(leader, answering.length);
  }

  private compareLeader(leader: number | undefined, answering: number): void {
    if (leader === undefined) {
      this.leaderlessRounds += 1;
      if (this.leaderlessRounds < LEADERLESS_ROUNDS || this.isLeaderlessSaid) return;
      this.isLeaderlessSaid = true;
      this.say(`no leader; ${answering} of ${this.plan.peers.length} servers respond`);
      return;
    }
    this.leaderlessRounds = 0;
    if (leader !== this.leader || this.isLeaderlessSaid)
      this.say(`server ${leader} is now the leader`);
    this.isLeaderlessSaid = false;
    this.leader = leader;
  }
}
