/** Runs `picket recover` on the servers of a test ensemble, and prepares a lost majority. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { queryServer } from '../../../node/server/ensemble/query-server.ts';
import { readHistory } from '../../../node/storage/offline/picket-data.ts';
import { connectClient } from '../clients/client-tree.ts';
import { awaitEqualZxids, type Ensemble } from '../servers/ensemble.ts';
import type { ServerExit } from '../servers/server-home.ts';
import { until } from '../system/processes.ts';
import { MAIN, type RunOptions, runPicket } from './run-picket.ts';

const WAIT_MS = 60_000;
const KILLER = path.join(import.meta.dirname, 'kill-at-step.js');

export function fileOf(ensemble: Ensemble, sid: number, name = 'zoo.cfg'): string {
  return path.join(ensemble.server(sid).dir, name);
}

/** With `killAtStep`, the exit code is null unless the command needs fewer file operations. */
export function recover(file: string, flags: readonly string[] = [], killAtStep = 0) {
  return runPicket(['recover', file, ...flags], killedAt(killAtStep));
}

export function killedAt(step: number): RunOptions {
  return {
    program: [process.execPath, '--import', KILLER, MAIN],
    env: { KILL_AT_STEP: `${step}` },
  };
}

export function assertExit({ code, output }: ServerExit, expected: number, pattern: RegExp): void {
  assert.match(output, pattern);
  assert.equal(code, expected, output);
}

/** Waits until the server answers `brds`, with or without a leader. */
export function awaitBoards(ensemble: Ensemble, sid: number) {
  return until(`server ${sid} to answer`, WAIT_MS, async () => {
    const response = await queryServer({
      host: '127.0.0.1',
      port: ensemble.server(sid).clientPort,
    });
    return response.kind === 'boards' && response.boards;
  });
}

/** Starts servers that need not find a leader. */
export async function startAll(ensemble: Ensemble, sids: readonly number[]): Promise<void> {
  for (const sid of sids) await ensemble.restart(sid, false);
  for (const sid of sids) await awaitBoards(ensemble, sid);
}

/** Starts a lost server, and waits until it has met the recovered ensemble. */
export async function awaitRefusal(ensemble: Ensemble, sid: number, newId: string | undefined) {
  await startAll(ensemble, [sid]);
  await until(`server ${sid} to be refused`, WAIT_MS, async () => {
    const { foreignServers = [] } = await awaitBoards(ensemble, sid);
    return foreignServers.some(({ ensembleId }) => ensembleId === newId);
  });
  assert.equal(await ensemble.mode(sid), undefined);
}

export async function killAll(ensemble: Ensemble, sids: readonly number[]): Promise<void> {
  await Promise.all(sids.map((sid) => ensemble.kill(sid)));
}

/** Creates a znode, despite elections, and waits until `sids` have stored it and their id. */
export async function writeTo(ensemble: Ensemble, sids: number[], znode: string): Promise<void> {
  await withRetries(`${znode} to be created`, ensemble, sids, async (client) => {
    if ((await client.exists(znode)) === null) await client.create(znode, '');
    return true;
  });
  await awaitEqualZxids(ensemble, sids);
  for (const sid of sids) {
    const dataDir = fileOf(ensemble, sid, 'data');
    const { zxid = 0 } = (await awaitBoards(ensemble, sid)).journal ?? {};
    await until(`server ${sid} to store ${znode}`, WAIT_MS, () => {
      try {
        const history = readHistory({ dataDir, dataLogDir: dataDir });
        const isSettled = fs.readFileSync(`${dataDir}/ensemble`, 'utf8').includes('=settled');
        const last = history?.txns.at(-1)?.zxid ?? history?.committed ?? 0;
        return isSettled && history?.hasVote === true && last >= zxid;
      } catch {
        // The server is writing these files.
        return false;
      }
    });
  }
}

/** The sorted children of the root, except `zookeeper`. */
export function listRoot(ensemble: Ensemble, sid: number): Promise<string[]> {
  return withRetries(`a listing from server ${sid}`, ensemble, [sid], async (client) => {
    await client.sync('/');
    return (await client.getChildren('/')).filter((name) => name !== 'zookeeper').sort();
  });
}

function withRetries<T>(
  what: string,
  ensemble: Ensemble,
  sids: readonly number[],
  work: (client: Awaited<ReturnType<typeof connectClient>>) => Promise<T>,
): Promise<T> {
  return until(what, WAIT_MS, async () => {
    const client = await connectClient(ensemble, sids).catch(() => undefined);
    const result = await (client && work(client))?.catch(() => undefined);
    await client?.close().catch(() => undefined);
    return result;
  });
}
