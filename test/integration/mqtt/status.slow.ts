/** The log, `picket status` and the metrics show why the MQTT bridge does not publish. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import type { MqttBridge } from '../../../node/server/mqtt/bridge.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { FakeTree } from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  awaitStatus,
  BridgedServer,
  cleanUp,
  cleanups,
  connect,
  startAedes,
  startBridge,
  startLeadingBridge,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

function awaitReport(bridge: MqttBridge, pattern: RegExp): Promise<unknown> {
  return until(String(pattern), WAIT_MS, () => {
    const { state, lag, reason } = bridge.report();
    return pattern.test(`${state} ${lag} ${reason}`);
  });
}

describe('the state of the MQTT bridge', () => {
  afterEach(cleanUp);

  test('reports a broker that starts late and refuses the login', async () => {
    const [port = 0] = await claimPorts(1);
    const server = new BridgedServer();
    const client = await server.start(`mqtt://127.0.0.1:${port}`, '4lw.commands.whitelist=*');
    const metrics = async () => {
      const all = parseMntr(await fourLetter(server.port, 'mntr'));
      return ['state', 'healthy', 'lag'].map((name) => all.get(`zk_mqtt_bridge_${name}`));
    };
    // This line can come before "picket is up", which `start` has already waited for.
    await until('a refused connection', WAIT_MS, () => {
      return server.process?.output.includes('ECONNREFUSED');
    });
    const broker = await startAedes({ port });
    let isRefusing = true;
    broker.aedes.authenticate = (_client, _user, _password, done) => done(null, !isRefusing);
    await server.process?.waitFor(/Not authorized; check picket\.mqtt\.username/, WAIT_MS);
    for (const path of ['/a', '/b']) await client.create(path, 'x');
    assert.deepEqual(await metrics(), ['5', '0', '2']);
    const address = `127.0.0.1:${server.port}`;
    await awaitStatus(address, /needs attention.*disconnected, lag 2 changes.*Not authorized/);
    assert.equal(server.process?.output.match(/Not authorized/g)?.length, 1);
    isRefusing = false;
    await until('recovery', 2 * WAIT_MS, async () => (await metrics()).join() === '0,1,0');
    await awaitStatus(
      address,
      /^Healthy(?!.*needs attention).*publishing, lag 0 changes\. The ensemble is open/,
    );
  });

  test('any server shows the leader\'s bridge state, or "paused" if it has no bridge', async () => {
    const { url } = await startAedes();
    const configOf = (sid: number) => (sid === 3 ? [] : [`picket.mqtt.url=${url}`]);
    const options = { config: STABLE_LEADER, configOf, clientAddresses: true };
    const ensemble = await PicketEnsemble.start(3, options);
    cleanups.push(() => ensemble.stop());
    const electLeader = (isAcceptable: (sid: number) => boolean) =>
      until('the leadership transfer', WAIT_MS, async () => {
        const sid = await awaitLeader(ensemble);
        if (!isAcceptable(sid)) await ensemble.kill(sid, 'SIGUSR2');
        return isAcceptable(sid) && sid;
      });
    const leader = await electLeader((sid) => sid !== 3);
    const follower = ensemble.server(3 - leader);
    await awaitStatus(hostPort(follower), new RegExp(`server ${leader}: publishing, lag 0`));
    await electLeader((sid) => sid === 3);
    await (await connect(follower.clientPort)).create('/a', 'x');
    await awaitStatus(hostPort(follower), /paused, lag 1 change\..*the leader is not publishing/);
  });

  test('a follower reports a leader that leaks private data or stops publishing', async () => {
    const { url } = await startAedes();
    const tree = new FakeTree();
    const leader = await startLeadingBridge(url, tree, { publishesAll: true });
    const follower = startBridge(url, tree, 2, { limits: { ackTimeoutMs: 500 } });
    follower.setRole('following', 1);
    await awaitReport(follower, /^standby 0 the leader publishes data that ACLs protect/);
    await leader.stop();
    tree.create('/a');
    await awaitReport(follower, /^paused 1 the leader is not publishing/);
  });

  test('a broker that acknowledges but discards messages is reported, and resynced later', async () => {
    const { url, aedes } = await startAedes();
    const tree = new FakeTree();
    const bridge = await startLeadingBridge(url, tree, { limits: { ackTimeoutMs: 500 } });
    let isDiscarding = true;
    aedes.authorizePublish = (_client, packet, done) => {
      if (isDiscarding) packet.topic = 'discarded';
      done(null);
    };
    tree.create('/a', 'x');
    await awaitReport(bridge, /acknowledges the cursor but does not deliver it/);
    isDiscarding = false;
    await awaitReport(bridge, /^publishing 0 $/);
    await awaitCursor(url, tree.zxid);
    await assertRetainedEquals(url, tree);
  });
});
