/**
 * The guarantees about faults in an open-ended scenario, where the observed outages are the faults.
 * With a majority online, the ensemble must go on; without one, it must stop.
 */

import { pluralize } from '../../../core/quantities.ts';
import type { Finding } from '../record.ts';
import { formatPeriod } from '../report/answers.ts';
import { formatElapsed, toSentence } from '../report/format.ts';
import { eventsOf } from '../report/spans.ts';
import { RETURN_LAG_MS } from '../run/board-states.ts';
import { boardsText } from '../run/fault-text.ts';
import type { InjectedFault } from '../run/injected-fault.ts';
import type { OutagePeriod } from '../run/outages.ts';
import type { RunState } from '../run/run-state.ts';
import { Guarantee } from './catalog.ts';
import {
  checkNewLeader,
  checkWritesContinue,
  findSuccessor,
  isWrittenDuring,
} from './during-faults.ts';
import { brokenFinding, heldFinding, untestedFinding } from './findings.ts';
import type { RunObservations } from './observations.ts';

/**
 * The lab cannot extend a person's fault, so a shorter one without a write or a new leader proves
 * nothing. This covers ZooKeeper's default failure detection, and then a client's timeouts.
 */
const FAILOVER_MS_MAX = 30_000;

export function checkOutageGuarantees(
  run: RunObservations,
  periods: readonly OutagePeriod[],
): Record<string, Finding> {
  const { clock, recorder } = run;
  const endMs = eventsOf(recorder.events, 'phase').find((it) => it.phase === 'settling')?.atMs ?? 0;
  const toFaults = (hasMajority: boolean): InjectedFault[] =>
    periods
      .filter((period) => period.hasMajority === hasMajority && period.fromMs < endMs)
      .map((period) => toFault(run, { ...period, toMs: Math.min(period.toMs, endMs) }));
  const isLong = ({ confirmedMs, toMs }: InjectedFault): boolean =>
    toMs - confirmedMs - clock.stalledMs(confirmedMs, toMs) >= FAILOVER_MS_MAX;
  const hasWrite = (fault: InjectedFault): boolean =>
    recorder.requests.some((request) => isWrittenDuring(request, fault));
  const survivable = toFaults(true);
  const forWrites = survivable.filter((it) => hasWrite(it) || isLong(it));
  // Writes without a new leader mean that only the lab lost contact with the old one.
  const forLeader = survivable.filter(
    (it) => it.leader !== undefined && (findSuccessor(run, it) || (isLong(it) && !hasWrite(it))),
  );
  const untested = (subject: string): Finding =>
    untestedFinding(`${subject} for long enough while a majority was online`);
  return {
    [Guarantee.writesContinue]:
      forWrites.length > 0
        ? checkWritesContinue({ ...run, faults: forWrites })
        : untested('no board was offline'),
    [Guarantee.newLeader]:
      forLeader.length > 0
        ? checkNewLeader({ ...run, faults: forLeader })
        : untested('no leader was offline'),
    [Guarantee.minority]: checkStop(run, toFaults(false)),
  };
}

/** Sentences for the summary of any run: the lesson of a lost majority, and what is unchecked. */
export function summarizeOutages(
  { recorder, outages }: RunState,
  findings: Readonly<Record<string, Finding>>,
): string[] {
  const remarks: string[] = [];
  const isLost = eventsOf(recorder.events, 'effect').some((it) => it.effect === 'majority lost');
  if (isLost && findings[Guarantee.minority]?.verdict !== 'broken')
    remarks.push('the majority was lost, and stopping was right');
  if (outages.offline.length > 0) {
    const unchecked = outages.isMajorityOffline
      ? 'the recovery was not checked, and no write could be read back'
      : 'the recovery and the data were checked only on the other boards';
    remarks.push(`the run ended without ${boardsText(outages.offline)}, so ${unchecked}`);
  }
  return remarks.map(toSentence);
}

function checkStop({ recorder }: RunObservations, faults: readonly InjectedFault[]): Finding {
  const evidence: string[] = [];
  for (const { text, confirmedMs, toMs: seenMs } of faults) {
    const toMs = seenMs - RETURN_LAG_MS;
    if (toMs <= confirmedMs) continue;
    const writes = recorder.requests.filter((it) => isWrittenDuring(it, { confirmedMs, toMs }));
    if (writes[0] !== undefined)
      return brokenFinding(
        [
          `${text}: no majority responded, but ${pluralize(writes.length, 'write')} succeeded`,
          'check whether those boards still reached the others, and how the votes are weighted',
        ],
        writes[0].atMs,
      );
    const length = formatElapsed(toMs - confirmedMs);
    evidence.push(`${text}: no majority, and no write acknowledged in the ${length} checked`);
  }
  return evidence.length === 0
    ? untestedFinding('the majority was never lost for long enough')
    : heldFinding(...evidence);
}

/** The lab cannot tell the kinds of outage apart. To the other boards, all are a pulled cable. */
function toFault({ recorder }: RunObservations, period: OutagePeriod): InjectedFault {
  const { sids, fromMs, confirmedMs, toMs } = period;
  const changes = eventsOf(recorder.events, 'board').filter(({ atMs }) => atMs <= fromMs);
  const states = new Map(changes.map(({ board, state }) => [board, state]));
  const hasLeader = [...states].some(([sid, state]) => state === 'leading' && !sids.includes(sid));
  const last = changes.findLast(({ state }) => state === 'leading')?.board;
  const leader = hasLeader ? undefined : sids.find((sid) => sid === last);
  const when = formatPeriod({ atMs: fromMs, endMs: toMs });
  const text = `${when}, without ${boardsText(sids, leader)}`;
  const times = { requestedMs: fromMs, fromMs, confirmedMs, toMs };
  return { fault: { kind: 'cable', sids }, sids, text, leader, caveat: undefined, ...times };
}
