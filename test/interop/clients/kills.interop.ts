/**
 * Clients under load on three servers while the leader is killed, once by default. PICKET_KILLS=n
 * kills it n times, ten seconds apart, repeats the tests on ZooKeeper, and adds kazoo, Ansible and
 * Patroni.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import {
  type EnsembleOptions,
  interopTest,
  onApache,
  startKazoo,
  startThree,
  withEnsemble,
} from '../../helpers/interop/harness.ts';
import type { SoftwareName } from '../../helpers/interop/software.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { startCluster, withPatroni } from '../applications/patroni-database.ts';
import { compileC, SINGLE_THREADED, THREADED } from './c-programs.ts';
import { ansibleLoad, nodeClientLoad, ownClientLoad, patroniLoad } from './client-loads.ts';
import { CURATOR_OPTIONS, parseChecks, startCurator } from './curator.ts';
import { KILLS, LOAD_TIMEOUT_MS, type Load, ProgramLoad, runWithLeaderKills } from './load.ts';
import { closeAllNodeClients } from './node-client.ts';

/** The start, each round and the final checks have their own timeouts, with better messages. */
const TIMEOUT_MS = (Math.max(1, KILLS) + 2) * LOAD_TIMEOUT_MS;
/** Six kills take one minute. */
const PATRONI_KILLS = 6;
/** Number of checks that UnderKills.java prints. */
const CURATOR_LOADS = 15;

/** Runs on Picket, and with PICKET_KILLS also on ZooKeeper as the control. */
function killsTest(
  name: string,
  needs: readonly SoftwareName[],
  options: EnsembleOptions,
  body: (ensemble: Ensemble) => Promise<void>,
): void {
  const slowTickOptions = { ...options, tickTimeMs: 1_000 };
  interopTest(
    `${name} under load while the leader is killed (${KILLS || 1})`,
    needs,
    () => withEnsemble(startThree(slowTickOptions), body),
    TIMEOUT_MS,
  );
  if (KILLS === 0 || onApache) return;
  interopTest(
    `${name}: the same on ZooKeeper (${KILLS})`,
    [...needs, 'zookeeper'],
    () => withEnsemble(ApacheEnsemble.start(3, slowTickOptions), body),
    TIMEOUT_MS,
  );
}

killsTest('Curator', ['curator'], CURATOR_OPTIONS, async (ensemble) => {
  const args = [ensemble.connectString, '/under-kills'];
  const program = await startCurator('UnderKills', args, ['-DsessionMs=20000']);
  const [output = ''] = await runWithLeaderKills(ensemble, [new ProgramLoad(program)]);
  // Clients of a follower stay connected through a failover, so check for a suspended client only
  // when there are several kills.
  if (KILLS > 0) assert.match(output, /^suspended: [1-9]/m, 'at least one client was suspended');
  assert.ok(parseChecks(output).length >= CURATOR_LOADS, output);
});

const NEEDS: readonly SoftwareName[] = KILLS > 0 ? ['cClient', 'kazoo', 'ansible'] : ['cClient'];

const CLIENT_NAMES = KILLS > 0 ? 'kazoo, Ansible, C and Node.js clients' : 'C and Node.js clients';

killsTest(CLIENT_NAMES, NEEDS, {}, async (ensemble) => {
  const dir = tempDir();
  const hosts = ensemble.connectString;
  const loads: Load[] = [];
  try {
    for (const [name, library] of Object.entries({ mt: THREADED, st: SINGLE_THREADED })) {
      const binary = await compileC('c_kills.c', library, path.join(dir, name));
      loads.push(new ProgramLoad(new Program(binary, [hosts, `/c-${name}`])));
    }
    loads.push(await ownClientLoad(hosts), await nodeClientLoad(hosts));
    if (KILLS > 0) {
      const program = startKazoo('kazoo_kills.py', hosts, '/kazoo');
      loads.push(new ProgramLoad(program), ansibleLoad(hosts, dir));
    }
    await runWithLeaderKills(ensemble, loads);
  } finally {
    closeAllNodeClients();
  }
});

if (KILLS > 0) {
  interopTest(
    `Patroni under load while the leader of its store is killed (${PATRONI_KILLS})`,
    ['patroni'],
    () =>
      withEnsemble(startThree(), (ensemble) =>
        withPatroni(ensemble, async (cluster) => {
          const load = await patroniLoad(cluster, await startCluster(cluster));
          await runWithLeaderKills(ensemble, [load], PATRONI_KILLS);
        }),
      ),
    TIMEOUT_MS,
  );
}
