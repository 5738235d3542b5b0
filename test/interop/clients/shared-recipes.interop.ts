/**
 * Verifies the manual's table of recipes that the library shares with Curator and kazoo, and runs
 * their examples as printed. One server, one JVM and one Python process serve all other cases.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type Client, connect, isError, type Lock } from '../../../node/client/library/index.ts';
import { isTwin } from '../../../node/core/locks/twins.ts';
import type { Lock as ShownLock } from '../../../node/server/admin/web-ui/api-types.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { startRegistries } from '../../helpers/admin/registry.ts';
import { WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { isZooKeeper39, KAZOO_ENV } from '../../helpers/apache/versions.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { CURATOR_CLASS_PATH, PYTHON } from '../../helpers/interop/software.ts';
import { patternOf, programsOf, readPage } from '../../helpers/repository/pages.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { startCurator } from './curator.ts';

const WAIT_MS = 120_000;
const APPENDS = 30;
/** As in SharedRecipes.java. */
const PERMITS = 2;
const KAZOO_PAGE = 'docs/use/clients.md#python-with-kazoo';
const CES = '/ISoS/Shop/Sales';

/** Runs a command of SharedRecipes.java, and resolves to its result. */
type Party = (verb: string, path: string, argument: string) => Promise<string>;

/** Returns the directory of the manual's shared_recipes.py. */
function saveSubclasses(): string {
  const dir = tempDir();
  const [subclasses] = programsOf(readPage(KAZOO_PAGE), 'python');
  fs.writeFileSync(path.join(dir, 'shared_recipes.py'), subclasses?.[0].text ?? '');
  return dir;
}

function remoteParty(program: Program): Party {
  return async (...words) => {
    program.write(`${words.join(' ')}\n`);
    return (await program.waitFor(/^=> (.*)\n/m, WAIT_MS))[1] ?? '';
  };
}

function libraryParty(zk: Client): Party {
  let held: Lock | undefined;
  const queues = new Map<string, string[]>();
  const acquire = (path: string, kind: string, ifAvailable: boolean): Promise<Lock> => {
    if (kind === 'permit') return zk.semaphore(path, { permits: PERMITS, ifAvailable });
    if (kind === 'leader') return zk.lead(path, { ifAvailable });
    const mode = kind === 'shared' || kind === 'write' ? kind : 'exclusive';
    return zk.lock(path, { mode, ifAvailable });
  };
  return async (verb, path, kind) => {
    if (verb === 'release') return (await held?.release()) ?? 'released';
    if (verb === 'holders') return queues.get(path)?.join('') ?? '';
    if (verb === 'queue') {
      const queue = queues.get(path) ?? [];
      const index = queue.push('W') - 1;
      queues.set(path, queue);
      // The waiters fail when the client closes.
      acquire(path, kind, false).then(
        () => queue.splice(index, 1, 'H'),
        () => undefined,
      );
      return 'queued';
    }
    try {
      held = await acquire(path, kind, verb === 'try');
      return 'held';
    } catch (error) {
      if (isError(error, 'NotAvailable')) return 'busy';
      throw error;
    }
  };
}

interopTest(
  'the library shares recipes with Curator and kazoo',
  ['curator', 'kazoo'],
  async (t) => {
    const dir = saveSubclasses();
    const programs = programsOf(readPage(KAZOO_PAGE), 'python').slice(1);
    const { ensemble, registryOf } = await startRegistries(1, {
      tickTimeMs: 2000,
      config: [...WEB_UI_CONFIG, 'znode.container.checkIntervalMs=1000'],
    });
    t.after(() => ensemble.stop());
    const servers = ensemble.connectString;
    const curator = remoteParty(await startCurator('SharedRecipes', [servers]));
    const kazoo = remoteParty(startKazoo('kazoo_shared.py', servers, dir));
    const stockKazoo: Party = (verb, path, kind) =>
      kazoo(verb, path, kind === 'exclusive' || kind === 'leader' ? 'stock' : kind);
    const zk = await connect(servers, { sessionTimeoutMs: 40_000 });
    t.after(() => zk.close());
    const library = libraryParty(zk);
    const python = (text: string): Program =>
      new Program(PYTHON, ['-uc', text.replace('127.0.0.1:2181', servers)], { cwd: dir });
    let paths = 0;

    /** Each party in turn holds, while each other one is refused, then waits and takes over. */
    async function assertExclusion(parties: Party[], kind: string, rivalKind = kind) {
      for (const holder of parties) {
        for (const rival of parties.filter((it) => it !== holder)) {
          const path = `/shared/${paths++}`;
          const isSemaphore = kind === 'permit';
          const other = isSemaphore ? await zk.semaphore(path, { permits: PERMITS }) : null;
          const queue = isSemaphore ? `${path}/leases` : path;
          const awaitWaiting = (count: number) =>
            until(`${count} waiting in ${queue}`, WAIT_MS, async () => {
              const names = (await zk.children(queue)).filter((it) => !isTwin(it));
              return names.length === count + (isSemaphore ? PERMITS : 1);
            });
          assert.equal(await holder('take', path, kind), 'held');
          assert.equal(await rival('try', path, rivalKind), 'busy', path);
          await awaitWaiting(0);
          const taken = rival('take', path, rivalKind);
          await awaitWaiting(1);
          await holder('release', path, kind);
          assert.equal(await taken, 'held');
          await rival('release', path, rivalKind);
          await other?.release();
        }
      }
    }

    await t.test('a lock', () => assertExclusion([library, curator, kazoo], 'exclusive'));
    await t.test('an election', () => assertExclusion([library, curator, kazoo], 'leader'));
    await t.test('a semaphore', () => assertExclusion([library, curator], 'permit'));

    await t.test('a read-write lock', async () => {
      for (const other of [curator, stockKazoo]) {
        await assertExclusion([library, other], 'write');
        await assertExclusion([library, other], 'write', 'shared');
        await assertExclusion([library, other], 'shared', 'write');
      }
      for (const party of [library, curator, stockKazoo, library]) {
        assert.equal(await party('take', '/readers', 'shared'), 'held');
      }
    });

    await t.test('a lock with the record of a period', async () => {
      const webUi = new WebUiClient(await awaitAdminPort(ensemble, 1));
      for (const [index, party] of [curator, kazoo].entries()) {
        const path = `/periodic/${index}`;
        const hasRun = await zk.oncePer(path, { periodMs: 3_600_000 }, async () => {
          const { lock }: { lock?: ShownLock } = await webUi.get(`lock?path=${path}`);
          assert.deepEqual([lock?.kind, lock?.count], ['lock', 1]);
          assert.equal(await party('try', path, 'exclusive'), 'busy');
        });
        assert.ok(hasRun);
        assert.equal(await party('take', path, 'exclusive'), 'held');
        await party('release', path, 'exclusive');
      }
    });

    await t.test('three contenders lose no update under one lock', async () => {
      const log = zk.node('/log');
      await log.set('');
      // Holding the lock until all have queued makes them take turns.
      const gate = await zk.lock('/log/lock');
      const appendAll = async (): Promise<void> => {
        for (let i = 0; i < APPENDS; i += 1) {
          await zk.lock('/log/lock', async () => log.set(`${(await log.get())?.value}l`));
        }
      };
      const remote = [curator, kazoo].map((party) => party('append', '/log', `${APPENDS}`));
      const done = Promise.all([appendAll(), ...remote]);
      await until('all to queue', WAIT_MS, async () => {
        return (await zk.contenders('/log/lock')).length === 4;
      });
      await gate.release();
      await done;
      const letters = [...((await log.get())?.value ?? '')].sort().join('');
      assert.equal(letters, [...'ckl'].map((it) => it.repeat(APPENDS)).join(''));
    });

    await t.test("kazoo's subclass survives the deletion of the lock's container", async () => {
      const lock = await zk.lock('/container');
      assert.equal(await kazoo('try', '/container', 'exclusive'), 'busy');
      await lock.release();
      await until('the container to go', WAIT_MS, async () => !(await zk.stat('/container')));
      assert.equal(await kazoo('take', '/container', 'exclusive'), 'held');
    });

    await t.test("kazoo's stock lock", async () => {
      await assertExclusion([library, stockKazoo], 'exclusive');
      await assertExclusion([library, stockKazoo], 'leader');
    });

    await t.test("deleting the holder's znode frees the lock for kazoo", async () => {
      const lock = await zk.lock('/deleted');
      const taken = stockKazoo('take', '/deleted', 'exclusive');
      await until('kazoo', WAIT_MS, async () => (await zk.contenders('/deleted')).length === 2);
      await zk.delete(lock.path);
      assert.equal(await taken, 'held');
    });

    await t.test("Curator's getLeader names the library's leader, then its own", async () => {
      const term = await zk.lead('/named', { id: 'library' });
      await curator('queue', '/named', 'leader');
      await until('Curator', WAIT_MS, async () => (await zk.contenders('/named')).length === 2);
      await library('queue', '/named', 'leader');
      assert.equal(await curator('leader', '/named', '-'), 'library');
      await term.release();
      await until(
        'Curator',
        WAIT_MS,
        async () => (await curator('holders', '/named', '-')) === 'H',
      );
      assert.equal(await curator('leader', '/named', '-'), 'curator');
    });

    await t.test('an unhealthy leader steps down for Curator and for kazoo', async () => {
      for (const [index, other] of [curator, stockKazoo].entries()) {
        const path = `/unhealthy-${index}`;
        const term = await zk.lead(path, { check: () => false, checkIntervalMs: 10 });
        await zk.create(`${path}/last-move`);
        const taken = other('take', path, 'leader');
        await until('the step-down', WAIT_MS, () => term.signal.aborted);
        assert.equal((await zk.contenders(path))[0]?.path, term.path);
        await term.release();
        assert.equal(await taken, 'held');
        await other('release', path, 'leader');
      }
    });

    await t.test("the library refuses the path of kazoo's semaphore", async () => {
      await kazoo('queue', '/seats', 'Semaphore');
      await until('kazoo', WAIT_MS, async () => (await kazoo('holders', '/seats', '-')) === 'H');
      const take = () => zk.semaphore('/seats', { permits: PERMITS });
      await assert.rejects(take, /kazoo's Semaphore .* delete "\/seats-__lock__"/);
      await zk.delete('/seats-__lock__');
      await take();
    });

    await t.test('the web UI names the same holders as the recipes', async () => {
      const webUi = new WebUiClient(await awaitAdminPort(ensemble, 1));
      const times = (kind: string, count: number): string[] => Array(count).fill(kind);
      const readWrite = ['shared', 'shared', 'write', 'shared'];
      const cases: [Party, kinds: string[], holders: string, shown: string][] = [
        [curator, times('exclusive', 3), 'HWW', 'lock curator'],
        [curator, readWrite, 'HHWW', 'readWrite curator'],
        [curator, ['write', 'shared'], 'HW', 'readWrite curator'],
        [curator, times('permit', 4), 'HHWW', 'semaphore curator'],
        [curator, times('leader', 2), 'HW', 'election curator'],
        [curator, times('selector', 2), 'HW', 'lock curator'],
        [kazoo, times('Lock', 3), 'HWW', 'lock kazoo'],
        [kazoo, ['ReadLock', 'ReadLock', 'WriteLock', 'ReadLock'], 'HHWW', 'readWrite kazoo'],
        [kazoo, times('Semaphore', 4), 'HHWW', 'semaphore kazoo'],
        [kazoo, times('Election', 2), 'HW', 'lock kazoo'],
        [library, times('exclusive', 2), 'HW', 'lock curator'],
        [library, readWrite, 'HHWW', 'readWrite curator'],
        [library, times('permit', 4), 'HHWW', 'semaphore curator'],
        [library, times('leader', 2), 'HW', 'election curator'],
      ];
      const awaitShown = (party: Party, path: string, holders: string, shown = holders) =>
        until(`${shown} at ${path}`, WAIT_MS, async () => {
          // The recipe first: a semaphore's znodes are final only once it has been acquired.
          if ((await party('holders', path, '-')) !== holders) return false;
          const { lock }: { lock?: ShownLock } = await webUi.get(`lock?path=${path}`);
          const letters = lock?.contenders.map(({ isHolder }) => (isHolder ? 'H' : 'W'));
          return letters?.join('') === shown && lock?.count === shown.length && lock;
        });
      for (const [index, [party, kinds, holders]] of cases.entries()) {
        for (const [position, kind] of kinds.entries()) {
          await party('queue', `/shown/${10 + index}`, kind);
          await awaitShown(party, `/shown/${10 + index}`, holders.slice(0, position + 1));
        }
      }
      const locks: ShownLock[] = await until('all to be found', WAIT_MS, async () => {
        const { locks } = await webUi.get('locks?text=/shown/');
        return locks.length >= cases.length && locks;
      });
      assert.deepEqual(
        locks.map(({ path, kind, layout }) => `${path} ${kind} ${layout}`),
        cases.map(([, , , shown], index) => `/shown/${10 + index} ${shown}`),
      );
      assert.deepEqual(
        [4, 5, 6, 8, 9].map((index) => locks[index]?.contenders[0]?.identifier),
        ['curator', 'curator', 'kazoo', 'kazoo', 'kazoo'],
      );
      // One thread holds the write lock and the read lock. Debian's Curator 5.4 gives the latter a
      // new number, so it looks like that of another thread, which waits.
      await curator('queue', '/downgraded', 'downgrade');
      await awaitShown(curator, '/downgraded', 'H', isZooKeeper39 ? 'HH' : 'HW');
    });

    await t.test('a group', async () => {
      await zk.join('/group', 'library', 'node');
      await curator('join', '/group', 'curator');
      await until('Curator to see both', WAIT_MS, async () => {
        return (await curator('members', '/group', '-')) === '{curator=java, library=node}';
      });
      const signal = AbortSignal.timeout(WAIT_MS);
      for await (const members of zk.watchMembers('/group', { signal })) {
        if (members.get('curator')?.text() === 'java') return;
      }
      assert.fail("the library did not see Curator's member");
    });

    await t.test('the kazoo page runs as printed', async () => {
      assert.equal(programs.length, 3);
      for (const [{ text, note }, printed] of programs) {
        if (note.startsWith('not run')) continue;
        assert.match(await python(text).awaitSuccess(), patternOf(printed?.text ?? 'no output'));
      }
    });

    await t.test('the Curator example runs as printed', async () => {
      const [{ text }, printed] =
        programsOf(readPage('docs/use/clients.md'), 'java')[0] ?? assert.fail();
      const source = path.join(dir, 'Pump.java');
      fs.writeFileSync(source, text.replace('127.0.0.1:2181', servers));
      const flags = ['-XX:TieredStopAtLevel=1', '-cp', CURATOR_CLASS_PATH.join(path.delimiter)];
      const output = await new Program('java', [...flags, source]).awaitSuccess(WAIT_MS);
      assert.match(output, patternOf(printed?.text ?? 'no output'));
    });

    await t.test('a service', async () => {
      const registry = registryOf(1);
      await registry.put(`${CES}/orders/http?ttl=120`, { endpoint: 'http://pi1.local:8083' });
      const details = { address: 'pi2.local', port: 8084, metadata: { zone: 'a' } };
      await zk.register('orders', details, { id: 'library', basePath: CES });
      await curator('register', CES, 'curator');
      const page = programs.at(-1)?.[0].text ?? '';
      const staying = python(page.replaceAll('/services', CES).replace('zk.stop()', 'input()'));
      await staying.waitFor(/8082.*pi3\.local 8081.*pi1\.local 8083.*pi2\.local 8084/s);

      const urls = ['board2.local:8082', 'pi3.local:8081', 'pi1.local:8083', 'pi2.local:8084'].map(
        (it) => `http://${it}`,
      );
      const instances = (await zk.service('orders', { basePath: CES })).instances();
      assert.deepEqual(
        instances.map(({ url }) => url),
        urls,
      );
      assert.deepEqual(instances[1]?.metadata, { instance_status: 'UP' });
      const { body } = await registry.get(`${CES}/orders`);
      assert.deepEqual(
        body.instances.map(({ endpoint }: { endpoint: string }) => endpoint),
        urls,
      );
      assert.equal(
        await curator('instances', CES, 'orders'),
        `{board2=${urls[0]}, curator=${urls[1]} {instance_status=UP}, http=${urls[2]}, ` +
          `library=${urls[3]} {zone=a}}`,
      );
    });
  },
  600_000,
);

interopTest(
  'picket lock and elect exclude stock kazoo and Curator while servers and holders are killed',
  ['curator', 'kazoo'],
  async (t) => {
    const dir = saveSubclasses();
    const ensemble = await PicketEnsemble.start(3, { config: ['maxSessionTimeout=10000'] });
    t.after(() => ensemble.stop());
    const servers = ensemble.connectString;
    const zk = await connect(servers, { timeoutMs: WAIT_MS });
    t.after(() => zk.close());
    const startStock = async () => {
      const programs = [
        startKazoo('kazoo_shared.py', servers, dir),
        await startCurator('SharedRecipes', [servers]),
      ] as const;
      t.after(() => Promise.all(programs.map((it) => it.stop())));
      return { programs, kazoo: remoteParty(programs[0]), curator: remoteParty(programs[1]) };
    };
    const [first, last] = await Promise.all([startStock(), startStock()]);
    const cases = [
      ['lock', 'kazoo', 'Lock'],
      ['elect', 'kazoo', 'Election'],
      ['lock', 'curator', 'exclusive'],
      ['elect', 'curator', 'leader'],
    ] as const;
    const awaitQueues = async (length: number) => {
      for (const [, , kind] of cases)
        await until(kind, WAIT_MS, async () => (await zk.contenders(`/${kind}`)).length === length);
    };
    const ask = async (stock: typeof first, verb: string) => {
      let answers = '';
      for (const [, client, kind] of cases) answers += await stock[client](verb, `/${kind}`, kind);
      return answers;
    };
    const killLeader = async () => {
      const sid = await until('a leader', WAIT_MS, () => ensemble.leader());
      await ensemble.kill(sid);
      await ensemble.restart(sid);
      await zk.sync();
    };

    await ask(first, 'queue');
    await until('the first holders', WAIT_MS, async () => (await ask(first, 'holders')) === 'HHHH');
    const commands = cases.map(([command, , kind]) =>
      startPicket([command, '--server', servers, `/${kind}`, '--', 'sh', '-c', 'echo held; cat']),
    );
    t.after(() => Promise.all(commands.map((it) => it.stop())));
    await awaitQueues(2);
    await ask(last, 'queue');
    await awaitQueues(3);
    await killLeader();
    for (const { output } of commands) assert.doesNotMatch(output, /held/);

    await Promise.all(first.programs.map((it) => it.stop('SIGKILL')));
    for (const command of commands) await command.waitFor(/held/, WAIT_MS);
    await killLeader();
    assert.equal(await ask(last, 'holders'), 'WWWW');

    await Promise.all(commands.map((it) => it.stop('SIGKILL')));
    await until('the last holders', WAIT_MS, async () => (await ask(last, 'holders')) === 'HHHH');
  },
  600_000,
);

interopTest("the manual's kazoo watch keeps the last good value", ['kazoo'], async (t) => {
  const page = readPage('docs/use/clients.md#watching-a-setting');
  const [{ text }, printed] = programsOf(page, 'python')[0] ?? assert.fail();
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  const zk = await connect(ensemble.connectString);
  const setting = zk.node('/settings/speed');
  try {
    await setting.set('1,5');
    const source = text.replace('127.0.0.1:2181', ensemble.connectString);
    const program = new Program(PYTHON, ['-uc', source], { env: KAZOO_ENV });
    await program.waitFor(/keeping speed 1: .*1,5.*\n/);
    for (const value of ['2', 'fast', '3', '']) {
      await setting.set(value);
      await program.waitFor(/speed [23].*\n/);
    }
    assert.match(program.output, patternOf(printed?.text ?? 'no output'));
    await zk.delete(setting.path);
    await program.waitFor(/keeping speed 3: None/);
  } finally {
    await zk.close();
  }
});
