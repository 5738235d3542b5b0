/** The groups of a class share a closed ensemble. Each uses another client, and no JAAS file. */
import assert from 'node:assert/strict';
import { type Client, connect } from '../../../node/client/library/index.ts';
import { ZKCLI_JAVA_ARGS } from '../../helpers/apache/apache.ts';
import { fileOf } from '../../helpers/commands/recover-command.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { startCurator } from './curator.ts';

const GROUPS = ['library', 'kazoo', 'curator', 'zkcli', 'idle'];
const ZNODES_MAX = 20;
const timeoutMs = 60_000;

interopTest('groups keep to their subtrees', ['kazoo', 'curator', 'zookeeper'], async (t) => {
  const ensemble = await PicketEnsemble.start(1, { config: ['picket.access=closed'] });
  const clients: Client[] = [];
  t.after(() => Promise.all(clients.map((it) => it.close())).then(() => ensemble.stop()));
  const servers = ensemble.connectString;
  const passwords = new Map<string, string>();
  for (const name of GROUPS) {
    const subtree = ['--subtree', `/${name}`, '--max-znodes', `${ZNODES_MAX}`];
    const args = ['user', 'add', name, ...subtree, '--json', '--config', fileOf(ensemble, 1)];
    passwords.set(name, JSON.parse(await picketOutput(args)).password);
  }
  const loginOf = (name: string): string => `${name}:${passwords.get(name)}`;
  const open = async (user: string): Promise<Client> => {
    const sasl = { user, password: passwords.get(user) ?? '' };
    const client = await connect(servers, { sasl, timeoutMs });
    clients.push(client);
    return client;
  };

  const zk = await open('library');
  await zk.create('/library/data');
  await zk.transaction().create('/library/data/value', 'secret').commit();
  const lock = await zk.lock('/library/lock');

  await startKazoo(
    'kazoo_group.py',
    servers,
    loginOf('kazoo'),
    '/kazoo',
    '/library',
  ).awaitSuccess();
  const curator = await startCurator('Group', [servers, loginOf('curator'), '/curator', '/kazoo']);
  const verdicts = (await curator.awaitSuccess()).match(/^(allowed|refused)$/gm);
  assert.deepEqual(verdicts, Array(5).fill('refused'));

  const value = '/curator/data/value';
  const own = ['create /zkcli/data', 'create /zkcli/data/value mine', 'get /zkcli/data/value'];
  const foreign = [`get ${value}`, `set ${value} x`, `delete ${value}`, 'create /curator/x'];
  const quotas = ['delquota /zkcli', 'setquota -N 1000 /zkcli'];
  const lines = [`addauth digest ${loginOf('zkcli')}`, ...own, ...foreign, ...quotas];
  const input = `${lines.join('\n')}\n`;
  const zkCli = await runPicket([...ZKCLI_JAVA_ARGS, '-server', servers], {
    program: ['java'],
    input,
  });
  assert.match(zkCli.stdout, /^mine$/m);
  assert.equal(zkCli.stderr.match(/^Insufficient permission/gm)?.length, 6, zkCli.output);
  const shell = await runPicket(['cli', '-server', servers], {
    input: input.replaceAll('data', 'x'),
  });
  assert.equal(shell.stderr.match(/only the super user changes quotas/g)?.length, 2, shell.output);

  for (const name of ['kazoo', 'curator', 'zkcli']) {
    const path = `/${name}/data/value`;
    for (const attempt of [
      () => zk.get(path),
      () => zk.set(path, ''),
      () => zk.delete(path),
      () => zk.children(`/${name}/data`),
      () => zk.lock(`/${name}/lock`, { ifAvailable: true }),
      () => zk.create(`/zookeeper/quota/${name}/data`),
    ])
      await assert.rejects(attempt, { code: 'NoAuth' }, `${name}: ${attempt}`);
    assert.ok(await (await open(name)).get(path));
  }
  // An open root lets everyone delete its children, and this one is empty.
  await assert.rejects(zk.delete('/idle'), { code: 'NoAuth' });

  const flood = Array.from({ length: 2 * ZNODES_MAX }, (_, i) => zk.create(`/library/${i}`));
  await Promise.allSettled(flood);
  assert.equal(await zk.countDescendants('/library'), ZNODES_MAX - 1);
  await (await open('idle')).lock('/idle/lock', () => undefined);
  assert.equal(lock.signal.aborted, false);
});
