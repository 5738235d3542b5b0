import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EnsembleAccess } from '../../../node/cli/members/ensemble-access.ts';
import { awaitDialable } from '../../../node/cli/members/readiness.ts';
import { parseConfiguration } from '../../../node/core/zab/membership/parse-membership.ts';
import { LEADER } from '../../helpers/admin/server-view.ts';
import { boardsView, ensemble, FourLetterStub } from '../../helpers/boards/board-views.ts';

test('a new voter is not ready until the leader has tested its cluster key', async (context) => {
  const keyTestedSids = [1];
  const boards = boardsView(ensemble({ askedSid: 2 }), { keyTestedSids });
  const stub = await FourLetterStub.start({ ...LEADER, boards });
  context.after(() => stub.stop());
  const port = stub.clientPort;
  const [line] = parseConfiguration('server.3=127.0.0.1:1:2:participant\nversion=0')?.servers ?? [];
  assert.ok(line);
  const server = { ...line, quorumPort: port, electionPort: port };
  const access = {
    findLeader: async () => ({ leader: { host: '127.0.0.1', port } }),
    query: async () => ({ mode: 'observer', boards: {} }),
  } as unknown as EnsembleAccess;
  await assert.rejects(awaitDialable(access, server, 0), /not been dialed by the leader yet/);
  keyTestedSids.push(3);
  await awaitDialable(access, server, 0);
});
