/**
 * Safety checks before the lab touches real boards: each board has the expected server id, together
 * they form one complete ensemble, and the tree contains no application data.
 */

import { setTimeout as delay } from 'node:timers/promises';
import {
  hasCode,
  LoginError,
  RefusedError,
  TlsError,
} from '../../../../client/session/client-error.ts';
import { formatHostPort } from '../../../../client/session/connect-string.ts';
import { sendFourLetterWord } from '../../../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../../../client/session/srvr-response.ts';
import { ZooKeeperClient } from '../../../../client/session/zookeeper-client.ts';
import { replaceControlCharacters } from '../../../../core/printable.ts';
import { ErrorCode } from '../../../../core/request/error-code.ts';
import { childPath, isInSubtree } from '../../../../core/tree/path.ts';
import { decodeBoards } from '../../../../server/admin/words/boards-response.ts';
import { REGISTRY_SERVICE } from '../../../../server/isos/paths.ts';
import { BoardsError, type RealOptions } from '../boards.ts';
import type { ListedBoard } from './listed-boards.ts';

const RESPONSE_TIMEOUT_MS = 5000;
/** How long to wait for a board to serve, in case an election is in progress. */
const SERVING_TIMEOUT_MS = 10_000;
const POLL_MS = 200;
/** The clients of a running lab write many times in this period. */
const IDLE_TEST_MS = 700;
const IDLE_TEST_ZNODES = 20;
const NAMES_SHOWN = 5;
/** The entry that each server creates for itself in the service registry. */
const SERVER_ENTRY_PATTERN = new RegExp(`^${REGISTRY_SERVICE}/server\\d+$`);

export interface InspectedBoard extends ListedBoard {
  readonly sid: number;
  readonly isObserver: boolean;
  /** The host of each `server.N` line, by sid. Empty for Apache ZooKeeper and Picket 0.1. */
  readonly members: ReadonlyMap<number, string>;
}

export async function inspect(
  listedBoards: readonly ListedBoard[],
  options: RealOptions,
): Promise<InspectedBoard[]> {
  const boards = await Promise.all(listedBoards.map(identify));
  for (const board of boards) checkMembers(board, boards);
  // Check every board: boards that do not report their members may be in different ensembles.
  for (const board of boards) await checkTree(board, options);
  return boards.sort((a, b) => a.sid - b.sid);
}

async function identify(board: ListedBoard, index: number): Promise<InspectedBoard> {
  const { name, client } = board;
  let failure: Error | undefined;
  const onError = (error: Error): void => {
    failure = error;
  };
  const query = (word: string): Promise<string> =>
    sendFourLetterWord(word, { ...client, timeoutMs: RESPONSE_TIMEOUT_MS, onError });
  const deadlineMs = performance.now() + SERVING_TIMEOUT_MS;
  let status = await query('srvr');
  for (; parseSrvr(status).mode === undefined; status = await query('srvr')) {
    if (failure instanceof TlsError) throw new BoardsError(failure.message);
    await delay(POLL_MS);
    if (performance.now() < deadlineMs) continue;
    const problem = `no server is serving at ${formatHostPort(client)}`;
    throw new BoardsError(`${problem}: all boards must be online before a run, see picket status`);
  }
  const view = decodeBoards(await query('brds'));
  const sid = view?.askedSid ?? board.sid ?? index + 1;
  if (board.sid !== undefined && board.sid !== sid) {
    throw new BoardsError(`${name} is server ${sid}, not ${board.sid}: correct its picket_id`);
  }
  const members = new Map(view?.boards.map((member) => [member.sid, member.host]));
  return { ...board, sid, isObserver: parseSrvr(status).mode === 'observer', members };
}

function checkMembers(board: InspectedBoard, boards: readonly InspectedBoard[]): void {
  const { name, sid, members } = board;
  const duplicate = boards.find((other) => other !== board && other.sid === sid);
  if (duplicate !== undefined) {
    throw new BoardsError(
      `${name} and ${duplicate.name} are both server ${sid}: list each board once`,
    );
  }
  const formatSids = (sids: Iterable<number>): string => [...sids].sort((a, b) => a - b).join(', ');
  const memberSids = formatSids(members.keys());
  const listedSids = formatSids(boards.map((each) => each.sid));
  if (members.size === 0 || memberSids === listedSids) return;
  const problem = `the ensemble of ${name} has servers ${memberSids}, but you listed ${listedSids}`;
  throw new BoardsError(`${problem}: list all boards of one ensemble`);
}

async function checkTree(board: ListedBoard, options: RealOptions): Promise<void> {
  const { labZnode, allowsData } = options;
  const remedy = allowsData
    ? 'see picket status'
    : 'the lab runs only on an ensemble without application data, except for ' +
      'pull-any-plug with --allow-data';
  const paths = await listUsedPaths(board, options).catch((error: Error) => {
    if (error instanceof BoardsError || error instanceof RefusedError) throw error;
    if (error instanceof LoginError) throw new BoardsError(error.message);
    if (hasCode(error, ErrorCode.sessionClosedRequireSaslAuth)) {
      const options = 'SASL (--sasl-file) or a certificate (--cert-file)';
      throw new BoardsError(`${board.name} requires a login, usually with ${options}`);
    }
    throw new BoardsError(`the tree of ${board.name} cannot be read (${error.message}): ${remedy}`);
  });
  const foreignPaths = paths.filter((path) => !['/zookeeper', labZnode].includes(path)).sort();
  if (foreignPaths.length === 0) return;
  const examples = replaceControlCharacters(foreignPaths.slice(0, NAMES_SHOWN).join(', '));
  const more =
    foreignPaths.length > NAMES_SHOWN ? ` and ${foreignPaths.length - NAMES_SHOWN} more` : '';
  throw new BoardsError(`${board.name} contains application data (${examples}${more}): ${remedy}`);
}

/** The topmost znodes other than the servers' registry entries, plus the root if it has data. */
async function listUsedPaths(
  board: ListedBoard,
  { labZnode, allowsData }: RealOptions,
): Promise<string[]> {
  const connectString = formatHostPort(board.client);
  const { dial } = board.client;
  const client = new ZooKeeperClient({
    connectString,
    dial,
    sessionTimeoutMs: 2 * RESPONSE_TIMEOUT_MS,
  });
  try {
    await client.connect();
    await requireIdle(client, labZnode);
    if (allowsData) return [];
    await client.sync('/');
    const used = (await client.getData('/')).stat.dataLength > 0 ? ['/'] : [];
    const parents = ['/'];
    for (const parent of parents) {
      for (const name of await client.getChildren(parent)) {
        const path = childPath(parent, name);
        if (isInSubtree(REGISTRY_SERVICE, path)) parents.push(path);
        else if (!SERVER_ENTRY_PATTERN.test(path)) used.push(path);
      }
    }
    return used;
  } finally {
    await client.close();
  }
}

/** A run begins by deleting the lab's znode, which would spoil another run. */
async function requireIdle(client: ZooKeeperClient, labZnode: string): Promise<void> {
  if ((await client.exists(labZnode)) === null) return;
  const names = await client.getChildren(labZnode).catch(() => []);
  const paths = [
    labZnode,
    ...names.slice(0, IDLE_TEST_ZNODES).map((it) => childPath(labZnode, it)),
  ];
  // Deletes must not count, because the sessions of a killed lab may expire just now. A delete
  // raises cversion and lowers numChildren, so that their sum counts only creates.
  const readVersion = async (path: string): Promise<string | null> => {
    const stat = await client.exists(path);
    return stat && `${stat.mzxid} ${stat.cversion + stat.numChildren}`;
  };
  const before = await Promise.all(paths.map(readVersion));
  await delay(IDLE_TEST_MS);
  const after = await Promise.all(paths.map(readVersion));
  if (after.every((version, index) => version === null || version === before[index])) return;
  throw new BoardsError(`another lab is writing to ${labZnode}: wait until it ends`);
}
