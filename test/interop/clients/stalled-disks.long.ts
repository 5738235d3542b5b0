/**
 * Real clients with writes outstanding, while all disks stall for several session timeouts. Those
 * that ping meanwhile stay connected. The others hear nothing, as from ZooKeeper.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { connect } from '../../../node/client/library/index.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { compileC, THREADED } from './c-programs.ts';
import { startCurator } from './curator.ts';
import { LOAD_TIMEOUT_MS } from './load.ts';
import { withStallingEnsemble } from './stalling-ensemble.ts';

const SESSION_MS = 8000;
const STALL_MS = 3 * SESSION_MS;
const CONFIG = [`maxSessionTimeout=${SESSION_MS}`];

interopTest(
  'clients that ping keep their connections and locks through a stall of all disks',
  ['curator', 'kazoo'],
  (t) =>
    withStallingEnsemble(CONFIG, async (ensemble, stall) => {
      const hosts = ensemble.connectString;
      const writers = [
        await startCurator('Failover', [hosts, '/curator']),
        startKazoo('kazoo_failover.py', hosts, '/kazoo'),
      ];
      for (const program of writers) await program.waitFor(/^SESSION .*\n/m, LOAD_TIMEOUT_MS);
      const holders = await Promise.all(
        ensemble.servers.map(async ({ sid, clientPort }) => {
          const zk = await connect(`127.0.0.1:${clientPort}`, {
            learnServers: false,
            timeoutMs: LOAD_TIMEOUT_MS,
          });
          t.after(() => zk.close());
          return { zk, lock: await zk.lock(`/lock${sid}`) };
        }),
      );

      const endMs = Date.now() + STALL_MS;
      const stalled = stall(STALL_MS, () => undefined);
      await Promise.all(holders.map(({ zk }) => zk.set('/', '')));
      assert.ok(Date.now() > endMs - SESSION_MS, 'the writes have waited for the disks');
      await stalled;
      assert.deepEqual(
        holders.map(({ lock }) => lock.isHeld),
        [true, true, true],
      );
      for (const program of writers) program.write('verify\n');
      for (const program of writers)
        assert.equal((await program.waitFor(/^ERRORS (\d+)\n/m, LOAD_TIMEOUT_MS))[1], '0');
      await Promise.all(holders.map(({ zk }) => zk.close()));
    }),
);

interopTest(
  'clients that do not ping keep their sessions and locks through a stall of all disks',
  ['cClient', 'curator', 'kazoo'],
  (t) =>
    withStallingEnsemble(CONFIG, async (ensemble, stall) => {
      const hosts = ensemble.connectString;
      const binary = await compileC('c_stall.c', THREADED, path.join(tempDir(), 'c'));
      const programs = [
        await startCurator('Busy', [hosts, '/curator']),
        startKazoo('kazoo_busy.py', hosts, '/kazoo'),
        new Program(binary, [hosts, '/c']),
      ] as const;
      for (const program of programs) await program.waitFor(/^READY\n/m, LOAD_TIMEOUT_MS);

      await stall(STALL_MS, () => {
        for (const program of programs) program.write('\n');
      });
      const java = await finish(programs[0]);
      const kazoo = await finish(programs[1]);
      const c = await finish(programs[2]);
      t.diagnostic(JSON.stringify({ java, kazoo, c }));

      // The write fails at the read timeout, and takes effect all the same.
      assert.deepEqual(c, { sent: 1, failed: 1, applied: 1, disconnects: 1 });
      assert.ok(java.disconnects > 0 && java.failed > 0, 'Java leaves at its read timeout');
      assert.ok(java.applied >= java.sent - java.failed && java.applied <= java.sent);
      // kazoo times out only on a ping, and sends none while it is busy.
      assert.deepEqual(kazoo, { sent: kazoo.sent, failed: 0, applied: kazoo.sent, disconnects: 0 });
    }),
);

/**
 * A program starts writing at its first line of input. At the second, it checks that it still has
 * its lock or ephemeral znode, and prints these counts.
 */
async function finish(program: Program) {
  program.write('\n');
  const counts = /^sent=(\d+) failed=(\d+) applied=(\d+) disconnects=(\d+)\n/m;
  const match = await program.waitFor(counts, LOAD_TIMEOUT_MS);
  const [, sent = 0, failed = 0, applied = 0, disconnects = 0] = match.map(Number);
  return { sent, failed, applied, disconnects };
}
