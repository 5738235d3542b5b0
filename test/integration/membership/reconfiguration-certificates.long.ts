/** With `sslQuorum`, certificates are checked against the member list in force. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  reconfigureWhenReady,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';
import { countLogLines, restartWith } from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import { createCertificates } from '../../helpers/tls/certificates.ts';

const WAIT_MS = 90_000;

test('a newcomer whose certificate has only its name joins, leads and leaves', async (context) => {
  const certificates = await createCertificates();
  const storesFor = async (host: string): Promise<string[]> =>
    certificates.storeLines(await certificates.boardCa.board('board', { hosts: [host] }));
  const common = [...RECONFIG_LINES, ...STABLE_LEADER, 'sslQuorum=true', 'standaloneEnabled=false'];
  const [byAddress, byName] = [await storesFor('127.0.0.1'), await storesFor('localhost')];
  const config = [...common, ...byAddress];
  const first = await PicketEnsemble.start(2, { config, clientAddresses: true });
  context.after(() => first.stop());
  const awaitRefusal = (pattern: RegExp): Promise<boolean> =>
    until(`a refusal like ${pattern}`, WAIT_MS, () =>
      [1, 2].some((sid) => countLogLines(first, sid, pattern) > 0),
    );

  const stranger = [...common, ...(await storesFor('127.0.0.9'))];
  const newcomer = await startNewcomer(3, first.servers, { config: stranger, wait: false });
  context.after(() => newcomer.stop());
  await awaitRefusal(/it has no server line, and .* not valid for 127\.0\.0\.1/);

  const line = linesOf(newcomer.servers).replace('127.0.0.1', 'localhost');
  await restartWith(newcomer, 3, [...byName, line]);
  const admin = await connectSuperUser(first, 1);
  context.after(() => admin.close());
  await admin.reconfig({ joiningServers: line });

  // This certificate would do for a server without a line.
  await restartWith(newcomer, 3, byAddress, false);
  await awaitRefusal(/it claims to be server 3, but .* not valid for localhost/);
  await restartWith(newcomer, 3, byName);

  for (const [newMembers, leaders, voters] of [
    [line, newcomer, [3]],
    [linesOf(first.servers), first, [1, 2]],
  ] as const) {
    await first.awaitServing();
    await reconfigureWhenReady(admin, { newMembers });
    await until(`one of ${voters} to lead`, WAIT_MS, () => leaders.leader());
    assert.deepEqual(await readVoters(admin), voters);
  }
  await restartWith(newcomer, 3, []);
});
