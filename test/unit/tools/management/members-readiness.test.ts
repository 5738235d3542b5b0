import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../../node/core/zab/membership/server-line.ts';
import { queryEndpoint } from '../../../../node/server/ensemble/member-queries.ts';
import type { EnsembleAccess } from '../../../../node/tools/management/members/ensemble-access.ts';
import {
  awaitCaughtUp,
  awaitDialable,
} from '../../../../node/tools/management/members/readiness.ts';
import { LEADER } from '../../../helpers/admin/server-view.ts';
import { boardsView, ensemble, FourLetterStub } from '../../../helpers/boards/board-views.ts';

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
    query: async () => ({ mode: 'observer', response: {}, boards: {} }),
    target: {},
  } as unknown as EnsembleAccess;
  await assert.rejects(awaitDialable(access, server, 0), /not been dialed by the leader yet/);
  keyTestedSids.push(3);
  await awaitDialable(access, server, 0);
});

test('a server that stops during a query is not mistaken for ZooKeeper', async (context) => {
  const healthy = await FourLetterStub.start({ ...LEADER, boards: boardsView(ensemble({})) });
  context.after(() => healthy.stop());
  let responses: string[] = [];
  const stopping = net.createServer((socket) =>
    socket.once('data', (word) => socket.end((`${word}` === 'srvr' && responses.pop()) || '')),
  );
  await once(stopping.listen(0, '127.0.0.1'), 'listening');
  context.after(() => stopping.close());
  const endpoint = { host: '127.0.0.1', port: (stopping.address() as net.AddressInfo).port };
  const port = healthy.clientPort;
  const server = { sid: 3, host: '127.0.0.1', quorumPort: port, electionPort: port } as ServerSpec;
  const srvr = (mode: string) => `Zookeeper version: 3.9.5\nZxid: 0xff00000000\nMode: ${mode}\n`;

  const toNewcomer = {
    findLeader: async () => ({ leader: { ...endpoint, port } }),
    query: () => queryEndpoint(endpoint),
    target: {},
  } as unknown as EnsembleAccess;
  responses = [srvr('follower')];
  await assert.rejects(awaitDialable(toNewcomer, server, 0), /server 3 does not serve/);
  responses = [srvr('follower')];
  await assert.rejects(awaitCaughtUp(toNewcomer, server, true, 0), /server 3 does not serve/);
  // ZooKeeper also answers the `srvr` that follows the unanswered `brds`.
  responses = [srvr('follower'), srvr('follower')];
  await awaitDialable(toNewcomer, server, 0);

  const toLeader = {
    findLeader: async () => ({ leader: endpoint }),
    query: async () => ({
      endpoint,
      mode: 'follower',
      response: {},
      boards: { askedSid: 3, hasVote: true },
    }),
    target: {},
  } as unknown as EnsembleAccess;
  responses = [srvr('leader')];
  await assert.rejects(awaitDialable(toLeader, server, 0), /more time with --wait/);
});
