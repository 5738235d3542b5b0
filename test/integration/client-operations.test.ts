/**
 * The TypeScript client's further operations on a Picket server, over TCP and within its process;
 * on Apache's in test/interop.
 */
import { describe, test } from 'node:test';
import {
  type OneServer,
  questionsAndAnswers,
  watchesThatStay,
} from '../helpers/clients/client-operations.ts';
import { turns } from '../helpers/net/ports.ts';
import { LocalPeers } from '../helpers/servers/local-peers.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';

const COURSES = [
  ['asks for subtrees, ephemerals, identities and membership', questionsAndAnswers],
  ['keeps persistent watches over a reconnect, and removes them', watchesThatStay],
] as const;

describe('the client on a Picket server', () => {
  for (const [what, course] of COURSES) {
    test(what, { timeout: 120_000 }, async () => {
      const server = await PicketEnsemble.start(1);
      try {
        await course(server);
      } finally {
        await server.stop();
      }
    });
  }
});

describe('the client within the process of the server', () => {
  for (const [what, course] of COURSES) {
    test(what, { timeout: 120_000 }, async () => {
      const peers = await LocalPeers.start(1);
      const { clientPort } = peers.leader.runtime;
      const server: OneServer = {
        connectString: 'inner',
        dial: () => clientPort.connectFor('127.0.0.1'),
        kill: async () => {
          for (const connection of [...clientPort.connections]) connection.close('cut');
          // Both clients have to notice.
          await turns();
        },
        restart: async () => undefined,
      };
      try {
        await course(server);
      } finally {
        await peers.stop();
      }
    });
  }
});
