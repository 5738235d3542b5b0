/** Builds the context that a run passes to its workload: clients, clock and recorder. */
import { ZooKeeperError } from '../../../client/session/client-error.ts';
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { Prng } from '../../../core/prng.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { type Board, type Boards, BoardsError, type CapturedVote } from '../boards/boards.ts';
import type { WorkloadContext } from '../workload.ts';
import { boardsText } from './fault-text.ts';
import { addressOf, LAB_ZNODE } from './lab-tree.ts';
import type { RunState } from './run-state.ts';

const SESSION_TIMEOUT_MS = 10_000;
const FOUR_LETTER_WORD_TIMEOUT_MS = 5000;
const NO_RESPONSE_CODES: readonly number[] = [ErrorCode.connectionLoss, ErrorCode.sessionExpired];

interface WorkloadContextOptions
  extends Pick<RunState, 'scenario' | 'clock' | 'recorder' | 'waitTimeoutMs' | 'faults'> {
  /** Null if the workload is a model, which runs no servers: see `Workload.isModel`. */
  readonly boards: Boards | null;
  readonly inject: WorkloadContext['inject'];
  readonly seed: number;
  readonly votes: readonly CapturedVote[];
}

export function createWorkloadContext(options: WorkloadContextOptions): WorkloadContext {
  const { scenario, clock, recorder, boards, seed, votes, waitTimeoutMs } = options;
  const all = boards?.all ?? [];
  let nextBoard = 0;
  return {
    prng: new Prng(seed),
    inject: options.inject,
    activeFaults: () =>
      options.faults.filter(({ toMs }) => toMs > clock.nowMs()).map(({ fault }) => fault),
    boards: all,
    boardIds: all.map(({ sid }) => sid),
    clientCount: scenario.clients,
    recorder,
    waitTimeoutMs,
    events: recorder.events,
    signal: clock.signal,
    votes,
    dataDir: (sid) => boards?.dataDir(sid) ?? { reason: 'a model has no boards' },
    nowMs: () => clock.nowMs(),
    sleep: (ms) => clock.sleep(ms),
    until: (timeoutMs, condition) => clock.until(timeoutMs, condition),
    note: (text) => recorder.add({ type: 'note', text }),
    connect(name, sids) {
      const selected = all.filter(({ sid }) => sids?.includes(sid) ?? true);
      // Spread the clients over the boards, so that a fault on any board affects a client.
      const first = nextBoard++ % selected.length;
      return connect(name, [...selected.slice(first), ...selected.slice(0, first)], options);
    },
    async sendFourLetterWord(sid, word) {
      const board = all.find((it) => it.sid === sid);
      return board === undefined
        ? ''
        : await sendFourLetterWord(word, {
            ...board.client,
            timeoutMs: FOUR_LETTER_WORD_TIMEOUT_MS,
            signal: clock.signal,
          });
    },
    recordRequest(client, type, response) {
      const end = recorder.startRequest(client, type);
      response.then(
        () => end('ok'),
        (error) => end(isErrorResponse(error) ? 'refused' : 'unknown'),
      );
      return response;
    },
  };
}

function isErrorResponse(error: unknown): boolean {
  return error instanceof ZooKeeperError && !NO_RESPONSE_CODES.includes(error.code);
}

async function connect(
  name: string,
  selected: readonly Board[],
  { clock, recorder, boards, waitTimeoutMs }: WorkloadContextOptions,
): Promise<ZooKeeperClient> {
  clock.signal.throwIfAborted();
  const client: ZooKeeperClient = new ZooKeeperClient({
    connectString: selected.map(addressOf).join() + (boards?.kind === 'real' ? LAB_ZNODE : ''),
    dial: selected[0]?.client.dial,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    shuffle: (hosts) => hosts,
    onState: (event) => {
      const sid = selected.find((board) => addressOf(board) === client.server)?.sid;
      if (event === 'SyncConnected') recorder.recordConnection(name, 'connected', sid);
      else if (event === 'Disconnected') recorder.recordConnection(name, 'disconnected');
      else recorder.recordConnection(name, event === 'Expired' ? 'expired' : 'closed');
    },
  });
  clock.signal.addEventListener('abort', () => client.close());
  const tryConnect = (): Promise<boolean> =>
    client.connect().then(
      () => true,
      () => false,
    );
  if (await clock.until(waitTimeoutMs, tryConnect)) return client;
  await client.close();
  throw new BoardsError(
    `${name} got no session from ${boardsText(selected.map(({ sid }) => sid))}`,
  );
}
