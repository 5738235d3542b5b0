/** Real servers with `picket.voters=3` and the shortest delay. */
import { fourLetter } from '../admin/four-letter.ts';
import { until } from '../system/processes.ts';
import { type Ensemble, logsOf } from './ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from './picket.ts';
import { RECONFIG_LINES } from './reconfigurable.ts';
import { stageLines } from './secured-ensemble.ts';

export function startWithVoters(count: number, options: PicketOptions): Promise<PicketEnsemble> {
  const config = [
    ...RECONFIG_LINES,
    ...STABLE_LEADER,
    ...stageLines('require'),
    ...['db.autocreate=false', 'picket.voters=3', 'picket.voters.delayMs=1000'],
    ...(options.config ?? []),
  ];
  return PicketEnsemble.start(count, { ...options, config, hasBootstrapMarker: true });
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
