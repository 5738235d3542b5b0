/** Builds the context that a run passes to its workload: clients, clock and recorder. */
import { ZooKeeperError } from '../../client/client-error.ts';
import { askWord } from '../../client/four-letter-word.ts';
import { ZooKeeperClient } from '../../client/zookeeper-client.ts';
import { Prng } from '../../core/prng.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { type Board, type Boards, BoardsError, type OverheardVote } from '../boards/boards.ts';
import type { Stage } from '../workload.ts';
import { boardsText } from './fault-text.ts';
import { addressOf, OWN_ZNODE } from './own-tree.ts';
import type { Scene } from './scene.ts';

const SESSION_TIMEOUT_MS = 10_000;
const WORD_TIMEOUT_MS = 5000;
const UNANSWERED: readonly number[] = [ErrorCode.connectionLoss, ErrorCode.sessionExpired];

interface StageOptions
  extends Pick<Scene, 'scenario' | 'clock' | 'recorder' | 'patienceMs' | 'faults'> {
  /** Null for a model. */
  readonly boards: Boards | null;
  readonly inject: Stage['inject'];
  readonly seed: number;
  readonly votes: readonly OverheardVote[];
}

export function stageOf(options: StageOptions): Stage {
  const { scenario, clock, recorder, boards, seed, votes, patienceMs } = options;
  const all = boards?.all ?? [];
  let turn = 0;
  return {
    prng: new Prng(seed),
    inject: options.inject,
    lastingFaults: () =>
      options.faults.filter(({ toMs }) => toMs > clock.nowMs()).map(({ fault }) => fault),
    boards: all,
    boardIds: all.map(({ sid }) => sid),
    clientCount: scenario.clients,
    recorder,
    patienceMs,
    events: recorder.events,
    signal: clock.signal,
    votes,
    dataDir: (sid) => boards?.dataDir(sid) ?? { whyNot: 'a model has no boards' },
    nowMs: () => clock.nowMs(),
    pause: (ms) => clock.pause(ms),
    until: (timeoutMs, condition) => clock.until(timeoutMs, condition),
    note: (text) => recorder.add({ type: 'note', text }),
    connect(name, sids) {
      const chosen = all.filter(({ sid }) => sids?.includes(sid) ?? true);
      // Spread the clients over the boards, so that a fault on any board affects a client.
      const first = turn++ % chosen.length;
      return connect(name, [...chosen.slice(first), ...chosen.slice(0, first)], options);
    },
    async askWord(sid, word) {
      const board = all.find((it) => it.sid === sid);
      return board === undefined
        ? ''
        : await askWord(word, {
            ...board.client,
            timeoutMs: WORD_TIMEOUT_MS,
            signal: clock.signal,
          });
    },
    timed(client, type, answer) {
      const end = recorder.request(client, type);
      answer.then(
        () => end('ok'),
        (error) =>
          end(
            error instanceof ZooKeeperError && !UNANSWERED.includes(error.code)
              ? 'refused'
              : 'unknown',
          ),
      );
      return answer;
    },
  };
}

async function connect(
  name: string,
  chosen: readonly Board[],
  { clock, recorder, boards, patienceMs }: StageOptions,
): Promise<ZooKeeperClient> {
  clock.signal.throwIfAborted();
  const client: ZooKeeperClient = new ZooKeeperClient({
    connectString: chosen.map(addressOf).join() + (boards?.kind === 'real' ? OWN_ZNODE : ''),
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    shuffle: (hosts) => hosts,
    onState: (event) => {
      const sid = chosen.find((board) => addressOf(board) === client.server)?.sid;
      if (event === 'SyncConnected') recorder.connection(name, 'connected', sid);
      else if (event === 'Disconnected') recorder.connection(name, 'disconnected');
      else recorder.connection(name, event === 'Expired' ? 'expired' : 'closed');
    },
  });
  clock.signal.addEventListener('abort', () => client.close());
  if (
    await clock.until(patienceMs, () =>
      client.connect().then(
        () => true,
        () => false,
      ),
    )
  )
    return client;
  await client.close();
  throw new BoardsError(`${name} got no session from ${boardsText(chosen.map(({ sid }) => sid))}`);
}
