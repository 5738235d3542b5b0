/**
 * Runs a Maven project with the manual's command, on Picket or on ZooKeeper as a control, and kills
 * the leader while it works.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { inspect } from 'node:util';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { RegistryCaller } from '../../helpers/admin/registry.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { SteeringProxy } from '../../helpers/clients/steering-proxy.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import type { Target } from '../clients/leader-kills.ts';

/** Includes Maven's downloads on the first run. */
export const START_TIMEOUT_MS = 600_000;
export const STEP_TIMEOUT_MS = 60_000;

export interface Trial {
  readonly t: TestContext;
  readonly target: Target;
  readonly ensemble: Ensemble;
  /** Picket's service registry. */
  readonly registry: RegistryCaller | undefined;
  /** The application reaches the servers through this proxy; `client` does not. */
  readonly proxy: SteeringProxy;
  readonly client: ZooKeeperClient;
  /** Builds and runs a fresh copy of the project. */
  start(...options: string[]): Program;
}

export interface Workload {
  /** The paths of the application's ephemeral znodes. */
  readonly registrations: readonly string[];
  /** Resolves when the application has done more work, and reacted to any changes made for it. */
  awaitProgress(): Promise<void>;
  /** The errors that the application has reported since the last call. */
  takeErrors(): string[];
}

export function applicationTest(
  name: string,
  project: string,
  target: Target,
  body: (trial: Trial) => Promise<void>,
): void {
  const run = async (t: TestContext, dir: string): Promise<void> => {
    const options = { tickTimeMs: 2000, wait: false };
    // JVMs that start on the same machine can starve the servers for longer than the defaults.
    const config = ['picket.heartbeat.limitMs=8000', 'picket.clients.electionPatienceMs=15000'];
    const [port = 0] = await claimPorts(1);
    const configOf = (sid: number) => (sid === 1 ? [`picket.isos.port=${port}`] : []);
    const registry = target === 'Picket' ? new RegistryCaller(port) : undefined;
    const ensemble = await (target === 'Picket'
      ? PicketEnsemble.start(3, { ...options, config, configOf })
      : ApacheEnsemble.start(3, options));
    const proxy = await SteeringProxy.listen(ensemble);
    const { connectString } = ensemble;
    const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: 40_000 });
    const programs: Program[] = [];
    const start = (...options: string[]): Program => {
      const copy = path.join(dir, String(programs.length));
      const filter = (source: string): boolean => path.basename(source) !== 'target';
      fs.cpSync(path.join(REPO_DIR, project), copy, { recursive: true, filter });
      const args = ['-q', '-f', copy, `-Dservers=${proxy.connectString}`, ...options];
      const program = new Program('mvn', args);
      programs.push(program);
      return program;
    };
    await withEnsemble(Promise.resolve(ensemble), async () => {
      try {
        await awaitServing(ensemble);
        await client.connect();
        await body({ t, target, ensemble, registry, proxy, client, start });
      } catch (error) {
        // The short report omits diagnostics.
        const outputs = programs.map(({ name, output }) => `--- ${name}:\n${output.slice(-8000)}`);
        throw new Error([inspect(error), ...outputs].join('\n'));
      } finally {
        await Promise.all(programs.map((program) => program.stop()));
        proxy.close();
        await client.close();
      }
    });
  };
  interopTest(
    `${name}: ${target}`,
    target === 'Picket' ? ['maven'] : ['maven', 'zookeeper'],
    (t) => run(t, tempDir()),
    2 * START_TIMEOUT_MS,
  );
}

/** Kills the leader twice: with all of the application's sessions on a follower, then on it. */
export async function killLeaders(trial: Trial, workload: Workload): Promise<void> {
  const { t, target, ensemble, proxy, client } = trial;
  const { sessionIds } = proxy;
  const readOwners = () => Promise.all(workload.registrations.map((it) => ownerOf(client, it)));
  const owners = await readOwners();
  assert.ok(owners.length > 0 && owners.every((owner) => sessionIds.includes(owner)));

  for (const role of ['follower', 'leader']) {
    const leader = await awaitLeader(ensemble);
    const before = await proxy.steer(sessionIds, role === 'leader' ? leader : (leader % 3) + 1);
    await workload.awaitProgress();
    workload.takeErrors();

    await ensemble.kill(leader);
    await awaitLeader(ensemble, leader);
    await ensemble.restart(leader, false);
    await awaitServing(ensemble);
    await proxy.awaitConnected(sessionIds);
    await client.connect();
    await workload.awaitProgress();

    const errors = workload.takeErrors();
    const lost = before.filter(({ socket }) => socket.destroyed).length;
    t.diagnostic(`on a ${role}: ${lost} of ${before.length} reconnected; errors: [${errors}]`);
    assert.deepEqual(await readOwners(), owners);
    if (target === 'Picket' && role === 'follower') {
      assert.deepEqual({ lost, errors }, { lost: 0, errors: [] });
    } else {
      assert.equal(lost, before.length);
    }
  }
}

/** Waits longer than the ensemble's own method, because the servers compete with JVMs. */
async function awaitServing(ensemble: Ensemble): Promise<void> {
  for (const { sid } of ensemble.servers) {
    await until(`server ${sid} to serve`, START_TIMEOUT_MS, () => ensemble.mode(sid));
  }
}

/** Waits for the znode, because Curator deletes and recreates its instance when it reconnects. */
async function ownerOf(client: ZooKeeperClient, znode: string): Promise<bigint> {
  const exists = async () => (await client.exists(znode)) ?? false;
  const stat = await until(znode, STEP_TIMEOUT_MS, exists);
  return BigInt.asUintN(64, stat.ephemeralOwner.toBigInt());
}

/** Returns a function that yields the matching lines printed since its last call. */
export function newLines(programs: readonly Program[], pattern: RegExp): () => string[] {
  const offsets = programs.map(({ output }) => output.length);
  return () =>
    programs.flatMap(({ output }, i) => {
      const text = output.slice(offsets[i]);
      offsets[i] = output.length;
      return text.split('\n').filter((line) => pattern.test(line));
    });
}
