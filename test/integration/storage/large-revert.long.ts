/**
 * `picket history` and `picket revert` beside a million znodes, with the default timeouts. They run
 * on a terminal of the leader's board, and share its memory and one core with the server.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import path from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { createRequest } from '../../../node/client/session/create-request.ts';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { attempt } from '../../../node/common/formats/optional-files.ts';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { epochOf } from '../../../node/core/zxid.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import { MEMORY_MIB } from '../../bench/board-model.ts';
import { Cgroup, cgroupsMissing } from '../../bench/cgroup.ts';
import { anonymousMb, cpuSeconds, residentMb } from '../../bench/process-usage.ts';
import { FAKE_SIGNALS_ONLY } from '../../helpers/boards/mounted-board.ts';
import { connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { MAIN, picketOutput } from '../../helpers/commands/run-picket.ts';
import { logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { SHIPPED_TICKS } from '../../helpers/servers/timeouts.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

interface Children {
  readonly parent: string;
  readonly count: number;
  readonly dataBytes: number;
}

/** No reader can skip the million by their parent, because the others are their siblings. */
const MILLION: Children = { parent: '/site', count: 1_000_000, dataBytes: 100 };
const SMALL: Children = { parent: '/site/small', count: 10_000, dataBytes: 100 };
const LARGE: Children = { parent: '/site/large', count: 10_000, dataBytes: 10_000 };
/** The board's default of 344 MB has no room for both the million and LARGE. */
const TREE_BYTES_MAX = 400_000_000;
const SIDS = [1, 2, 3];
const BATCH_BYTES = 100_000;
const SAMPLE_MS = 20;
const TIMEOUT_MS = 600_000;
/** A command that reads until its share of the memory is full reaches 300 MB. */
const REFUSAL_MB_MAX = 250;
const REFUSAL = /does not fit into this board's spare memory.*a member with more memory/s;

const skip = cgroupsMissing() ?? (!isInstalled('script') && 'needs script, for a terminal');

describe('history and revert in a tree of a million znodes, on a 1 GB board', { skip }, () => {
  let boards: Cgroup[];
  let ensemble: PicketEnsemble;
  let client: ZooKeeperClient;
  let backup: string;

  before(async () => {
    boards = SIDS.map(() => new Cgroup({ memoryBytes: MEMORY_MIB * 2 ** 20 }));
    ensemble = await PicketEnsemble.start(SIDS.length, {
      ...SHIPPED_TICKS,
      config: [...FAKE_SIGNALS_ONLY, `picket.tree.bytesMax=${TREE_BYTES_MAX}`],
      nodeFlags: [],
      commandPrefix: (sid) => boards[sid - 1]?.commandPrefix ?? [],
    });
    client = await connectClient(ensemble, SIDS);
    await create(client, MILLION);
    for (const board of boards) board.limitCpu(1);
  });

  after(async () => {
    await client?.close();
    await ensemble?.stop();
  });

  itBringsBack(SMALL);

  it('refuses too many znodes early, and says where to run it', async (t) => {
    for (const args of [
      ['history', '/', '-r'],
      ['revert', '/', '--yes'],
      ['revert', '/', '--backup', backup, '--yes'],
    ]) {
      const commandMb = await refuse(t, ...args);
      assert.ok(commandMb < REFUSAL_MB_MAX, `it refused only at ${commandMb} MB`);
    }
  });

  itBringsBack(LARGE);

  it('also refuses the whole tree when it has large values', async (t) => {
    await refuse(t, 'history', '/', '-r');
  });

  function itBringsBack(children: Children): void {
    const { parent, count, dataBytes } = children;

    it(`brings back ${count} znodes of ${dataBytes} bytes from the journal`, async (t) => {
      await create(client, children);
      await deleteAll(client, children);
      const listing = await succeed(t, 'history', parent, '-r');
      assert.equal(listing.match(/ delete /g)?.length, count + 1);
      assert.match(await succeed(t, 'revert', parent, '--yes'), /Writing \d+ %/);
      await assertRestored(client, children);
    });

    it('brings them back from a backup', async (t) => {
      backup = path.join(tempDir(), 'tree.backup');
      const config = configOf(await findLeader());
      await picketOutput(['backup', backup, '--allow-same-disk', '--config', config]);
      await deleteAll(client, children);
      const output = await succeed(t, 'revert', parent, '--backup', backup, '--yes');
      assert.match(output, /Reading the backup \d+ %/);
      assert.ok(output.includes(`from ${backup}`));
      await assertRestored(client, children);
    });
  }

  /** Resolves to the command's peak memory. */
  async function refuse(t: TestContext, ...args: string[]): Promise<number> {
    const { code, output, commandMb } = await runOnBoard(t, args);
    assert.match(output.slice(-1000), REFUSAL);
    assert.equal(code, ExitCode.rejected);
    return commandMb;
  }

  async function succeed(t: TestContext, ...args: string[]): Promise<string> {
    const { code, output } = await runOnBoard(t, args);
    assert.equal(code, ExitCode.ok, output.slice(-2000));
    assert.match(output, /Reading the journal \d+ %/);
    return output;
  }

  /** Reports what the command cost, and fails if a server has died or an election was held. */
  async function runOnBoard(t: TestContext, args: readonly string[]) {
    const leader = await findLeader();
    const board = boards[leader - 1] ?? assert.fail();
    const epoch = await readEpoch(client);
    const command = [process.execPath, MAIN, ...args, '--config', configOf(leader)];
    const { costs, ...result } = await runOnTerminal(board, command);
    t.diagnostic(`${args.slice(0, 3).join(' ')}: ${costs}`);
    for (const sid of SIDS) assert.ok(await ensemble.mode(sid), logsOf(ensemble));
    assert.equal(await readEpoch(client), epoch, logsOf(ensemble));
    return result;
  }

  function findLeader(): Promise<number> {
    return until('a leader', TIMEOUT_MS, () => ensemble.leader());
  }

  function configOf(sid: number): string {
    return path.join(ensemble.server(sid).dir, 'zoo.cfg');
  }
});

async function runOnTerminal(board: Cgroup, command: readonly string[]) {
  const serverPids = board.pids;
  const line = [...board.commandPrefix, ...command].map(shellQuote).join(' ');
  const terminal = new Program('script', ['-qec', line, '/dev/null']);
  const startMs = performance.now();
  let printed = { length: 0, atMs: startMs };
  let [cpu, commandMb, boardMb, silenceMs] = [0, 0, 0, 0];
  const sample = (): void => {
    const [{ length }, atMs, { pids }] = [terminal.output, performance.now(), board];
    silenceMs = Math.max(silenceMs, atMs - printed.atMs);
    if (length > printed.length) printed = { length, atMs };
    const own = pids.filter((pid) => !serverPids.includes(pid));
    cpu = Math.max(cpu, attempt(() => cpuSeconds(own)) ?? 0);
    commandMb = Math.max(commandMb, attempt(() => residentMb(own)) ?? 0);
    boardMb = Math.max(boardMb, anonymousMb(pids));
  };
  const sampler = setInterval(sample, SAMPLE_MS);
  const result = await terminal.awaitExit(TIMEOUT_MS).finally(() => clearInterval(sampler));
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  const costs =
    `${seconds(performance.now() - startMs)}, ${seconds(1000 * cpu)} of CPU time, ` +
    `silent for at most ${seconds(silenceMs)}, ${commandMb.toFixed(0)} MB resident, ` +
    `${boardMb.toFixed(0)} MB anonymous with the server`;
  return { ...result, commandMb, costs };
}

async function readEpoch(client: ZooKeeperClient): Promise<number> {
  return epochOf((await client.setData('/', null)).mzxid);
}

/** It compresses badly, so snapshots are large and rare, and most writes are still in the journal. */
function dataOf(znode: string, { dataBytes }: Children): Buffer {
  return createHash('shake128', { outputLength: dataBytes }).update(znode).digest();
}

function* batchesOf({ parent, count, dataBytes }: Children): Generator<string[]> {
  const length = BATCH_BYTES / dataBytes;
  for (let first = 0; first < count; first += length)
    yield Array.from({ length }, (_, i) => `${parent}/n${first + i}`);
}

async function create(client: ZooKeeperClient, children: Children): Promise<void> {
  await client.create(children.parent, '');
  for (const paths of batchesOf(children))
    await client.multi(
      paths.map((it) => createRequest(OpCode.create, it, dataOf(it, children), {})),
    );
}

async function deleteAll(client: ZooKeeperClient, children: Children): Promise<void> {
  for (const paths of batchesOf(children)) await Promise.all(paths.map((it) => client.delete(it)));
  await client.delete(children.parent);
}

async function assertRestored(client: ZooKeeperClient, children: Children): Promise<void> {
  const tree = await readTree(client, children.parent);
  assert.equal(tree.size, children.count + 1);
  for (const znode of [...batchesOf(children)].flat())
    assert.ok(dataOf(znode, children).equals(tree.get(znode)?.data ?? Buffer.alloc(0)), znode);
}
