/**
 * An ensemble of the last release under load, whose servers are upgraded and reconfigured in
 * rolling restarts. Each step adds a session with an ephemeral and a registry lease, and all of
 * them must survive every later step.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { ClusterTlsStage } from '../../../node/core/boards/cluster-tls.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import type { SessionId } from '../../../node/core/session-id.ts';
import { sessionPassword } from '../../../node/core/tree/sessions/session-password.ts';
import { type RegistryCaller, startRegistries } from '../admin/registry.ts';
import { buildReleased, LAST_RELEASE } from '../apache/released.ts';
import { assertEqualTrees, connectClient } from '../clients/client-tree.ts';
import { WireClient } from '../clients/wire-client.ts';
import { LIGHT_MS, LOAD, Writer } from '../clients/writer.ts';
import { until, withTimeout } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';
import { awaitEqualZxids, logsOf } from './ensemble.ts';
import type { PicketEnsemble } from './picket.ts';

const SIDS = [1, 2, 3];
const SESSION_MS = 120_000;
const WAIT_MS = 60_000;
const LEASE_BODY = { endpoint: 'http://127.0.0.1:8080' };

export interface RolloutOptions {
  /** The content of the first key file, if not a random key. */
  readonly keyText?: string;
  /** Kills all servers in the middle and at the end of every step. */
  readonly cutsPower?: boolean;
  /** Servers that stay on the last release. */
  readonly oldSids?: readonly number[];
  /** Called when a step is complete. */
  readonly onStep?: () => Promise<unknown>;
}

interface Owner {
  readonly writer: Writer;
  readonly sessionId: bigint;
  readonly ephemeral: string;
  readonly lease: string;
  readonly isKeyed: boolean;
}

/** Runs `body` on a new ensemble, and then checks that nothing was lost. */
export async function withRollout(
  options: RolloutOptions,
  body: (rollout: Rollout) => Promise<void>,
): Promise<void> {
  const dir = tempDir();
  const keyFile = writeKey(dir, options.keyText);
  const { main } = buildReleased(LAST_RELEASE);
  const oldMains = new Map(SIDS.map((sid) => [sid, main]));
  const { ensemble, registryOf } = await startRegistries(SIDS.length, {
    main: oldMains,
    nodeFlags: [],
    config: [`picket.cluster.keyFile=${keyFile}`, `maxSessionTimeout=${SESSION_MS}`],
  });
  const rollout = new Rollout(ensemble, registryOf(1), oldMains, keyFile, options);
  try {
    await rollout.start();
    await body(rollout);
    await rollout.verify();
  } catch (error) {
    throw new Error(`in step ${rollout.stepName}: ${error}\n${logsOf(ensemble)}`, { cause: error });
  } finally {
    await rollout.stop();
  }
}

class Rollout {
  readonly ensemble: PicketEnsemble;
  stepName = '0, on the last release';
  private readonly registry: RegistryCaller;
  /** A server without an entry starts the current version. */
  private readonly oldMains: Map<number, string>;
  private readonly options: RolloutOptions;
  private readonly owners: Owner[] = [];
  private readonly runs: Promise<void>[] = [];
  private stage: ClusterTlsStage = 'off';
  private keyFile: string;
  private secondKeyFile: string | undefined;
  private failure: unknown;
  private isDone = false;

  constructor(
    ensemble: PicketEnsemble,
    registry: RegistryCaller,
    oldMains: Map<number, string>,
    keyFile: string,
    options: RolloutOptions,
  ) {
    this.ensemble = ensemble;
    this.registry = registry;
    this.oldMains = oldMains;
    this.keyFile = keyFile;
    this.options = options;
  }

  async start(): Promise<void> {
    const client = await connectClient(this.ensemble, SIDS);
    await client.create(LOAD, '');
    await client.close();
    await this.addOwner();
  }

  /** One rolling restart for each stage. The first one also upgrades the servers. */
  async moveThrough(...stages: ClusterTlsStage[]): Promise<void> {
    for (const stage of stages) {
      this.stage = stage;
      await this.step(`to ${stage}`);
    }
  }

  /** Returns to the last release in a rolling restart. */
  async rollBack(): Promise<void> {
    const { main } = buildReleased(LAST_RELEASE);
    for (const sid of SIDS) this.oldMains.set(sid, main);
    await this.step('rolling back', SIDS);
  }

  async rotateKey(): Promise<void> {
    const [oldFile, newFile] = [this.keyFile, writeKey(path.dirname(this.keyFile))];
    this.secondKeyFile = newFile;
    await this.step('adding the new key');
    [this.keyFile, this.secondKeyFile] = [newFile, oldFile];
    await this.step('swapping the keys');
    this.secondKeyFile = undefined;
    await this.step('removing the old key');
  }

  /** Kills all servers at once, and starts them again. */
  async cutPower(): Promise<void> {
    await Promise.all(SIDS.map((sid) => this.ensemble.kill(sid)));
    for (const sid of SIDS) await this.ensemble.restart(sid, false);
    await this.ensemble.awaitServing();
    await this.awaitWrites();
  }

  async verify(): Promise<void> {
    const { ensemble } = this;
    this.isDone = true;
    await withTimeout(WAIT_MS, 'the writers to finish', Promise.all(this.runs));
    if (this.failure !== undefined) throw this.failure;
    await awaitEqualZxids(ensemble);
    const tree = await assertEqualTrees(ensemble);
    const ownerOf = (znode: string): SessionId =>
      tree.get(znode)?.ephemeralOwner ?? assert.fail(`${znode} is gone`);
    for (const { writer, sessionId, ephemeral, lease, isKeyed } of this.owners) {
      writer.assertAllApplied(tree);
      assert.equal(writer.client.sessionId, sessionId);
      assert.equal(ownerOf(ephemeral).toBigInt(), sessionId);
      for (const znode of [ephemeral, lease])
        assert.equal(await this.isDerivable(ownerOf(znode)), !isKeyed, `the session of ${znode}`);
    }
    for (const sid of SIDS) {
      const log = ensemble.log(sid, Number.POSITIVE_INFINITY);
      assert.doesNotMatch(log, /ignored a datagram|the cluster key differs/);
    }
  }

  async stop(): Promise<void> {
    this.isDone = true;
    for (const { writer } of this.owners) writer.client.detach();
    await this.ensemble.stop();
  }

  private async step(name: string, oldSids = this.options.oldSids ?? []): Promise<void> {
    const { cutsPower = false, onStep } = this.options;
    const number = this.owners.length;
    this.stepName = `${number}, ${name}`;
    // Vary the order, so that the leader is not always restarted at the same point.
    const order = SIDS.map((sid) => ((sid + number) % SIDS.length) + 1);
    for (const [index, sid] of order.entries()) {
      await this.ensemble.kill(sid, 'SIGTERM');
      if (!oldSids.includes(sid)) this.oldMains.delete(sid);
      this.writeConfig(sid);
      await this.ensemble.restart(sid);
      await this.ensemble.awaitServing();
      if (cutsPower && index === number % 2) await this.cutPower();
    }
    await this.addOwner();
    if (cutsPower) await this.cutPower();
    else await this.awaitWrites();
    for (const { lease } of this.owners) assert.equal(await this.register(lease), 'unchanged');
    await onStep?.();
  }

  private writeConfig(sid: number): void {
    const file = path.join(this.ensemble.server(sid).dir, 'zoo.cfg');
    const others = fs.readFileSync(file, 'utf8').replace(/^picket\.cluster\..*\n/gm, '');
    const { stage, keyFile, secondKeyFile } = this;
    const lines = Object.entries({ tls: stage, keyFile, secondKeyFile }).flatMap(([key, value]) =>
      value === undefined ? [] : [`picket.cluster.${key}=${value}\n`],
    );
    fs.writeFileSync(file, others + lines.join(''));
  }

  private async addOwner(): Promise<void> {
    const name = `step-${this.owners.length}`;
    const writer = new Writer(name, this.ensemble.connectString, SESSION_MS);
    const [ephemeral, lease] = [`/${name}`, `/ISoS/Rollout/C/S/${name}`];
    await writer.start();
    const { sessionId } = writer.client;
    this.owners.push({ writer, sessionId, ephemeral, lease, isKeyed: this.stage === 'require' });
    await writer.client.create(ephemeral, '', { flags: CreateMode.ephemeral });
    assert.equal(await this.register(lease), 'created');
    // Later writers are slower, so that the load stays about the same.
    const run = writer.run(() => !this.isDone, LIGHT_MS * this.owners.length);
    this.runs.push(
      run.catch((error: unknown) => {
        this.failure ??= error;
      }),
    );
  }

  private register(lease: string): Promise<unknown> {
    return until(`the registry to accept ${lease}`, WAIT_MS, async () => {
      const response = await this.registry.put(`${lease}?ttl=120`, LEASE_BODY).catch(() => null);
      return response?.body.result;
    });
  }

  private async awaitWrites(): Promise<void> {
    const counts = this.owners.map(({ writer }) => writer.acknowledged);
    await until('every session to write', WAIT_MS, () => {
      if (this.failure !== undefined) throw this.failure;
      return this.owners.every(({ writer }, i) => writer.acknowledged > (counts[i] ?? 0));
    });
  }

  /** Whether ZooKeeper's password opens the session. */
  private async isDerivable(session: SessionId): Promise<boolean> {
    const client = await WireClient.open(this.ensemble.server(1).clientPort);
    const response = await client.handshake({ session, password: sessionPassword(session) });
    client.drop();
    return (response ?? assert.fail('no connect response')).timeoutMs > 0;
  }
}

function writeKey(dir: string, text = randomBytes(32).toString('base64')): string {
  const file = path.join(dir, `key-${fs.readdirSync(dir).length}`);
  fs.writeFileSync(file, `${text}\n`, { mode: 0o600 });
  return file;
}
