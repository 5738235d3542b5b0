/**
 * Read-only mode. An isolated server's responses to a raw client must match ZooKeeper's line by
 * line. kazoo and `zkCli -r` must keep reading, and write again once the quorum is back.
 */
import assert from 'node:assert/strict';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { interopTest, onApache, startKazoo, withEnsemble } from '../../helpers/interop/harness.ts';
import { type Ensemble, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { isolateFirst, prepare, recordResponses } from './read-only-transcript.ts';
import { ZkCliSession } from './zkcli-session.ts';

/** Without local sessions, ZooKeeper sends a new read-only client a truncated response. */
const LOCAL_SESSIONS = ['localSessionsEnabled=true', 'localSessionsUpgradingEnabled=true'];

/** ZooKeeper reads `readonlymode.enabled` only from a system property, not from zoo.cfg. */
function startApache(): Promise<Ensemble> {
  const jvmFlags = ['-Dreadonlymode.enabled=true'];
  return ApacheEnsemble.start(3, { jvmFlags, config: LOCAL_SESSIONS });
}

function start(): Promise<Ensemble> {
  if (onApache) return startApache();
  return PicketEnsemble.start(3, { config: ['readonlymode.enabled=true', ...STABLE_LEADER] });
}

async function recordTranscript(pendingEnsemble: Promise<Ensemble>): Promise<string[]> {
  let lines: string[] = [];
  await withEnsemble(pendingEnsemble, async (ensemble) => {
    const prepared = await prepare(ensemble.server(1).clientPort);
    lines = await recordResponses(await isolateFirst(ensemble), prepared);
  });
  return lines;
}

interopTest('read-only mode: responses match ZooKeeper', ['zookeeper'], async () => {
  const expected = await recordTranscript(startApache());
  assert.ok(expected.includes('sync: xid 20, err -119, zxid LAST, 0 bytes'), expected.join('\n'));
  // ZooKeeper 3.9 disconnects a client that sends these. Picket refuses them as 3.8 does.
  const asIn38 = (line: string): string =>
    line.replace(/^(check|deleteContainer): .*/, '$1: err -119, err -101');
  assert.deepEqual(await recordTranscript(start()), onApache ? expected : expected.map(asIn38));
});

/** Restarts the other two servers; clients find them with `isro`. */
async function restoreQuorum(ensemble: Ensemble): Promise<void> {
  await ensemble.restart(2, false);
  await ensemble.restart(3, false);
  await ensemble.awaitServing();
}

interopTest('read-only mode: kazoo keeps reading and later writes', ['kazoo'], () =>
  withEnsemble(start(), async (ensemble) => {
    await prepare(ensemble.server(1).clientPort);
    await isolateFirst(ensemble);
    const program = startKazoo('kazoo_read_only.py', ensemble.connectString);
    await program.waitFor(/^READ ONLY$/m, 60_000);
    await restoreQuorum(ensemble);
    program.write('healed\n');
    await program.awaitSuccess(90_000);
  }),
);

interopTest('read-only mode: zkCli -r keeps reading and later writes', ['zookeeper'], () =>
  withEnsemble(start(), async (ensemble) => {
    await prepare(ensemble.server(1).clientPort);
    await isolateFirst(ensemble);
    const isolatedAddress = hostPort(ensemble.server(1));
    const session = await ZkCliSession.open(ensemble.connectString, ['-r'], 'ConnectedReadOnly');
    assert.equal(await session.run('get /ro'), 'x');
    assert.equal(await session.run('ls -w /ro'), '[child, e]');
    assert.equal(await session.run('create /ro/b x'), 'Not a read-only call: /ro/b');
    assert.equal(await session.run('sync /ro'), 'Sync has failed. rc=-119');
    const other = await ZkCliSession.open(isolatedAddress, ['-r'], 'ConnectedReadOnly');
    assert.equal(await other.run('set /ro y'), 'Not a read-only call: /ro');
    await other.quit();
    await restoreQuorum(ensemble);
    await session.awaitEvent('SyncConnected', 90_000);
    assert.equal(await session.run('create /ro/b x'), 'Created /ro/b');
    await session.awaitEvent('NodeChildrenChanged /ro');
    await session.quit();
  }),
);
