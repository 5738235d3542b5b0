/** The playbook `restore` tells an empty ensemble from one with data, without any login. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { PYTHON_SKIP_REASON, runWithPeerData } from '../../helpers/commands/ansible.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const HAS_ZNODES = `
from ansible_collections.picket.cluster.plugins.module_utils import zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.peer.board import Board
board = Board.__new__(Board)
board.running, board.settings = True, zoo_cfg.settings_of(Path(args[0]).read_text())
board.data = Data.of(board.settings)
print(board.has_znodes())`;

test('users are not data, also with required logins', { skip: PYTHON_SKIP_REASON }, async (t) => {
  const ensemble = await PicketEnsemble.start(1, {
    config: ['picket.access=closed', 'sessionRequireClientSASLAuth=true'],
  });
  t.after(() => ensemble.stop());
  const { dir, clientPort } = ensemble.server(1);
  const config = path.join(dir, 'zoo.cfg');
  const hasZnodes = () => runWithPeerData(`pass${HAS_ZNODES}`, config);
  await picketOutput(['user', 'add', 'ana', '--config', config]);
  assert.ok(((await serverReport(clientPort))?.nodeCount ?? 0) > 5);
  assert.equal(await hasZnodes(), 'False\n');
  await picketOutput(['set', '/data', 'x', '--config', config]);
  assert.equal(await hasZnodes(), 'True\n');
});
