/**
 * Read-only mode: what a raw client hears from a server that is left alone, line by line as from
 * Apache's; and clients that may be read-only, kazoo and zkCli -r, which go on reading there and
 * are back at work when the ensemble is.
 */
import assert from 'node:assert/strict';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import { type Ensemble, hostPort } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { interopTest, kazoo, onApache, withEnsemble } from './harness.ts';
import { converse, leaveAlone, prepare } from './read-only-conversation.ts';
import { ZkCliSession } from './zkcli-session.ts';

/** Without local sessions an Apache server answers a new read-only client with half a record. */
const LOCAL_SESSIONS = ['localSessionsEnabled=true', 'localSessionsUpgradingEnabled=true'];

/** ZooKeeper reads this key from a system property only. */
function startApache(): Promise<Ensemble> {
  const jvmFlags = ['-Dreadonlymode.enabled=true'];
  return ApacheEnsemble.start(3, { jvmFlags, config: LOCAL_SESSIONS });
}

function start(): Promise<Ensemble> {
  if (onApache) return startApache();
  return PicketEnsemble.start(3, { config: ['readonlymode.enabled=true'] });
}

async function linesOf(starting: Promise<Ensemble>): Promise<string[]> {
  let lines: string[] = [];
  await withEnsemble(starting, async (ensemble) => {
    const past = await prepare(ensemble.server(1).clientPort);
    lines = await converse(await leaveAlone(ensemble), past);
  });
  return lines;
}

interopTest('read-only mode: the wire says what it says on Apache', ['zookeeper'], async () => {
  const expected = await linesOf(startApache());
  assert.ok(expected.includes('sync: xid 20, err -119, zxid LAST, 0 bytes'), expected.join('\n'));
  assert.deepEqual(await linesOf(start()), expected);
});

/** Both others come back; a client's `isro` finds them. */
async function heal(ensemble: Ensemble): Promise<void> {
  await ensemble.restart(2, false);
  await ensemble.restart(3, false);
  await ensemble.serving();
}

interopTest('read-only mode: kazoo reads on and writes again', ['kazoo'], () =>
  withEnsemble(start(), async (ensemble) => {
    await prepare(ensemble.server(1).clientPort);
    await leaveAlone(ensemble);
    const program = kazoo('kazoo_read_only.py', ensemble.connectString);
    await program.waitFor(/^READ ONLY$/m, 60_000);
    await heal(ensemble);
    program.write('healed\n');
    await program.succeeded(90_000);
  }),
);

interopTest('read-only mode: zkCli -r reads on and writes again', ['zookeeper'], () =>
  withEnsemble(start(), async (ensemble) => {
    await prepare(ensemble.server(1).clientPort);
    await leaveAlone(ensemble);
    const alone = hostPort(ensemble.server(1));
    const session = await ZkCliSession.open(ensemble.connectString, ['-r'], 'ConnectedReadOnly');
    assert.equal(await session.run('get /ro'), 'x');
    assert.equal(await session.run('ls -w /ro'), '[child, e]');
    assert.equal(await session.run('create /ro/b x'), 'Not a read-only call: /ro/b');
    assert.equal(await session.run('sync /ro'), 'Sync has failed. rc=-119');
    const other = await ZkCliSession.open(alone, ['-r'], 'ConnectedReadOnly');
    assert.equal(await other.run('set /ro y'), 'Not a read-only call: /ro');
    await other.quit();
    await heal(ensemble);
    await session.event('SyncConnected', 90_000);
    assert.equal(await session.run('create /ro/b x'), 'Created /ro/b');
    await session.event('NodeChildrenChanged /ro');
    await session.quit();
  }),
);
