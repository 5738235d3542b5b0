/** Test helpers that query lab boards through their client ports. */
import assert from 'node:assert/strict';
import { formatHostPort } from '../../../node/client/session/connect-string.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import type { Board, Boards, ValueOrReason } from '../../../node/tools/lab/boards/boards.ts';
import type { Fault } from '../../../node/tools/lab/boards/faults.ts';
import { fourLetter, parseSrvr } from '../admin/four-letter.ts';
import { until } from '../system/processes.ts';

export const WAIT_MS = 60_000;
const RESPONSE_TIMEOUT_MS = 500;

export function boardOf({ all }: Boards, sid: number): Board {
  return all.find((board) => board.sid === sid) ?? assert.fail(`no board ${sid}`);
}

export function sendFourLetterWord(boards: Boards, sid: number, word = 'srvr'): Promise<string> {
  const { host, port } = boardOf(boards, sid).client;
  return fourLetter(port, word, RESPONSE_TIMEOUT_MS, host);
}

/** Resolves to the leader once all these boards are serving and exactly one of them leads. */
export function awaitLeader(boards: Boards, sids: readonly number[] = [1, 2, 3]): Promise<number> {
  return until(`a leader among boards ${sids}`, WAIT_MS, async () => {
    const responses = await Promise.all(sids.map((sid) => sendFourLetterWord(boards, sid)));
    const modes = responses.map((response) => parseSrvr(response)?.mode);
    const leaders = sids.filter((_, index) => modes[index] === 'leader');
    return !modes.includes(undefined) && leaders.length === 1 && leaders[0];
  });
}

export function otherSids(sid: number): number[] {
  return [1, 2, 3].filter((other) => other !== sid);
}

export async function withFault(boards: Boards, fault: Fault, body: () => unknown): Promise<void> {
  const injected = await boards.inject(fault);
  try {
    await body();
  } finally {
    await injected.undo();
  }
}

export async function withClient<T>(
  board: Board,
  use: (client: ZooKeeperClient) => Promise<T>,
): Promise<T> {
  const client = new ZooKeeperClient({ connectString: formatHostPort(board.client) });
  try {
    await client.connect();
    return await use(client);
  } finally {
    await client.close();
  }
}

export function unwrap<T>(result: ValueOrReason<T> | undefined): T {
  assert.ok(result !== undefined);
  return 'value' in result ? result.value : assert.fail(result.reason);
}
