/** The web UI's writes beside a change that the leader has proposed, but not yet applied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { awaitAdminPort, withLogin } from '../../helpers/admin/admin-port.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { ANA, connectAsAna, WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { create, setData } from '../../helpers/tree/tree-driver.ts';

test('no edit or undo hits a znode that is being recreated', async (t) => {
  const ensemble = await PicketEnsemble.start(2, { config: [...STABLE_LEADER, ...WEB_UI_CONFIG] });
  t.after(() => ensemble.stop());
  await (await connectAsAna(ensemble)).close();
  const leader = (await ensemble.leader()) ?? assert.fail('no leader');
  const client = await connectClient(ensemble, [leader]);
  t.after(() => client.close());
  const ana = new WebUiClient(await awaitAdminPort(ensemble, leader), withLogin(ANA));
  const countProposals = async () =>
    parseMntr(await fourLetter(ensemble.server(leader).clientPort, 'mntr')).get(
      'zk_proposal_count',
    );
  const propose = async <T>(send: () => Promise<T>): Promise<{ reply: Promise<T> }> => {
    const before = await countProposals();
    const reply = send();
    await until('the proposal', 60_000, async () => (await countProposals()) !== before);
    return { reply };
  };

  // This also opens the web UI's session, which needs a quorum.
  await ana.put('znode?path=/x', { text: '' });
  await client.setData('/x', 'old');
  const { czxid } = await ana.get('znode?path=/x');
  const [changed, created] = (await ana.get('changes?path=/x')).changes;
  await ensemble.kill(3 - leader, 'SIGSTOP');
  const remove = { type: OpCode.delete, path: '/x', version: -1 };
  const recreation = await propose(() =>
    client.multi([remove, create('/x'), setData('/x', 'new')]),
  );
  const acl = [{ scheme: 'world', id: 'anyone', perms: 17 }];
  const writes = [
    await propose(() => ana.put(`data?path=/x&version=1&czxid=${czxid}`, { text: 'mine' })),
    await propose(() => ana.put(`undo?path=/x&version=1&id=${changed.id}`)),
    await propose(() => ana.put(`undo?path=/x&version=1&id=${created.id}`)),
    await propose(() => ana.put(`acl?path=/x&version=0&czxid=${czxid}`, { acl })),
  ];
  await ensemble.kill(3 - leader, 'SIGCONT');
  await recreation.reply;
  for (const { reply } of writes) assert.equal((await reply).status, 409);
  assert.equal((await ana.get('znode?path=/x')).text, 'new');
});
