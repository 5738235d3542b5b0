/**
 * ZooKeeper's zkCli on three Picket servers: a scripted session whose output must match
 * ZooKeeper's line by line, commands through every member, and watches fired by another session.
 */
import assert from 'node:assert/strict';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble, ZKCLI_JAVA_ARGS } from '../../helpers/apache/apache.ts';
import { interopTest, startThree, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader, type Ensemble, hostPort } from '../../helpers/servers/ensemble.ts';
import { Program } from '../../helpers/system/processes.ts';
import { SCRIPT } from './zkcli-script.ts';
import { withoutEvents, ZkCliSession } from './zkcli-session.ts';

interface Transcript {
  readonly lines: string[];
  readonly events: string[];
}

/**
 * Connects to the leader. A ZooKeeper leader that has committed but not yet applied a setAcl still
 * uses the old ACL, which a client of another server could observe.
 */
async function recordTranscript(ensemble: Ensemble): Promise<Transcript> {
  const leader = await awaitLeader(ensemble);
  const session = await ZkCliSession.open(hostPort(ensemble.server(leader)));
  const lines: string[] = [];
  for (const command of SCRIPT)
    lines.push(`] ${command}`, ...(await session.run(command)).split('\n'));
  // Read the events before quitting: whether zkCli prints the close event is a race.
  const { events } = session;
  await session.quit();
  return { lines, events };
}

interopTest('zkCli: a session prints the same as on ZooKeeper', ['zookeeper'], async () => {
  let expected: Transcript = { lines: [], events: [] };
  // TTL znodes and hard quotas are enabled by default in Picket, but not in ZooKeeper.
  const config = ['extendedTypesEnabled=true', 'enforceQuota=true'];
  await withEnsemble(ApacheEnsemble.start(3, { config }), async (apache) => {
    expected = await recordTranscript(apache);
  });
  assert.ok(
    expected.lines.some((line) => line.startsWith('Created /a')) && expected.events.length > 8,
    `the session on ZooKeeper succeeded:\n${expected.lines.join('\n')}`,
  );
  await withEnsemble(startThree(), async (ensemble) => {
    const actual = await recordTranscript(ensemble);
    assert.deepEqual(actual.lines, expected.lines);
    assert.deepEqual(actual.events, expected.events);
  });
});

/** Runs one command in a separate zkCli process, which must succeed. */
async function runCommand(ensemble: Ensemble, sid: number, ...command: string[]): Promise<string> {
  const server = hostPort(ensemble.server(sid));
  const program = new Program('java', [...ZKCLI_JAVA_ARGS, '-server', server, ...command]);
  return withoutEvents(await program.awaitSuccess(60_000));
}

interopTest('zkCli: every member, watches and a killed server', ['zookeeper'], () =>
  withEnsemble(startThree(), async (ensemble) => {
    await runCommand(ensemble, 1, 'create', '/one', 'first');
    const leader = await awaitLeader(ensemble);
    const others = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid !== leader);
    const [firstFollower = 0, secondFollower = 0] = others;
    const hosts = [firstFollower, secondFollower, leader]
      .map((sid) => hostPort(ensemble.server(sid)))
      .join(',');
    const watcherSession = await ZkCliSession.open(hosts);
    await watcherSession.run('sync /');
    assert.equal(await watcherSession.run('get -w /one'), 'first');
    assert.equal(await watcherSession.run('ls -w /one'), '[]');
    assert.equal(await watcherSession.run('create -e /one/mine x'), 'Created /one/mine');
    await watcherSession.awaitEvent('NodeChildrenChanged /one');
    await runCommand(ensemble, secondFollower, 'set', '/one', 'second');
    await watcherSession.awaitEvent('NodeDataChanged /one');
    assert.match(await runCommand(ensemble, leader, 'get', '/one'), /^second$/m);

    assert.equal(await watcherSession.run('get -w /one'), 'second');
    // The client shuffles its server list, so find the server that it is connected to.
    const connectedSid = await findConnectedSid(ensemble, watcherSession);
    await ensemble.kill(connectedSid, 'SIGKILL');
    await watcherSession.awaitEvent('Disconnected');
    await watcherSession.awaitEvent('SyncConnected');
    await awaitLeader(ensemble, connectedSid);
    const rest = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid !== connectedSid);
    // The watch moved with the session (setWatches), and so did the ephemeral.
    await runCommand(ensemble, rest[0] ?? 0, 'set', '/one', 'third');
    await watcherSession.awaitEvent('NodeDataChanged /one');
    assert.equal(await watcherSession.run('get /one/mine'), 'x');
    await watcherSession.quit();
    await ensemble.restart(connectedSid);
    assert.match(await runCommand(ensemble, connectedSid, 'ls', '/one'), /^\[\]$/m);
  }),
);

/** The server that holds the connection of the session that owns /one/mine, by `cons`. */
async function findConnectedSid(ensemble: Ensemble, session: ZkCliSession): Promise<number> {
  await session.run('stat /one/mine');
  for (const server of ensemble.servers) {
    const connections = await fourLetter(server.clientPort, 'cons');
    if (connections.includes(`sid=${session.lastEphemeralOwner},`)) return server.sid;
  }
  throw new Error('no server lists the session of zkCli');
}
