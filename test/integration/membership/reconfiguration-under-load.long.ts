/**
 * With held locks and steady writes, three servers become five and then three others. No session,
 * lock or write is lost, with each kind of protection between the servers. The only interruption is
 * the removed leader's transfer. The pauses are only printed, for the benchmarks page.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../../node/client/library/index.ts';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { hostPort, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';
import { countLogLines, saslLines, stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const WARM_UP_MS = 2000;
const SETTLE_MS = 500;
const SIDS = [1, 2, 3, 4, 5, 6, 7, 8];
/** The reference is the median of these, so that one fast or slow transfer does not decide. */
const TRANSFERS = 5;
const RESUMED = /\belection: /;
/** How often each server logs that it votes, takes part in a transfer, and resumes serving. */
const INTERRUPTIONS = [
  [/looking for a leader/, 0],
  [/is now the leader: /, 1],
  [RESUMED, 1],
] as const;

/** Clients that each set their own znode, one write after another. */
class Load {
  private readonly writers: Promise<void>[] = [];
  /** When each writer began its last completed write. */
  private readonly wroteAtMs = new Map<string, number>();
  private longestMs = 0;
  private isStopped = false;
  private failure: unknown;

  async add(client: ZooKeeperClient): Promise<void> {
    const path = await client.create(`/writer-${this.writers.length}`, '');
    const writer = this.write(client, path);
    writer.catch((error) => {
      this.failure ??= error;
    });
    this.writers.push(writer);
  }

  /** The longest write during `step`, in milliseconds. */
  async pauseOf(step: () => Promise<void>): Promise<number> {
    this.longestMs = 0;
    await step();
    await delay(SETTLE_MS);
    const endMs = performance.now();
    await until('a write through every server', WAIT_MS, () => {
      assert.ifError(this.failure);
      return [...this.wroteAtMs.values()].every((atMs) => atMs > endMs);
    });
    return Math.ceil(this.longestMs);
  }

  /** Rejects if a connection or a write was lost, or a write was applied twice. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.writers);
  }

  private async write(client: ZooKeeperClient, path: string): Promise<void> {
    for (let version = 0; !this.isStopped; version += 1) {
      const startMs = performance.now();
      await client.setData(path, '', version);
      this.wroteAtMs.set(path, startMs);
      this.longestMs = Math.max(this.longestMs, performance.now() - startMs);
    }
  }
}

async function replaceAll(context: TestContext, protection: readonly string[]): Promise<void> {
  const config = [...RECONFIG_LINES, ...protection];
  const first = await PicketEnsemble.start(3, { config, clientAddresses: true });
  const ensembles = [first];
  const clients: { close(): Promise<unknown> }[] = [];
  context.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all(ensembles.map((ensemble) => ensemble.stop()));
  });
  for (const sid of SIDS.slice(3)) {
    ensembles.push(await startNewcomer(sid, first.servers, { config }));
  }
  const of = (sid: number): PicketEnsemble => ensembles[Math.max(0, sid - 3)] ?? first;
  const server = (sid: number) => of(sid).server(sid);
  const awaitLeaderAmong = (sids: readonly number[]): Promise<number> =>
    until(`one of ${sids} to lead`, WAIT_MS, async () => {
      const modes = await Promise.all(sids.map((sid) => of(sid).mode(sid)));
      return sids[modes.indexOf('leader')];
    });
  const count = (pattern: RegExp): number[] =>
    SIDS.map((sid) => countLogLines(of(sid), sid, pattern));
  const logs = (): string => ensembles.map((it) => logsOf(it, 20)).join('\n');
  const load = new Load();
  const pauseOf = (step: () => Promise<void>): Promise<number> =>
    load.pauseOf(step).catch((error) => assert.fail(`${error}\n${logs()}`));
  const locks = [];
  for (const sid of SIDS) {
    await until(`server ${sid} to earn its vote`, WAIT_MS, async () =>
      (await fourLetter(server(sid).clientPort, 'brds')).includes('"hasVote":true'),
    );
    const holder = await connect(hostPort(server(sid)), { sessionTimeoutMs: 20_000 });
    const writer = await connectSuperUser(of(sid), sid);
    clients.push(holder, writer);
    locks.push(await holder.lock(`/locks/${sid}`));
    await load.add(writer);
  }
  const admin = await connectSuperUser(first, 1);
  clients.push(admin);

  // The first seconds of the load are slower, until the compiler has caught up.
  await delay(WARM_UP_MS);
  const transfersMs: number[] = [];
  while (transfersMs.length < TRANSFERS) {
    const leader = await awaitLeaderAmong([1, 2, 3]);
    const elections = count(RESUMED);
    const pauseMs = await pauseOf(async () => {
      await first.kill(leader, 'SIGUSR2');
      // Slow followers turn a transfer into an election. The same server can win that, because
      // the others also decline to lead after their own transfers.
      await until('every server to have a leader again', WAIT_MS, () =>
        count(RESUMED).every((lines, at) => lines > (elections[at] ?? 0)),
      );
    });
    transfersMs.push(pauseMs);
  }
  const before = INTERRUPTIONS.map(([pattern]) => count(pattern));
  const pausesMs: number[] = [];
  for (const voters of [SIDS.slice(0, 5), SIDS.slice(5)]) {
    const pauseMs = await pauseOf(async () => {
      await admin.reconfig({ newMembers: linesOf(voters.map(server)) });
      await awaitLeaderAmong(voters);
      assert.deepEqual(await readVoters(admin), voters);
    });
    pausesMs.push(pauseMs);
  }
  await load.stop();
  for (const lock of locks) {
    assert.ok(!lock.signal.aborted && (await admin.exists(lock.path)) !== null, lock.path);
  }
  const transferMs = transfersMs.toSorted((a, b) => a - b)[Math.floor(TRANSFERS / 2)] ?? 0;
  const ratio = Math.max(...pausesMs) / transferMs;
  context.diagnostic(
    `longest write in transfers: ${transfersMs.join(', ')} ms, median ${transferMs} ms`,
  );
  context.diagnostic(
    `from 3 to 5 and to 3 others: ${pausesMs.join(' and ')} ms, ratio ${ratio.toFixed(2)}`,
  );
  for (const [index, [pattern, expected]] of INTERRUPTIONS.entries()) {
    const added = count(pattern).map((lines, at) => lines - (before[index]?.[at] ?? 0));
    assert.deepEqual(added, Array(SIDS.length).fill(expected), `${pattern}: ${added}\n${logs()}`);
  }
}

test('without protection', (context) => replaceAll(context, []));
test('with cluster TLS', (context) => replaceAll(context, stageLines('require')));
test('with SASL', (context) => replaceAll(context, saslLines(3)));
