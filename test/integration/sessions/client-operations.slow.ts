/**
 * The TypeScript client's advanced operations against a Picket server, over TCP and in-process.
 * test/interop runs them against ZooKeeper.
 */
import { describe, test } from 'node:test';
import {
  checkExtendedReads,
  checkPersistentWatches,
  type StandaloneServer,
} from '../../helpers/clients/client-operations.ts';
import { LocalEnsemble } from '../../helpers/servers/local-ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { runIterations } from '../../helpers/system/processes.ts';

const SCENARIOS = [
  ['queries subtrees, ephemerals, identities and membership', checkExtendedReads],
  ['keeps persistent watches across a reconnect, and removes them', checkPersistentWatches],
] as const;

describe('the client on a Picket server', () => {
  for (const [what, scenario] of SCENARIOS) {
    test(what, { timeout: 120_000 }, async () => {
      const server = await PicketEnsemble.start(1);
      try {
        await scenario(server);
      } finally {
        await server.stop();
      }
    });
  }
});

describe('the in-process client', () => {
  for (const [what, scenario] of SCENARIOS) {
    test(what, { timeout: 120_000 }, async () => {
      const peers = await LocalEnsemble.start(1);
      const { clientPort } = peers.leader.runtime;
      const server: StandaloneServer = {
        connectString: 'inner',
        dial: () => clientPort.connectOnBehalfOf('127.0.0.1'),
        kill: async () => {
          for (const connection of [...clientPort.connections]) connection.close('cut');
          // Let both clients notice the disconnect.
          await runIterations();
        },
        restart: async () => undefined,
      };
      try {
        await scenario(server);
      } finally {
        await peers.stop();
      }
    });
  }
});
