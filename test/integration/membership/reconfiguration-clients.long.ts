/** Third-party clients remove and add a server, and see the same on Picket as on ZooKeeper. */
import assert from 'node:assert/strict';
import { ZKCLI_JAVA_ARGS } from '../../helpers/apache/apache.ts';
import { interopTest, startKazoo } from '../../helpers/interop/harness.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import {
  linesOf,
  onBothKinds,
  SUPER_LOGIN,
  withoutPorts,
} from '../../helpers/servers/reconfigurable.ts';
import { Program } from '../../helpers/system/processes.ts';
import { parseChecks, startCurator } from '../../interop/clients/curator.ts';

const WAIT_MS = 120_000;

/** Gets the address of server 1, the line of server 3 and all lines. Returns what it saw. */
type Client = (address: string, line: string, lines: string) => Promise<readonly string[]>;

/** Each client, and the number of lists that it must have seen. */
const CLIENTS: readonly (readonly [name: string, run: Client, lists: number])[] = [
  ["Java's client", runJava, 3],
  ['zkCli', runZkCli, 4],
  ['Curator', runCurator, 2],
  ['kazoo', runKazoo, 3],
];

async function runJava(address: string, line: string, lines: string): Promise<string[]> {
  const program = await startCurator('AdminReconfig', [address, SUPER_LOGIN, line, lines]);
  return resultsIn(await program.awaitSuccess(WAIT_MS));
}

async function runCurator(address: string, line: string): Promise<string[]> {
  const program = await startCurator('Reconfig', [address, SUPER_LOGIN, line]);
  const output = await program.awaitSuccess(WAIT_MS);
  return [...parseChecks(output), ...resultsIn(output)];
}

async function runKazoo(address: string, line: string, lines: string): Promise<string[]> {
  const program = startKazoo('kazoo_reconfig.py', address, SUPER_LOGIN, line, lines);
  return resultsIn(await program.awaitSuccess(WAIT_MS));
}

async function runZkCli(address: string, line: string, lines: string): Promise<string[]> {
  // One pipe keeps errors and results in order.
  const java = ['java', ...ZKCLI_JAVA_ARGS, '-server', address];
  const shell = new Program('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...java]);
  await shell.waitFor(/SyncConnected.*\n/, WAIT_MS);
  const commands = [
    'reconfig -remove 3',
    `addauth digest ${SUPER_LOGIN}`,
    'reconfig -remove 3',
    'config',
    `reconfig -v 1 -add ${line}`,
    'reconfig -remove 2',
    `reconfig -add ${line}`,
    `reconfig -members ${lines}`,
    'get /end',
  ];
  shell.write(`${commands.join('\n')}\n`);
  await shell.waitFor(/does not exist: \/end/, WAIT_MS);
  const output = shell.output.split('\n');
  shell.closeInput();
  await shell.exited;
  // The client prints its greeting and the first event from two threads.
  return output.slice(
    output.findIndex((it) => it.startsWith('Insufficient permission')),
    output.findIndex((it) => it.endsWith('/end')),
  );
}

function resultsIn(output: string): string[] {
  return output.split('\n').filter((line) => line.startsWith('> '));
}

interopTest(
  'clients',
  ['zookeeper', 'curator', 'kazoo'],
  async (context) => {
    const [expected, actual] = await onBothKinds(async (ensemble) => {
      // ZooKeeper drops every connection when it loses its leader.
      if ((await awaitLeader(ensemble)) === 3) {
        await ensemble.kill(3);
        await awaitLeader(ensemble, 3);
        await ensemble.restart(3);
      }
      const args = [
        hostPort(ensemble.server(1)),
        linesOf([ensemble.server(3)]),
        linesOf(ensemble.servers),
      ] as const;
      const transcripts: string[] = [];
      for (const [, run] of CLIENTS)
        transcripts.push(withoutPorts(ensemble, (await run(...args)).join('\n')));
      return transcripts;
    });
    for (const [index, [name, , lists]] of CLIENTS.entries()) {
      await context.test(`${name} sees the same as on ZooKeeper`, () => {
        assert.equal(actual[index], expected[index]);
        assert.equal(actual[index]?.match(/version=/g)?.length, lists, actual[index]);
      });
    }
  },
  900_000,
);
