/**
 * Workloads that run while the leader is killed: Picket's client, node-zookeeper-client, Ansible
 * playbooks, and writes to Patroni's database.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { Exception, CreateMode as NodeMode } from 'node-zookeeper-client';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { readTree } from '../../helpers/clients/client-tree.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { runPlaybook } from '../../helpers/commands/ansible.ts';
import { PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { until } from '../../helpers/system/processes.ts';
import type { PatroniCluster, PatroniNode } from '../applications/patroni-cluster.ts';
import { awaitRowCount, write } from '../applications/patroni-database.ts';
import { type Load, StepLoad } from './load.ts';
import { NodeClient } from './node-client.ts';

const SESSION_MS = 20_000;
const TIMEOUT_MS = 60_000;

/** Each write must be applied exactly once, and the session and its ephemeral must survive. */
export async function ownClientLoad(connectString: string): Promise<StepLoad> {
  const writer = new Writer('own', connectString, SESSION_MS);
  const { client } = writer;
  await client.connect();
  await client.create(LOAD, '');
  await writer.start();
  const ephemeral = `${LOAD}/mine`;
  await client.create(ephemeral, '', { flags: CreateMode.ephemeral });
  const { sessionId } = client;
  const step = async (): Promise<void> => {
    let isDone = false;
    await writer.run(() => {
      isDone = !isDone;
      return isDone;
    });
  };
  const verify = async (): Promise<void> => {
    const tree = await readTree(client, LOAD);
    writer.assertAllApplied(tree);
    assert.equal(client.sessionId, sessionId, 'the session survives');
    assert.equal(
      tree.get(ephemeral)?.ephemeralOwner.toBigInt(),
      sessionId,
      'the session still owns the ephemeral',
    );
  };
  return new StepLoad({ name: "Picket's client", step, verify, close: () => client.close() });
}

/** Creates, versioned sets, and a watch that must fire for each set. */
export async function nodeClientLoad(connectString: string): Promise<StepLoad> {
  const node = await NodeClient.connect(connectString, { sessionTimeout: SESSION_MS });
  const session = node.client.getSessionId();
  const abortController = new AbortController();
  await node.create('/node');
  await node.create('/node/mine', NodeMode.EPHEMERAL);
  let events = 0;
  let steps = 0;

  /**
   * Retries `call` after a connection loss. Returns undefined if a retry fails with `code`, which
   * means that an earlier attempt succeeded.
   */
  async function withRetry<T>(call: () => Promise<T>, code?: number): Promise<T | undefined> {
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await call();
      } catch (error) {
        abortController.signal.throwIfAborted();
        const errorCode = error instanceof Exception ? error.getCode() : undefined;
        if (isRetry && errorCode !== undefined && errorCode === code) return undefined;
        if (errorCode !== Exception.CONNECTION_LOSS) throw error;
      }
    }
  }

  const step = async (n: number): Promise<void> => {
    await withRetry(() => node.create(`/node/${n}`, Buffer.from(String(n))), Exception.NODE_EXISTS);
    const stat = await withRetry(async () => (await node.getData('/node', () => events++))[1]);
    assert.equal(stat?.version, n, 'one version per set');
    await withRetry(() => node.setData('/node', Buffer.from(String(n)), n), Exception.BAD_VERSION);
    await until('the event of the set', TIMEOUT_MS, () => events > n);
    steps = n + 1;
  };
  const verify = async (): Promise<void> => {
    const [names] = (await withRetry(() => node.getChildren('/node'))) ?? [[]];
    const expected = Array.from({ length: steps }, (_, i) => String(i));
    assert.deepEqual(new Set(names), new Set(['mine', ...expected]));
    assert.equal(events, steps, 'one event per watch');
    const ephemeral = await withRetry(() => node.exists('/node/mine'));
    assert.deepEqual(ephemeral?.ephemeralOwner, session, 'the session still owns the ephemeral');
    assert.deepEqual(node.client.getSessionId(), session, 'the session survives');
  };
  const close = async (): Promise<void> => {
    abortController.abort();
    await node.close();
  };
  return new StepLoad({ name: 'node-zookeeper-client', step, verify, close });
}

/** Runs a playbook repeatedly; a failed assertion in it fails the test. */
export function ansibleLoad(connectString: string, dir: string): StepLoad {
  const playbook = path.join(PROGRAMS_DIR, 'znode_kills.yml');
  const step = async (n: number): Promise<void> => {
    const variables = { zookeeper: connectString, path: '/ansible/kills', number: String(n) };
    await runPlaybook(playbook, variables, dir);
  };
  return new StepLoad({ name: 'Ansible', step, progressSteps: 2 });
}

/** The database leader must accept every write and stay leader; all nodes must reconnect. */
export async function patroniLoad(cluster: PatroniCluster, leader: PatroniNode): Promise<Load> {
  const before = await leader.status();
  assert.ok(before !== undefined, 'the leader reports its status');
  let written = 0;
  const step = async (n: number): Promise<void> => {
    await write(leader, `under kills ${n}`);
    written = n + 1;
  };
  const verify = async (): Promise<void> => {
    const after = await leader.status();
    assert.equal(after?.role, before.role, 'the leader is unchanged');
    assert.equal(after?.timeline, before.timeline, 'no replica was promoted');
    assert.equal(after?.postmasterStart, before.postmasterStart, 'PostgreSQL was not restarted');
    for (const node of cluster.nodes) await awaitRowCount(node, 1 + written);
  };
  const load = new StepLoad({ name: "Patroni's database", step, verify });
  return {
    awaitStarted: () => load.awaitStarted(),
    finish: () => load.finish(),
    abort: () => load.abort(),
    awaitProgress: async () => {
      const thresholdS = Date.now() / 1000 + 1;
      await until('every node to reconnect to the store', TIMEOUT_MS, async () => {
        const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
        return statuses.every(
          (status) => status !== undefined && status.lastStoreContactS > thresholdS,
        );
      });
      await load.awaitProgress();
    },
  };
}
