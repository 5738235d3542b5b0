/** Early failover against Picket. These cases wait for seconds of silence, in real time. */
import { after, before, describe, test } from 'node:test';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { FAILOVER_CASES } from './cases/failover-cases.ts';
import { runCase } from './cases/library-bench.ts';

describe('early failover on a Picket server', { concurrency: 8 }, () => {
  let ensemble: PicketEnsemble;
  before(async () => {
    ensemble = await PicketEnsemble.start(1, { config: ['maxSessionTimeout=60000'] });
  });
  after(() => ensemble?.stop());

  for (const [name, body] of Object.entries(FAILOVER_CASES)) {
    test(name, { timeout: 180_000 }, () => runCase(body, ensemble.server(1).clientPort, false));
  }
});
