/** What distance costs: writes on three sites, and an observer behind an unreliable uplink. */
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../helpers/system/processes.ts';
import { countEvents, type FieldClient, read, repeat, write } from '../field/client.ts';
import { medianOf } from '../results.ts';
import type { ScaleEnsemble, Trial } from './ensemble.ts';
import { IDLE_WINDOWS, startTrafficMeter } from './members.ts';
import { DISTANT_MEMBERS } from './plan.ts';

/** Server ids. B has the lowest, so that it makes a quorum with any server that is to lead. */
const SITES = { A: [3, 4], B: [1, 2], C: [5] } as const;
/** Round trips to site A. The path between B and C leads through A. */
const [NEAR_MS, FAR_MS] = [20, 60];
const WRITES = 15;
const SYNC_TIMEOUT_MS = 30_000;

const REMOTE_SID = DISTANT_MEMBERS;
const OUTAGES_MS = [3000, 6000];
/** Observed after an outage. TCP may take until then to retransmit, and `syncLimit` to expire. */
const AFTERMATH_MS = 6000;
const READ_INTERVAL_MS = 50;
const SECONDS_PER_MONTH = 30 * 86_400;

export async function measureSites({ ensembles, rounds, record }: Trial): Promise<void> {
  for (const ensemble of ensembles) {
    await ensemble.moveAway(SITES.B, NEAR_MS);
    await ensemble.moveAway(SITES.C, FAR_MS);
    for (const site of ['A', 'C'] as const) {
      await placeLeader(ensemble, SITES[site][0]);
      // In A, this is the leader's neighbor.
      const writers = Object.entries(SITES).map(([name, sids]) => {
        return { name, client: ensemble.connect(Math.max(...sids)) };
      });
      await Promise.all(writers.map(({ client }) => timeWrites(client)));
      for (let round = 0; round < rounds; round += 1) {
        const figures: Record<string, number> = {};
        for (const { name, client } of writers) figures[`from ${name}`] = await timeWrites(client);
        const { leader } = await ensemble.awaitRoles();
        if (leader[0] !== SITES[site][0]) throw new Error(`the leader is not in site ${site}`);
        record(ensemble, `Leader in site ${site}`, figures);
      }
      for (const { client } of writers) client.close();
    }
    await ensemble.kill(ensemble.sids);
  }
}

export async function measureObserver(trial: Trial): Promise<void> {
  const { ensembles, rounds, windowMs, record } = trial;
  const remotes = [];
  for (const ensemble of ensembles) {
    remotes.push({ ensemble, uplink: await ensemble.moveAway([REMOTE_SID], FAR_MS) });
    await ensemble.start();
  }
  await delay(windowMs);
  const idling = ensembles.map(async (ensemble) => {
    const readKb = startTrafficMeter(ensemble, [REMOTE_SID]);
    await delay(IDLE_WINDOWS * windowMs);
    const { bothWaysKb, seconds } = readKb();
    const gb = ((bothWaysKb / seconds) * SECONDS_PER_MONTH) / 1e6;
    record(ensemble, 'Without clients', { 'uplink, GB a month': gb }, 1);
  });
  await Promise.all(idling);
  for (let round = 0; round < rounds; round += 1) {
    for (const outageMs of OUTAGES_MS) {
      const measurements = remotes.map(async ({ ensemble, uplink }) => {
        await ensemble.awaitRoles();
        const reader = ensemble.connect(REMOTE_SID);
        await read(reader);
        uplink.interrupt(outageMs);
        const slowestMs = await repeat([reader], outageMs + AFTERMATH_MS, READ_INTERVAL_MS, read);
        record(ensemble, `The uplink pauses for ${outageMs / 1000} s`, {
          'slowest read, ms': slowestMs,
          disconnects: countEvents([reader], 'Disconnected'),
        });
        reader.close();
      });
      await Promise.all(measurements);
    }
  }
}

/** Among servers with the same data, the highest id wins, so only `sid` and site B take part. */
async function placeLeader(ensemble: ScaleEnsemble, sid: number): Promise<void> {
  await until('equal zxids', SYNC_TIMEOUT_MS, async () => {
    const reports = await Promise.all(ensemble.sids.map((it) => ensemble.report(it)));
    return new Set(reports.map((it) => it?.zxid)).size === 1;
  });
  const quorum = [...SITES.B, sid];
  await ensemble.kill(ensemble.sids.filter((it) => !quorum.includes(it)));
  await ensemble.start(quorum);
  await ensemble.awaitRoles();
  await ensemble.start();
}

/** The median latency of consecutive writes. */
async function timeWrites(client: FieldClient): Promise<number> {
  const latenciesMs: number[] = [];
  while (latenciesMs.length < WRITES) {
    const startMs = performance.now();
    await write(client);
    latenciesMs.push(performance.now() - startMs);
  }
  return medianOf(latenciesMs) ?? 0;
}
