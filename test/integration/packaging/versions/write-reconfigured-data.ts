/**
 * Writes the fixture of the journal format with members:
 *
 *   node dist/test/integration/packaging/versions/write-reconfigured-data.js \
 *     test/fixtures/journal-of-version-3
 *
 * It is the data of a leader that was killed with one reconfiguration committed and one pending.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { tryReadStoredMembership } from '../../../../node/storage/offline/picket-data.ts';
import { awaitLeader } from '../../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  startNewcomer,
} from '../../../helpers/servers/reconfigurable.ts';
import { until } from '../../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const SID = 1;

const [target = ''] = process.argv.slice(2);
assert.ok(target !== '', 'usage: write-reconfigured-data.js TARGET');

// Without heartbeats, the leader takes seconds to notice that its followers are suspended.
const config = [
  ...RECONFIG_LINES,
  'picket.journal.segmentBytes=65536',
  'picket.heartbeat.intervalMs=0',
];
const ensemble = await PicketEnsemble.start(3, { config });
const newcomer = await startNewcomer(4, ensemble.servers, { config });
try {
  await until(`server ${SID} to lead`, WAIT_MS, async () => {
    const leader = await awaitLeader(ensemble);
    if (leader !== SID) await ensemble.kill(leader, 'SIGUSR2');
    return leader === SID;
  });
  const client = await connectSuperUser(ensemble, SID);
  const reconfig = { leavingServers: '3', joiningServers: linesOf(newcomer.servers) };
  await client.reconfig(reconfig);
  await ensemble.kill(2, 'SIGSTOP');
  await newcomer.kill(4, 'SIGSTOP');
  client.reconfig({ leavingServers: '2' }).catch(() => undefined);
  const dataDir = path.join(ensemble.server(SID).dir, 'data');
  await until('the second reconfiguration', WAIT_MS, () => {
    const stored = tryReadStoredMembership({ dataDir, dataLogDir: dataDir });
    return stored !== null && stored.committed !== null && stored.pending !== null;
  });
  await ensemble.kill(SID);
  for (const folder of ['journal', 'snapshots'])
    fs.cpSync(path.join(dataDir, folder), path.join(target, folder), { recursive: true });
} finally {
  await Promise.all([ensemble.stop(), newcomer.stop()]);
}
process.exit(0);
