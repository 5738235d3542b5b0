/** Upgrades, changes of `picket.cluster.tls` and key rotations lose no session and no write. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { AgentPort } from '../../../firmware-host/host/power/agent-port.ts';
import { createCommand, outcome } from '../../../firmware-host/host/power/protocol.ts';
import { RemoteAgents } from '../../../firmware-host/host/power/remote-agents.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import type { ClusterKey } from '../../../node/core/boards/key-forms.ts';
import { buildReleased, LAST_RELEASE } from '../../helpers/apache/released.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { ROTATION_PAIRS } from '../../helpers/net/cluster-keys.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { withRollout } from '../../helpers/servers/rollout.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { compileC, THREADED } from '../../interop/clients/c-programs.ts';
import { nodeClientLoad } from '../../interop/clients/client-loads.ts';
import { type Load, ProgramLoad } from '../../interop/clients/load.ts';
import { ZkCliSession } from '../../interop/zookeeper/zkcli-session.ts';

const TIMEOUT_MS = 900_000;
const WAIT_MS = 60_000;

test('an upgrade, `require`, two new keys and `off` again, with power cuts in every step', () =>
  withRollout({ cutsPower: true }, async (rollout) => {
    await rollout.cutPower();
    await rollout.moveThrough('off', 'accept', 'prefer', 'require');
    await rollout.rotateKey();
    await rollout.rotateKey();
    await rollout.moveThrough('prefer', 'accept', 'off');
  }));

interopTest(
  'keyed sessions of Java, kazoo, C and Node.js clients survive a key rotation',
  ['zookeeper', 'kazoo', 'cClient'],
  async (t) => {
    const dir = tempDir();
    const loads: Load[] = [];
    let java: ZkCliSession | undefined;
    let rounds = 0;
    t.after(() => {
      for (const load of loads) load.abort();
    });
    const onStep = async (): Promise<void> => {
      if (java === undefined) return;
      rounds += 1;
      await Promise.all(loads.map((load) => load.awaitProgress(rounds)));
      await until('the Java client to reconnect', WAIT_MS, async () => {
        return (await java?.run('get /java')) === 'alive';
      });
    };
    const binary = await compileC('c_kills.c', THREADED, path.join(dir, 'c'));
    await withRollout({ onStep }, async (rollout) => {
      await rollout.moveThrough('accept', 'prefer', 'require');
      const hosts = rollout.ensemble.connectString;
      java = await ZkCliSession.open(hosts);
      await java.run('create -e /java alive');
      const kazoo = startKazoo('mixed_hold.py', hosts, '/kazoo');
      await kazoo.waitFor(/^HOLDING$/m);
      loads.push(new ProgramLoad(new Program(binary, [hosts, '/c'])), await nodeClientLoad(hosts));
      await Promise.all(loads.map((load) => load.awaitStarted()));
      // The last step passes only if each client has adopted the password under the new key.
      await rollout.rotateKey();
      await Promise.all(loads.map((load) => load.finish()));
      kazoo.write('end\n');
      await kazoo.awaitSuccess();
      assert.ok(!java.events.some((event) => event.includes('Expired')), String(java.events));
    });
  },
  TIMEOUT_MS,
);

test('the key is rotated beside the last release, and no dying gasp is ignored', () =>
  withRollout({ oldSids: [2] }, async (rollout) => {
    await rollout.moveThrough('off');
    await rollout.rotateKey();
  }));

test('a comment as the key survives an upgrade and a rollback, and is rotated', () =>
  withRollout({ keyText: '#Managed by Ansible\nsecret' }, async (rollout) => {
    const warnings = () =>
      rollout.ensemble.log(1, Number.POSITIVE_INFINITY).match(/tls#rotating-the-key/g)?.length;
    await rollout.moveThrough('accept');
    assert.equal(warnings(), 2);
    await rollout.moveThrough('prefer', 'require');
    await rollout.rollBack();
    await rollout.rotateKey();
    // One for each start, except the last.
    assert.equal(warnings(), 7);
  }));

test('power commands pass to and from the last release throughout a rotation', async (t) => {
  const power = path.join(buildReleased(LAST_RELEASE).directory, 'dist/firmware-host/host/power');
  const load = (file: string) => import(pathToFileURL(path.join(power, file)).href);
  const old = { ...(await load('agent-port.js')), ...(await load('remote-agents.js')) };
  const [host, timers, log] = ['127.0.0.1', systemClock, new RecordingLog()];
  const execute = async () => outcome('done', 'It is done.');
  const command = createCommand('status');
  for (const { from, to, name } of ROTATION_PAIRS) {
    const [oldPort = 0, newPort = 0] = await claimPorts(2);
    const common = { sid: 2, key: to, listenHost: host, timers, log };
    for (const agent of [
      new old.AgentPort({ ...common, key: asReleased(to), listenPort: oldPort, execute }),
      new AgentPort({ ...common, listenPort: newPort, execute }),
    ]) {
      await agent.start();
      t.after(() => agent.stop());
    }
    const sender = { sid: 1, key: from, timers };
    const at = (port: number) => new Map([[2, { host, port }]]);
    const toOld = new RemoteAgents({ ...sender, addresses: at(oldPort) });
    const fromOld = new old.RemoteAgents({
      ...sender,
      key: asReleased(from),
      addresses: at(newPort),
    });
    assert.equal((await toOld.request(2, command)).text, 'It is done.', name);
    assert.equal((await fromOld.request(2, command)).text, 'It is done.', name);
  }
});

/** The release's modules take the first key, with the second as its property. */
function asReleased({ first, second }: ClusterKey): Uint8Array {
  return Object.assign(Buffer.from(first), { second });
}
