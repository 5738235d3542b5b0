/** A real server whose wall clock jumps while it serves, as under NTP on a board without an RTC. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { FAKETIME, fakeDateEnv, setDate } from '../../helpers/system/faked-date.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const HOUR_MS = 3_600_000;

test('TTL znodes are unaffected by wall-clock jumps', {
  skip: FAKETIME === undefined && 'the Debian package faketime is not installed',
}, async () => {
  const home = new ServerHome();
  const [clientPort = 0] = await claimPorts(1);
  home.configure(clientPort);
  setDate(home.dir, `-${Math.floor(Date.now() / 1000) - 60}`);
  const program = home.start(home.configFile, fakeDateEnv(home.dir));
  try {
    await program.waitFor(/picket is up/);
    const client = new ZooKeeperClient({ connectString: `127.0.0.1:${clientPort}` });
    await client.connect();
    const exists = async (name: string): Promise<boolean> => (await client.exists(name)) !== null;
    const create = async (name: string, ttlMs: number): Promise<number> => {
      await client.create(name, 'x', { flags: CreateMode.persistentWithTtl, ttlMs });
      return Number((await client.exists(name))?.ctime);
    };
    /** Waits until the leader has completed a new expiry scan of all znodes. */
    const awaitScan = async (): Promise<void> => {
      await create('/short', 1);
      await until('/short to expire', WAIT_MS, async () => !(await exists('/short')) || undefined);
    };
    const createdMs = await create('/lease', HOUR_MS);
    assert.equal(new Date(createdMs).getUTCFullYear(), 1970);
    for (const offset of ['+0', '+2h', '-2h', '+50y']) {
      setDate(home.dir, offset);
      await awaitScan();
      assert.ok(await exists('/lease'), `the date was set ${offset}`);
    }
    assert.ok((await create('/later', HOUR_MS)) > createdMs + 50 * 365 * 24 * HOUR_MS);
    await client.close();
    assert.deepEqual(await program.stop('SIGTERM'), { code: 0, signal: null });
  } finally {
    await program.stop();
    home.remove();
  }
});
