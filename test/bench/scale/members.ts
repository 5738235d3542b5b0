/** What an ensemble costs as it grows: while idle, in a failover, and without a quorum. */
import { setTimeout as delay } from 'node:timers/promises';
import { startCpuMeter } from '../process-usage.ts';
import type { ScaleEnsemble, Trial } from './ensemble.ts';
import { countDials, readTraffic } from './network.ts';
import type { Figures } from './plan.ts';

/** Idle cost is one long mean, because a median would miss the rare reports to observers. */
export const IDLE_WINDOWS = 9;
/** The benchmark gives up on a failover that takes longer. */
const FAILOVER_WINDOWS_MAX = 10;

interface Idle {
  readonly figures: Figures;
  /** What the ensemble would send with one follower less. */
  readonly survivorsKbPerSecond: number;
}

export async function measureMembers(trial: Trial): Promise<void> {
  const { ensembles, members, rounds, windowMs } = trial;
  const section = `${members} members`;
  const record = (it: ScaleEnsemble, figures: Figures) => trial.record(it, section, figures);
  for (const ensemble of ensembles) await ensemble.start();
  await delay(2 * windowMs);

  // This comes first, because a restarted server would still be compiling.
  const baselines = await Promise.all(
    ensembles.map(async (ensemble) => {
      const { figures, survivorsKbPerSecond } = await measureIdle(ensemble, windowMs);
      trial.record(ensemble, section, figures, 1);
      return [ensemble, survivorsKbPerSecond] as const;
    }),
  );

  for (let round = 0; round < rounds; round += 1) {
    if (round > 0) {
      for (const ensemble of ensembles) await ensemble.start();
      await delay(windowMs / 2);
    }
    // In turn, because a failover that lacks CPU time needs more attempts.
    for (const [ensemble, idleKbPerSecond] of baselines)
      record(ensemble, await measureFailover(ensemble, windowMs, idleKbPerSecond));
    await Promise.all(ensembles.map(async (it) => record(it, await measureNoQuorum(it, windowMs))));
  }
}

/** Returns a function that reads the traffic of these servers since this call. */
export function startTrafficMeter(ensemble: ScaleEnsemble, sids: readonly number[]) {
  const boards = ensemble.boardsOf(sids);
  const [before, startMs] = [readTraffic(boards), performance.now()];
  return () => {
    const { sentBytes, receivedBytes } = readTraffic(boards);
    const sentKb = (sentBytes - before.sentBytes) / 1000;
    const bothWaysKb = sentKb + (receivedBytes - before.receivedBytes) / 1000;
    return { sentKb, bothWaysKb, seconds: (performance.now() - startMs) / 1000 };
  };
}

async function measureIdle(ensemble: ScaleEnsemble, windowMs: number): Promise<Idle> {
  const roles = await ensemble.awaitRoles();
  const readZxid = async () => (await ensemble.report(roles.leader[0] ?? 0))?.zxid;
  const zxid = await readZxid();
  const readTotal = startTrafficMeter(ensemble, ensemble.sids);
  const meters = Object.entries(roles)
    .filter(([, sids]) => sids.length > 0)
    .map(([role, sids]) => {
      const readCpuMs = startCpuMeter(ensemble.pidsOf(sids));
      const readKb = startTrafficMeter(ensemble, sids);
      return () => {
        const { bothWaysKb, seconds } = readKb();
        const serverSeconds = seconds * sids.length;
        return { role, kb: bothWaysKb / serverSeconds, cpuMs: readCpuMs() / serverSeconds };
      };
    });
  await delay(windowMs * (roles.observer.length > 0 ? IDLE_WINDOWS : IDLE_WINDOWS / 3));
  const { sentKb, seconds } = readTotal();
  const rates = meters.map((read) => read());
  if ((await readZxid()) !== zxid)
    throw new Error(`${ensemble.kind.title} had an election while idle: use a quiet machine`);
  const followerKb = rates.find(({ role }) => role === 'follower')?.kb ?? 0;
  return {
    figures: Object.fromEntries([
      ...rates.map(({ role, kb }) => [`idle ${role}, kB/s`, kb]),
      ...rates.map(({ role, cpuMs }) => [`idle ${role}, CPU ms/s`, cpuMs]),
    ]),
    survivorsKbPerSecond: sentKb / seconds - followerKb,
  };
}

/** The old leader stays down. */
async function measureFailover(
  ensemble: ScaleEnsemble,
  windowMs: number,
  idleKbPerSecond: number,
): Promise<Figures> {
  const { leader, follower, observer } = await ensemble.awaitRoles();
  const pids = ensemble.pidsOf([...follower, ...observer]);
  const [readKb, dialsBefore] = [startTrafficMeter(ensemble, ensemble.sids), countDials(pids)];
  await ensemble.kill(leader);
  // Polling would add to the traffic, so the servers are asked only after a window.
  for (let window = 0; window < FAILOVER_WINDOWS_MAX; window += 1) {
    await delay(windowMs);
    const [{ sentKb, seconds }, dials] = [readKb(), countDials(pids)];
    if ((await ensemble.roles()) === undefined) continue;
    return {
      'failover, extra kB': sentKb - idleKbPerSecond * seconds,
      'failover, connection attempts': dials - dialsBefore,
    };
  }
  throw new Error(`${ensemble.kind.title} did not finish its failover`);
}

/** Kills voters, the leader among them, until only a minority is left. */
async function measureNoQuorum(ensemble: ScaleEnsemble, windowMs: number): Promise<Figures> {
  const { leader, follower } = await ensemble.awaitRoles();
  const voters = [...leader, ...follower];
  await ensemble.kill(voters.slice(0, Math.ceil(voters.length / 2)));
  // The first attempts resemble a failover.
  await delay(windowMs / 2);
  const readKb = startTrafficMeter(ensemble, ensemble.sids);
  await delay(windowMs);
  const { sentKb, seconds } = readKb();
  return { 'no quorum, kB/s': sentKb / seconds };
}
