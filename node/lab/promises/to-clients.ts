/**
 * What ZooKeeper promises its clients, judged by all that the recording clients asked and were
 * told. Loss and order need nothing else but the trees; the rest needs a journal.
 */
import type { HistoryEntry } from '../../core/zab/history.ts';
import type { Zxid } from '../../core/zxid.ts';
import { Answers } from '../checkers/answers.ts';
import { isWrite } from '../checkers/attribution.ts';
import { checkClientOrder } from '../checkers/client-order.ts';
import { checkDoneOnce, checkNothingLost } from '../checkers/durability.ts';
import { nameOf } from '../checkers/operation-text.ts';
import { Watches } from '../checkers/watches.ts';
import type { ClientHistory, Operation } from '../clients/history.ts';
import type { Finding } from '../record.ts';
import { counted, figure, moment } from '../report/words.ts';
import { boardsText } from '../run/fault-text.ts';
import { OWN_ZNODE } from '../run/own-tree.ts';
import type { Remains } from '../workload.ts';
import { broken, held, notTried, objection } from './findings.ts';

export const ToClients = {
  nothingLost: 'no acknowledged write is lost',
  doneOnce: 'no write is done twice',
  order: 'clients see writes in one order',
  answers: 'every answer is right',
  watches: 'watches fire when they are due',
} as const;

/** Its children are sequential znodes that nobody changes or deletes, each with data of its own. */
export const LEDGER = `${OWN_ZNODE}/ledger`;

export function judgeClients(history: ClientHistory, remains: Remains): Record<string, Finding> {
  const writes = history.operations.filter((it) => isWrite(it) && it.outcome.type === 'ok');
  const { committed, isPicketOnly } = remains;
  const inexact = 'a server of Apache ZooKeeper does not say exactly as of which zxid it answers';
  const whyNot = notTried('whyNot' in committed ? committed.whyNot : inexact);
  return {
    [ToClients.nothingLost]: { ...nothingLost(history, writes, remains), isAboutLoss: true },
    [ToClients.doneOnce]: doneOnce(history, remains),
    [ToClients.order]: order(history, writes),
    ...('value' in committed && isPicketOnly
      ? replay(history, committed.value)
      : { [ToClients.answers]: whyNot, [ToClients.watches]: whyNot }),
  };
}

function nothingLost(
  history: ClientHistory,
  writes: readonly Operation[],
  { trees, committed }: Remains,
): Finding {
  const entries = writes.flatMap((write) => {
    const { request, outcome } = write;
    const path = outcome.type === 'ok' ? outcome.result.path : undefined;
    if (!path?.startsWith(`${LEDGER}/`) || !('data' in request)) return [];
    // After a loss, another entry gets the same sequence number.
    const lacking = [...trees].filter(
      ([, tree]) => !tree.get(path)?.data?.equals(request.data ?? new Uint8Array()),
    );
    return [{ write, lacking: lacking.map(([sid]) => sid) }];
  });
  const lost = entries.filter(({ lacking }) => lacking.length > 0);
  const examples = lost.slice(0, 3).map(({ write, lacking }) => {
    const server = history.connections.find(
      ({ session, connection }) => session === write.session && connection === write.connection,
    )?.server;
    return (
      `board ${server} acknowledged ${nameOf(write)} at ${moment(write.doneMs)}; ` +
      `it is missing on ${boardsText(lacking)}`
    );
  });
  if (lost.length > 0)
    return broken(
      [
        `missing: ${figure(lost.length)} of ` +
          `${counted(entries.length, 'znode')} that clients created to stay`,
        ...examples,
      ],
      lost[0]?.write.doneMs,
    );
  const objected =
    'value' in committed && objection(() => checkNothingLost(writes, committed.value));
  if (objected) return objected;
  if (entries.length === 0) return notTried('no write was acknowledged');
  if (trees.size === 0) return notTried('no board could be read in the end');
  const readBack =
    `${counted(entries.length, 'znode')} that clients created to ` +
    `stay were read back from ${boardsText([...trees.keys()])}`;
  return 'value' in committed
    ? held(`all ${counted(writes.length, 'acknowledged write')} are in the journal`, readBack)
    : held(readBack);
}

function doneOnce({ operations }: ClientHistory, { trees, committed }: Remains): Finding {
  const objected =
    'value' in committed && objection(() => checkDoneOnce(operations, committed.value));
  if (objected) return objected;
  const [tree = []] = trees.values();
  const paths = new Map<string, string>();
  for (const [path, { data }] of tree) {
    if (!path.startsWith(`${LEDGER}/`)) continue;
    const first = paths.get(`${data}`);
    if (first !== undefined) return broken([`one request created both ${first} and ${path}`]);
    paths.set(`${data}`, path);
  }
  if (paths.size === 0) return notTried('no write could be read back');
  const counts =
    'value' in committed
      ? counted(committed.value.length, 'transaction')
      : counted(paths.size, 'sequential znode');
  return held(`no two of ${counts} come from the same request`);
}

function order(history: ClientHistory, writes: readonly Operation[]): Finding {
  const zxids = new Map(
    writes.flatMap((write): [Operation, Zxid][] =>
      'zxid' in write.outcome ? [[write, write.outcome.zxid]] : [],
    ),
  );
  if (zxids.size < 2) return notTried('fewer than two writes were acknowledged');
  return (
    objection(() => checkClientOrder(history, zxids)) ??
    held(
      `each of ${counted(zxids.size, 'write')} came after all that had been ` +
        'answered before it, and no client was shown an older tree than it had seen',
    )
  );
}

function replay(
  history: ClientHistory,
  committed: readonly HistoryEntry[],
): Record<string, Finding> {
  const own = new Set(history.sessions.map(({ id }) => `${id}`));
  const answers = new Answers({
    history,
    committed,
    isForeign: ({ session }) => !own.has(`${session}`),
  });
  const wrong = objection(() => answers.finished());
  if (wrong !== null)
    return {
      [ToClients.answers]: wrong,
      [ToClients.watches]: notTried(
        'after a wrong answer, the lab cannot tell which events were due',
      ),
    };
  const answered = history.operations.filter(({ outcome }) => 'zxid' in outcome).length;
  const fired = history.events.length;
  return {
    [ToClients.answers]:
      answered === 0
        ? notTried('no request was answered')
        : held(
            `${counted(answered, 'answer')} match a model of the ` +
              `tree that replays the requests in the journal's order`,
          ),
    [ToClients.watches]:
      objection(() => new Watches({ history }, answers).finished()) ??
      (fired === 0
        ? notTried('no watch was due')
        : held(
            `${counted(fired, 'event')} came, ` +
              'each before any answer that showed its change, and none is missing',
          )),
  };
}
