/**
 * `npm run suite -- supervised`: real servers, host agents and supervisor firmware under random,
 * possibly concurrent faults. No live server may be announced as dead, none may be killed for being
 * busy, and the ensemble must work at the end.
 */
import { parseArgs } from 'node:util';
import { createRequest } from '../../../../node/client/session/create-request.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { seedOfCommit } from '../../../helpers/runner/seeds.ts';
import { type SupervisedBoard, SupervisedBoards } from './boards.ts';
import { IncarnationLog } from './incarnations.ts';
import { namespacesSkipReason, rerunInNamespaces } from './namespaces.ts';

const CLIENT_PORT = 2181;
/** Enough to block a server's event loop for a while. */
const BUSY_CREATES = 5000;
const NOISE_BYTES = 200;

interface FaultContext {
  readonly all: SupervisedBoards;
  readonly board: SupervisedBoard;
  readonly lives: IncarnationLog;
  readonly random: Prng;
}

/** The faults by name. Each function resolves when its fault is over. */
const FAULTS: Readonly<Record<string, (context: FaultContext) => Promise<void>>> = {
  'host agent killed': async ({ board, random }) => {
    board.host?.kill('SIGKILL');
    await pause(random.below(1500));
    board.startHost();
  },
  'host agent paused': async ({ board, random }) => {
    board.host?.kill('SIGSTOP');
    await pause(200 + random.below(2000));
    board.host?.kill('SIGCONT');
  },
  'server killed': async ({ board, lives: incarnations }) => {
    incarnations.markKilled(board.sid);
    board.signalServer('SIGKILL');
  },
  'server paused': async ({ board, lives: incarnations, random }) => {
    incarnations.markKillable(board.sid);
    board.signalServer('SIGSTOP');
    await pause(random.below(1500));
    board.signalServer('SIGCONT');
  },
  'server busy': async ({ board }) => {
    const connectString = `${board.address}:${CLIENT_PORT}`;
    const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: 10_000 });
    try {
      await client.connect();
      const parentPath = await client.create('/busy-', '', {
        flags: CreateMode.persistentSequential,
      });
      const creates = Array.from({ length: BUSY_CREATES }, (_, index) => {
        return createRequest(OpCode.create, `${parentPath}/${index}`, '', {});
      });
      await client.multi(creates);
    } catch {
      // Ignore the error: a concurrent fault interrupted the request.
    } finally {
      await client.close().catch(() => undefined);
    }
  },
  'board without power': async ({ all: cluster, board, lives: incarnations, random }) => {
    incarnations.markKilled(board.sid);
    cluster.unplug(board.sid);
    await pause(random.below(2000));
    await cluster.plug(board.sid);
  },
  'supervisor reset': async ({ all: cluster }) => cluster.supervisor.pressReset(),
  'supervisor hangs': async ({ all: cluster }) => cluster.supervisor.hang(),
  'wire broken': async ({ all: cluster, board, random }) => {
    cluster.supervisor.breakWire(board.sid);
    await pause(random.below(1000));
    cluster.supervisor.repairWire(board.sid);
  },
  'noise on the line': async ({ all: cluster, random }) => {
    const noise = Uint8Array.from({ length: NOISE_BYTES }, () => random.below(256));
    cluster.supervisor.send(1 + random.below(2), Buffer.from(noise));
  },
};

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Only sets the duration of a fault; no assertion depends on it. */
function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

async function run(seed: number, faults: number): Promise<void> {
  process.stdout.write(`seed ${seed}\n`);
  const random = new Prng(seed);
  const cluster = await SupervisedBoards.start({ isServerExternal: true });
  const incarnations = new IncarnationLog(cluster);
  const kinds = Object.keys(FAULTS);
  const counts = new Map(kinds.map((kind) => [kind, 0]));
  for (let done = 0; done < faults; ) {
    await cluster.awaitEnsemble();
    await incarnations.recordCurrent();
    // With two of three boards affected, the quorum may be lost briefly.
    const boards = random.oneIn(3) ? 2 : 1;
    const first = random.below(cluster.boards.length);
    const activeFaults = Array.from({ length: boards }, async (_, index) => {
      const kind = kinds[random.below(kinds.length)] ?? '';
      const board = cluster.board(1 + ((first + index) % cluster.boards.length));
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      print(`${done + index + 1}/${faults} board ${board.sid}: ${kind}`);
      await FAULTS[kind]?.({ all: cluster, board, lives: incarnations, random });
    });
    await Promise.all(activeFaults);
    done += boards;
  }
  await cluster.awaitEnsemble();
  const announced = incarnations.verify();
  await cluster.stop();
  print(`\n${[...counts].map(([kind, count]) => `${kind} ${count}`).join(', ')}`);
  print(`${announced} dying gasps, all for servers that were dead`);
}

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '100' },
    seed: { type: 'string', default: seedOfCommit() },
  },
});
const missingReason = namespacesSkipReason();
if (missingReason !== undefined) {
  print(`missing requirement: ${missingReason}`);
  process.exitCode = 1;
} else {
  const code = await rerunInNamespaces(import.meta.filename, process.argv.slice(2));
  if (code === null) await run(Number(values.seed), Number(values.faults));
  process.exit(code ?? 0);
}
