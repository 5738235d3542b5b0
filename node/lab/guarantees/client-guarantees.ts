/**
 * ZooKeeper's guarantees to clients, checked against the recorded client history. Durability and
 * ordering need only the history and the trees; the other checks also need a journal.
 */
import type { HistoryEntry } from '../../core/zab/history.ts';
import type { Zxid } from '../../core/zxid.ts';
import { isWrite } from '../checkers/attribution.ts';
import { checkClientOrder } from '../checkers/client-order.ts';
import { checkAppliedOnce, checkNothingLost } from '../checkers/durability.ts';
import { nameOf } from '../checkers/operation-text.ts';
import { ResponseChecker } from '../checkers/responses.ts';
import { checkWatches } from '../checkers/watches.ts';
import type { ClientHistory, Operation } from '../clients/history.ts';
import type { Finding } from '../record.ts';
import { counted, formatCount, formatRunTime } from '../report/format.ts';
import { boardsText } from '../run/fault-text.ts';
import { LAB_ZNODE } from '../run/lab-tree.ts';
import type { FinalState } from '../workload.ts';
import { broken, held, notTried, violationOf } from './findings.ts';

export const ClientGuarantee = {
  nothingLost: 'no acknowledged write is lost',
  appliedOnce: 'no write is done twice',
  order: 'clients see writes in one order',
  answers: 'every answer is right',
  watches: 'watches fire when they are due',
} as const;

/** The parent of sequential znodes that have unique data and are never modified or deleted. */
export const LEDGER = `${LAB_ZNODE}/ledger`;

export function checkClientGuarantees(
  history: ClientHistory,
  finalState: FinalState,
): Record<string, Finding> {
  const writes = history.operations.filter((it) => isWrite(it) && it.outcome.type === 'ok');
  const { committed, isPicketOnly } = finalState;
  const inexact = 'Apache ZooKeeper does not report the exact zxid at which it executed a read';
  const skipped = notTried('reason' in committed ? committed.reason : inexact);
  return {
    [ClientGuarantee.nothingLost]: {
      ...nothingLost(history, writes, finalState),
      isAboutLoss: true,
    },
    [ClientGuarantee.appliedOnce]: appliedOnce(history, finalState),
    [ClientGuarantee.order]: order(history, writes),
    ...('value' in committed && isPicketOnly
      ? replay(history, committed.value)
      : { [ClientGuarantee.answers]: skipped, [ClientGuarantee.watches]: skipped }),
  };
}

function nothingLost(
  history: ClientHistory,
  writes: readonly Operation[],
  { trees, committed }: FinalState,
): Finding {
  const entries = writes.flatMap((write) => {
    const { request, outcome } = write;
    const path = outcome.type === 'ok' ? outcome.result.path : undefined;
    if (!path?.startsWith(`${LEDGER}/`) || !('data' in request)) return [];
    // Compare the data too: after a loss, another entry reuses the sequence number.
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
      `board ${server} acknowledged ${nameOf(write)} at ${formatRunTime(write.doneMs)}; ` +
      `it is missing on ${boardsText(lacking)}`
    );
  });
  if (lost.length > 0)
    return broken(
      [
        `missing: ${formatCount(lost.length)} of ${counted(entries.length, 'znode')} that ` +
          'clients created and never deleted',
        ...examples,
      ],
      lost[0]?.write.doneMs,
    );
  const violation =
    'value' in committed && violationOf(() => checkNothingLost(writes, committed.value));
  if (violation) return violation;
  if (entries.length === 0) return notTried('no write was acknowledged');
  if (trees.size === 0) return notTried('no board could be read at the end');
  const readBack =
    `${counted(entries.length, 'znode')} that clients created and never deleted were read back ` +
    `from ${boardsText([...trees.keys()])}`;
  return 'value' in committed
    ? held(`all ${counted(writes.length, 'acknowledged write')} are in the journal`, readBack)
    : held(readBack);
}

function appliedOnce({ operations }: ClientHistory, { trees, committed }: FinalState): Finding {
  const violation =
    'value' in committed && violationOf(() => checkAppliedOnce(operations, committed.value));
  if (violation) return violation;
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
    violationOf(() => checkClientOrder(history, zxids)) ??
    held(
      `each of ${counted(zxids.size, 'write')} was ordered after all requests that completed ` +
        'before it, and no client saw the tree go back in time',
    )
  );
}

function replay(
  history: ClientHistory,
  committed: readonly HistoryEntry[],
): Record<string, Finding> {
  const own = new Set(history.sessions.map(({ id }) => `${id}`));
  const answers = new ResponseChecker({
    history,
    committed,
    isForeign: ({ session }) => !own.has(`${session}`),
  });
  const wrong = violationOf(() => answers.finished());
  if (wrong !== null)
    return {
      [ClientGuarantee.answers]: wrong,
      [ClientGuarantee.watches]: notTried(
        'after a wrong response, the expected watch events are unknown',
      ),
    };
  const answered = history.operations.filter(({ outcome }) => 'zxid' in outcome).length;
  const fired = history.events.length;
  return {
    [ClientGuarantee.answers]:
      answered === 0
        ? notTried('no request got a response')
        : held(
            `${counted(answered, 'response')} match a model of the tree that replays the ` +
              'requests in journal order',
          ),
    [ClientGuarantee.watches]:
      violationOf(() => checkWatches(history, answers)) ??
      (fired === 0
        ? notTried('no watch was triggered')
        : held(
            `${counted(fired, 'event')} arrived, each before any response that reflected its ` +
              'change, and none is missing',
          )),
  };
}
