/** The last release must not start where it would ignore who may connect. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, describe, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program, run, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;

describe('a rollback', { skip: releaseSkipReason(LAST_RELEASE) ?? false }, async () => {
  const old = buildReleased(LAST_RELEASE).main;
  const main = new Map([[1, MAIN]]);
  const ensemble = await PicketEnsemble.start(1, { main });
  after(() => ensemble.stop());
  const { dir } = ensemble.server(1);
  const [config, dataDir] = [path.join(dir, 'zoo.cfg'), path.join(dir, 'data')];
  const notice = path.join(dataDir, 'picket.recovery');
  const openConfig = fs.readFileSync(config, 'utf8');
  const picket = (...args: string[]) => run(process.execPath, [MAIN, ...args]);

  async function restart(program: string, lines = ''): Promise<void> {
    await ensemble.kill(1, 'SIGKILL');
    fs.writeFileSync(config, `${openConfig}\n${lines}\n`);
    main.set(1, program);
    await ensemble.restart(1);
  }

  async function assertRefused(): Promise<void> {
    await ensemble.kill(1, 'SIGKILL');
    const digest = () =>
      run('sh', ['-c', 'find . -type f ! -name "*lock" | xargs cksum'], { cwd: dataDir });
    const before = await digest();
    const server = new Program(process.execPath, [old, 'server', config]);
    try {
      await server.waitFor(/picket\.recovery exists|picket is up/);
    } finally {
      if (server.output.includes('picket is up')) await server.stop();
    }
    assert.equal((await server.exited).code, ExitCode.dataDir, server.output);
    assert.equal(await digest(), before);
    assert.match(fs.readFileSync(notice, 'utf8'), /open the ensemble and remove its users/);
  }

  async function assertAccepted(lines = ''): Promise<void> {
    await until('the notice to go', WAIT_MS, () => !fs.existsSync(notice));
    await restart(old, lines);
  }

  test('is refused while the key closes the server, also after set-aside', async () => {
    await restart(MAIN, 'picket.access=closed');
    await assertRefused();
    await picket('set-aside', config);
    await assertRefused();
    await restart(MAIN);
    await assertAccepted();
  });

  test('is refused while the document closes the ensemble', async () => {
    await restart(MAIN);
    await picket('access', 'close', '--yes', '--config', config);
    await assertRefused();
    await restart(MAIN);
    await picket('access', 'open', '--config', config);
    await assertAccepted();
  });

  test('is refused while a user would be lost, or a removed one would return', async () => {
    const jaas = path.join(dir, 'jaas.conf');
    const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
    const writeJaas = (users: string) => fs.writeFileSync(jaas, `Server { ${module} ${users}; };`);
    const key = `picket.sasl.jaasFile=${jaas}`;
    writeJaas('user_ann="first" user_bob="second"');
    await restart(MAIN, key);
    assert.ok(!fs.existsSync(notice));
    await picket('user', 'add', 'eve', '--config', config);
    await assertRefused();
    await restart(MAIN, key);
    for (const name of ['eve', 'bob']) await picket('user', 'remove', name, '--config', config);
    // As on another board, whose file the command cannot edit.
    writeJaas('user_ann="first" user_bob="second"');
    await restart(MAIN, key);
    await assertRefused();
    writeJaas('user_ann="first"');
    await restart(MAIN, key);
    await assertAccepted(key);
  });
});
