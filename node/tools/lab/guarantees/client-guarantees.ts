/**
 * ZooKeeper's guarantees to clients, checked against the recorded client history. Durability and
 * ordering need only that history and the servers' final trees; the other checks also need a
 * journal.
 */

import { formatCount, pluralize } from '../../../core/quantities.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { isWrite } from '../checkers/attribution.ts';
import { checkClientOrder } from '../checkers/client-order.ts';
import { checkAppliedOnce, checkNothingLost } from '../checkers/durability.ts';
import { describeOperation } from '../checkers/operation-text.ts';
import { ResponseChecker } from '../checkers/responses.ts';
import { checkWatches } from '../checkers/watches.ts';
import type { ClientHistory, Operation } from '../clients/history.ts';
import type { Finding } from '../record.ts';
import { formatRunTime } from '../report/format.ts';
import { boardsText } from '../run/fault-text.ts';
import { LAB_ZNODE } from '../run/lab-tree.ts';
import type { FinalState } from '../workload.ts';
import { brokenFinding, catchViolation, heldFinding, untestedFinding } from './findings.ts';

export const ClientGuarantee = {
  durability: 'no acknowledged write is lost',
  appliedOnce: 'no write is done twice',
  order: 'clients see writes in one order',
  responses: 'every answer is right',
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
  const apacheReason =
    'Apache ZooKeeper does not report the exact zxid at which it executed a read';
  const skipped = untestedFinding('reason' in committed ? committed.reason : apacheReason);
  return {
    [ClientGuarantee.durability]: {
      ...checkDurability(history, writes, finalState),
      isAboutLoss: true,
    },
    [ClientGuarantee.appliedOnce]: checkNoDuplicates(history, finalState),
    [ClientGuarantee.order]: checkOrder(history, writes),
    ...('value' in committed && isPicketOnly
      ? replayHistory(history, committed.value)
      : { [ClientGuarantee.responses]: skipped, [ClientGuarantee.watches]: skipped }),
  };
}

function checkDurability(
  history: ClientHistory,
  writes: readonly Operation[],
  { trees, committed }: FinalState,
): Finding {
  const entries = writes.flatMap((write) => {
    const { request, outcome } = write;
    const path = outcome.type === 'ok' ? outcome.result.path : undefined;
    if (!path?.startsWith(`${LEDGER}/`) || !('data' in request)) return [];
    // Compare the data too: after a loss, another entry reuses the sequence number.
    const missingOn = [...trees].filter(
      ([, tree]) => !tree.get(path)?.data?.equals(request.data ?? new Uint8Array()),
    );
    return [{ write, missingOn: missingOn.map(([sid]) => sid) }];
  });
  const lost = entries.filter(({ missingOn }) => missingOn.length > 0);
  const examples = lost.slice(0, 3).map(({ write, missingOn }) => {
    const server = history.connections.find(
      ({ session, connection }) => session === write.session && connection === write.connection,
    )?.server;
    return (
      `board ${server} acknowledged ${describeOperation(write)} at ` +
      `${formatRunTime(write.doneMs)}; it is missing on ${boardsText(missingOn)}`
    );
  });
  if (lost.length > 0)
    return brokenFinding(
      [
        `missing: ${formatCount(lost.length)} of ${pluralize(entries.length, 'znode')} that ` +
          'clients created and never deleted',
        ...examples,
      ],
      lost[0]?.write.doneMs,
    );
  const violation =
    'value' in committed && catchViolation(() => checkNothingLost(writes, committed.value));
  if (violation) return violation;
  if (entries.length === 0) return untestedFinding('no write was acknowledged');
  if (trees.size === 0) return untestedFinding('no board could be read at the end');
  const readBack =
    `${pluralize(entries.length, 'znode')} that clients created and never deleted were read back ` +
    `from ${boardsText([...trees.keys()])}`;
  return 'value' in committed
    ? heldFinding(
        `all ${pluralize(writes.length, 'acknowledged write')} are in the journal`,
        readBack,
      )
    : heldFinding(readBack);
}

function checkNoDuplicates(
  { operations }: ClientHistory,
  { trees, committed }: FinalState,
): Finding {
  const violation =
    'value' in committed && catchViolation(() => checkAppliedOnce(operations, committed.value));
  if (violation) return violation;
  const [tree = []] = trees.values();
  const paths = new Map<string, string>();
  for (const [path, { data }] of tree) {
    if (!path.startsWith(`${LEDGER}/`)) continue;
    const first = paths.get(`${data}`);
    if (first !== undefined)
      return brokenFinding([`one request created both ${first} and ${path}`]);
    paths.set(`${data}`, path);
  }
  if (paths.size === 0) return untestedFinding('no write could be read back');
  const counts =
    'value' in committed
      ? pluralize(committed.value.length, 'transaction')
      : pluralize(paths.size, 'sequential znode');
  return heldFinding(`no two of ${counts} come from the same request`);
}

function checkOrder(history: ClientHistory, writes: readonly Operation[]): Finding {
  const zxids = new Map(
    writes.flatMap((write): [Operation, Zxid][] =>
      'zxid' in write.outcome ? [[write, write.outcome.zxid]] : [],
    ),
  );
  if (zxids.size < 2) return untestedFinding('fewer than two writes were acknowledged');
  return (
    catchViolation(() => checkClientOrder(history, zxids)) ??
    heldFinding(
      `each of ${pluralize(zxids.size, 'write')} was ordered after all requests that completed ` +
        'before it, and no client saw the tree go back in time',
    )
  );
}

function replayHistory(
  history: ClientHistory,
  committed: readonly HistoryEntry[],
): Record<string, Finding> {
  const ownSessions = new Set(history.sessions.map(({ id }) => `${id}`));
  const checker = new ResponseChecker({
    history,
    committed,
    isForeign: ({ session }) => !ownSessions.has(`${session}`),
  });
  const responseViolation = catchViolation(() => checker.finish());
  if (responseViolation !== null)
    return {
      [ClientGuarantee.responses]: responseViolation,
      [ClientGuarantee.watches]: untestedFinding(
        'after a wrong response, the expected watch events are unknown',
      ),
    };
  const responseCount = history.operations.filter(({ outcome }) => 'zxid' in outcome).length;
  const eventCount = history.events.length;
  return {
    [ClientGuarantee.responses]:
      responseCount === 0
        ? untestedFinding('no request got a response')
        : heldFinding(
            `${pluralize(responseCount, 'response')} match a model of the tree that replays the ` +
              'requests in journal order',
          ),
    [ClientGuarantee.watches]:
      catchViolation(() => checkWatches(history, checker)) ??
      (eventCount === 0
        ? untestedFinding('no watch was triggered')
        : heldFinding(
            `${pluralize(eventCount, 'event')} arrived, each before any response that ` +
              'reflected its change, and none is missing',
          )),
  };
}
