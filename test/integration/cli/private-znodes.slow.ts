/** In an open ensemble: what `picket cli create` inherits, and how the access znodes are kept. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { ACCESS_PATH } from '../../../node/core/tree/access-znodes.ts';
import { fileOf } from '../../helpers/commands/recover-command.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

test('private znodes stay private, and do not stop a walk of the tree', async (t) => {
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  const config = fileOf(ensemble, 1);
  const shell = (...lines: string[]) =>
    runPicket(['cli', '-server', ensemble.connectString], { input: `${lines.join('\n')}\n` });
  await picketOutput(['user', 'add', 'ann', '--config', config]);
  const walk = await shell('ls -R /', 'deleteall /', `get ${ACCESS_PATH}`);
  assert.match(walk.stdout, /^\/zookeeper\/config$/m);
  assert.equal(walk.stderr, `Insufficient permission : ${ACCESS_PATH}\n`);

  const parents = { own: 'auth::cdrwa', masked: 'auth::cdrw', shared: 'world:anyone:cr' };
  await shell(
    'addauth digest bob:secret',
    ...Object.entries(parents).flatMap(([name, acl]) => [
      `create /${name} x ${acl}`,
      `create /${name}/child ${name}-value`,
    ]),
  );
  const stranger = await shell(...Object.keys(parents).map((name) => `set /${name}/child x`));
  const refused = ['own', 'masked'].map((name) => `Insufficient permission : /${name}/child\n`);
  assert.equal(stranger.stderr, refused.join(''));

  await ensemble.kill(1);
  const [exported, imported] = [path.join(tempDir(), 'zk'), path.join(tempDir(), 'picket')];
  await picketOutput(['export', config, '--to', exported]);
  await picketOutput(['import', exported, '--to', imported]);
  const copy = await PicketEnsemble.start(1, { dataDirs: [imported] });
  t.after(() => copy.stop());
  assert.match(await picketOutput(['user', 'list', '--config', fileOf(copy, 1)]), /^ann$/m);
});
