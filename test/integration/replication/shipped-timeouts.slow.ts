/** The environment of the suite `shipped-timeouts` reaches the servers that the helpers start. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import type { PeerConfig } from '../../../node/common/config/peer-config.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { until } from '../../helpers/system/processes.ts';
import { NIGHTLY } from '../../suite-list.ts';

// The helpers read the environment when they are loaded.
Object.assign(process.env, NIGHTLY['shipped-timeouts']?.env);
const { PicketEnsemble, REPO_DIR, STABLE_LEADER } = await import('../../helpers/servers/picket.ts');
const { LocalEnsemble } = await import('../../helpers/servers/local-ensemble.ts');

const sample = fs.readFileSync(path.join(REPO_DIR, 'deploy/zoo.cfg.sample'), 'utf8');
const shipped = sample.match(/^(tickTime|initLimit|syncLimit|picket\.(heartbeat|leader)\..*)=.*/gm);
/** The adaptive timeout grows on a busy machine, but no further than this. */
const HEARTBEAT_TIMEOUT_MAX_MS = 4000;

function timeoutsOf({ tickTimeMs, initLimitTicks, syncLimitTicks, heartbeats }: PeerConfig) {
  return { tickTimeMs, initLimitTicks, syncLimitTicks, heartbeats };
}

test('server processes report the shipped timeouts, in spite of STABLE_LEADER', async (t) => {
  const ensemble = await PicketEnsemble.start(2, { config: STABLE_LEADER });
  t.after(() => ensemble.stop());
  const ask = (word: string, expected: RegExp): Promise<string> =>
    until(`the response to ${word}`, 60_000, async () => {
      const response = await fourLetter(ensemble.server(1).clientPort, word);
      return expected.test(response) && response;
    });
  const conf = await ask('conf', /syncLimit/);
  assert.deepEqual(conf.match(/^(tickTime|initLimit|syncLimit)=.*/gm), shipped);
  const metrics = parseMntr(await ask('mntr', /heartbeat_timeout_ms/));
  const timeoutMs = Number(metrics.get('zk_heartbeat_timeout_ms'));
  assert.ok(timeoutMs <= HEARTBEAT_TIMEOUT_MAX_MS, `the heartbeat timeout is ${timeoutMs} ms`);
});

test('servers in this process have them too, including the stall limit', async (t) => {
  const ensemble = await LocalEnsemble.start(1, { config: STABLE_LEADER });
  t.after(() => ensemble.stop());
  const text = ['dataDir=/data', 'clientPort=2181', ...(shipped ?? [])].join('\n');
  const { config } = loadConfig(text, { file: 'zoo.cfg' });
  assert.deepEqual(timeoutsOf(ensemble.leader.runtime.config), timeoutsOf(config));
});
