/** The library's cases that depend on real time, against Picket: early failover and backoff. */
import { after, before, describe, test } from 'node:test';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { FAILOVER_CASES } from './cases/failover-cases.ts';
import { runCase } from './cases/library-bench.ts';
import { BACKOFF_CASES } from './cases/update-cases.ts';

describe('the timing of the library on a Picket server', { concurrency: 8 }, () => {
  let ensemble: PicketEnsemble;
  before(async () => {
    ensemble = await PicketEnsemble.start(1, { config: ['maxSessionTimeout=60000'] });
  });
  after(() => ensemble?.stop());

  for (const [name, body] of Object.entries({ ...FAILOVER_CASES, ...BACKOFF_CASES })) {
    test(name, { timeout: 180_000 }, () => runCase(body, ensemble.server(1).clientPort, false));
  }
});
