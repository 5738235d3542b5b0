/** Real servers with `picket.voters=3` and the shortest delay. */
import { fourLetter } from '../admin/four-letter.ts';
import { until } from '../system/processes.ts';
import { type Ensemble, logsOf } from './ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from './picket.ts';
import { RECONFIG_LINES } from './reconfigurable.ts';
import { stageLines } from './secured-ensemble.ts';

/** The observers start last, or one would replace a voter that is slow to start. */
export async function startWithVoters(
  count: number,
  options: PicketOptions,
): Promise<PicketEnsemble> {
  const config = [
    ...RECONFIG_LINES,
    ...STABLE_LEADER,
    ...stageLines('require'),
    ...['db.autocreate=false', 'picket.voters=3', 'picket.voters.delayMs=1000'],
    ...(options.config ?? []),
  ];
  const overrides = { config, hasBootstrapMarker: true, wait: false };
  const ensemble = await PicketEnsemble.start(count, { ...options, ...overrides });
  const sidsOf = (observer: boolean): number[] =>
    ensemble.servers.filter((it) => it.observer === observer).map(({ sid }) => sid);
  try {
    await Promise.all(sidsOf(true).map((sid) => ensemble.kill(sid)));
    await ensemble.awaitServing(sidsOf(false));
    await Promise.all(sidsOf(true).map((sid) => ensemble.restart(sid)));
  } catch (error) {
    await ensemble.stop();
    throw error;
  }
  return ensemble;
}

/** Waits until the voters include `sids`, and returns them. It causes no write. */
export function awaitVoters(ensemble: Ensemble, sids: readonly number[]): Promise<number[]> {
  return until(`servers ${sids} to vote`, 60_000, async () => {
    const modes = await Promise.all(sids.map((sid) => ensemble.mode(sid)));
    if (!modes.every((mode) => mode === 'leader' || mode === 'follower')) return undefined;
    const text = await fourLetter(ensemble.server(Math.max(...sids)).clientPort, 'conf');
    const voters = Array.from(text.matchAll(/^server\.(\d+)=.*:participant/gm), ([, it]) =>
      Number(it),
    );
    return sids.every((sid) => voters.includes(sid)) && voters;
  }).catch((error) => {
    throw new Error(`${error}\n${logsOf(ensemble, 20)}`);
  });
}
