/** Real clients with a write outstanding, while all disks stall for several session timeouts. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { publishCardSpeed } from '../../../node/lab/boards/speed/card-speed.ts';
import { connect } from '../../../node/library/index.ts';
import { FAKE_SIGNALS_ONLY } from '../../helpers/boards/mounted-board.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { compileC, THREADED } from './c-programs.ts';
import { startCurator } from './curator.ts';
import { LOAD_TIMEOUT_MS } from './load.ts';

const SESSION_MS = 8000;
const STALL_MS = 3 * SESSION_MS;
const PRELOAD = path.join(import.meta.dirname, '../../helpers/storage/stalled-disk-preload.js');

interopTest(
  'connections, sessions and locks outlast a stall of all disks',
  ['cClient', 'curator', 'kazoo'],
  async (t) => {
    const dir = tempDir();
    const speedFile = path.join(dir, 'speed');
    const ensemble = await PicketEnsemble.start(3, {
      config: [
        ...FAKE_SIGNALS_ONLY,
        'picket.heartbeat.limitMs=60000',
        `maxSessionTimeout=${SESSION_MS}`,
      ],
      nodeFlags: ['--import', PRELOAD],
      env: { SPEED_FILE: speedFile },
    });
    t.after(() => ensemble.stop());
    const hosts = ensemble.connectString;
    const c = new Program(await compileC('c_stall.c', THREADED, path.join(dir, 'c')), [hosts]);
    const writers = [
      await startCurator('Failover', [hosts, '/curator']),
      startKazoo('kazoo_failover.py', hosts, '/kazoo'),
    ];
    for (const program of [c, ...writers])
      await program.waitFor(/^(SESSION|ERRORS) .*\n/m, LOAD_TIMEOUT_MS);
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
    publishCardSpeed(speedFile, { flushDelayMs: 0, isBusy: true });
    setTimeout(() => publishCardSpeed(speedFile, undefined), STALL_MS);
    c.write('\n');
    await Promise.all(holders.map(({ zk }) => zk.set('/', '')));
    assert.ok(Date.now() > endMs - SESSION_MS, 'the writes have waited for the disks');
    assert.deepEqual(
      holders.map(({ lock }) => lock.isHeld),
      [true, true, true],
    );
    for (const program of writers) program.write('verify\n');
    for (const program of [c, ...writers])
      assert.equal((await program.waitFor(/^ERRORS (\d+)\n/m, LOAD_TIMEOUT_MS))[1], '0');
  },
);
