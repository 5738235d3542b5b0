/** Guarantees about the behavior of clients and boards during a fault, checked from the record. */

import { pluralize } from '../../../core/quantities.ts';
import { type FaultKind, sidsOf } from '../boards/faults.ts';
import { computeWiring, isLinkUp } from '../boards/local/wiring.ts';
import type { Finding, RunEvent, TimedRequest } from '../record.ts';
import { formatElapsed, formatRunTime } from '../report/format.ts';
import { majorityLosses } from '../report/spans.ts';
import { boardsText } from '../run/fault-text.ts';
import type { InjectedFault } from '../run/injected-fault.ts';
import { Guarantee, parseElectionLimit, parseLimit, TimedGuarantee } from './catalog.ts';
import { checkElections } from './elections.ts';
import { brokenFinding, heldFinding, untestedFinding } from './findings.ts';
import { type RunObservations, votersOf } from './observations.ts';
import { checkRepairTime, checkVotersReplaced, isReplacementPending } from './self-care.ts';

/**
 * How far before a session expiry to look for stalls of the lab process. A stall delays the
 * client's pings, so the expiry is then not the ensemble's fault.
 */
const STALL_LOOKBACK_MS = 15_000;
/** The time to the first write is reported only if the fault was confirmed this quickly. */
const CONFIRMATION_MS_MAX = 20;
/** Consecutive steps that take a majority down may be this far apart. */
const MAJORITY_LOOKAHEAD_MS = 2000;
/** These faults do not require a new leader. */
const NON_FAILOVER_FAULTS: readonly FaultKind[] = [
  'clock',
  'forgetfulCard',
  'cardRate',
  'linkRate',
  'jitter',
];
/** These faults take a server down although its network works. */
const SERVER_DOWN_FAULTS: readonly FaultKind[] = ['kill', 'stop', 'hang', 'readOnlyCard', 'damage'];

export function checkFaultGuarantees(run: RunObservations): Record<string, Finding> {
  const findings: Record<string, Finding> = {
    [Guarantee.writesContinue]: explainStop(run, checkWritesContinue(run)),
    [Guarantee.newLeader]: explainStop(run, checkNewLeader(run)),
    [Guarantee.minority]: checkMinority(run),
    [Guarantee.sessions]: checkSessions(run),
    [Guarantee.oneLeader]: checkOneLeader(run),
    [Guarantee.standby]: checkVotersReplaced(run),
  };
  for (const { promise } of run.scenario.guarantees) {
    const pauseMs = parseLimit(promise, TimedGuarantee.pause);
    if (pauseMs !== undefined)
      findings[promise] = explainStop(run, checkLongestPause(run, pauseMs));
    const repairMs = parseLimit(promise, TimedGuarantee.repair);
    if (repairMs !== undefined) findings[promise] = checkRepairTime(run, repairMs);
    const elections = parseElectionLimit(promise);
    if (elections !== undefined) findings[promise] = checkElections(run, elections);
  }
  return findings;
}

/** Whether something that the scenario expects during this fault has yet to happen. */
export function isGuaranteePending(run: RunObservations, injected: InjectedFault): boolean {
  return run.scenario.guarantees.some(({ promise, expected }) => {
    if (expected === 'broken') return false;
    if (promise === Guarantee.standby) return isReplacementPending(run, injected);
    if (promise === Guarantee.writesContinue)
      return !run.recorder.requests.some((request) => isWrittenDuring(request, injected));
    return (
      promise === Guarantee.newLeader &&
      deposesLeader(run, injected) &&
      findSuccessor(run, injected) === undefined
    );
  });
}

/** The verdict stays, because the scenario asked for it, but the boards were not at fault. */
function explainStop({ recorder: { events } }: RunObservations, finding: Finding): Finding {
  const { atMs, evidence } = finding;
  const losses = majorityLosses({ events, durationMs: Number.POSITIVE_INFINITY });
  if (
    atMs === undefined ||
    !losses.some((it) => it.atMs < atMs + MAJORITY_LOOKAHEAD_MS && atMs < it.endMs)
  )
    return finding;
  const reason = 'The majority was lost, so stopping was right: no ensemble can guarantee this.';
  return { ...finding, evidence: [...evidence, reason], isMajorityLost: true };
}

export function checkWritesContinue({ faults, recorder: { requests } }: RunObservations): Finding {
  if (faults.length === 0) return untestedFinding('no step injected a fault');
  if (!requests.some(({ type }) => type === 'write'))
    return untestedFinding('no client sent a write');
  const evidence: string[] = [];
  for (const injected of faults) {
    const writes = requests.filter((request) => isWrittenDuring(request, injected));
    const [first] = writes;
    if (first === undefined)
      return brokenFinding(
        [
          `${injected.text}: no write was acknowledged in ` +
            `${formatElapsed(injected.toMs - injected.confirmedMs)}`,
        ],
        injected.fromMs,
      );
    const timingText =
      injected.confirmedMs - injected.fromMs < CONFIRMATION_MS_MAX
        ? `the first after ${formatElapsed(endOf(first) - injected.fromMs)}`
        : `counted from ${formatRunTime(injected.confirmedMs)}, when the fault was confirmed`;
    evidence.push(
      `${injected.text}: ${pluralize(writes.length, 'write')} acknowledged during the ` +
        `fault, ${timingText}`,
    );
  }
  return heldFinding(...evidence);
}

export function checkNewLeader(run: RunObservations): Finding {
  const evidence: string[] = [];
  for (const injected of run.faults.filter((it) => deposesLeader(run, it))) {
    const next = findSuccessor(run, injected);
    if (next === undefined)
      return brokenFinding(
        [
          `${injected.text}: no other board became leader within ` +
            `${formatElapsed(injected.toMs - injected.fromMs)}`,
        ],
        injected.fromMs,
      );
    evidence.push(
      `${injected.text}: board ${next.board} was seen as leader ` +
        `${formatElapsed(Math.max(0, next.atMs - injected.fromMs))} later`,
    );
  }
  return evidence.length === 0
    ? untestedFinding('no fault required a new leader')
    : heldFinding(...evidence);
}

function checkMinority({ faults, scenario, recorder }: RunObservations): Finding {
  const evidence: string[] = [];
  for (const injected of faults) {
    const voters = injected.voters ?? votersOf(scenario);
    const groups = injected.fault.kind === 'partition' ? injected.fault.groups : [];
    // Skip the fault unless it partitions all voters: one on neither side still reaches both.
    if (!voters.every((sid) => groups.flat().includes(sid))) continue;
    for (const group of groups) {
      if (2 * voters.filter((sid) => group.includes(sid)).length > voters.length) continue;
      const sent = recorder.requests.filter(
        ({ type, board = 0, atMs }) =>
          type === 'write' &&
          group.includes(board) &&
          atMs > injected.fromMs &&
          atMs < injected.toMs,
      );
      const acknowledged = sent.filter((request) => isWrittenDuring(request, injected));
      const text =
        `${boardsText(group)}, cut off from the majority, received ` +
        `${pluralize(sent.length, 'write')} and acknowledged ${acknowledged.length || 'none'}`;
      if (acknowledged[0] !== undefined) return brokenFinding([text], endOf(acknowledged[0]));
      if (sent.length > 0) evidence.push(text);
    }
  }
  return evidence.length === 0
    ? untestedFinding('no client wrote to a minority that was cut off')
    : heldFinding(...evidence);
}

function checkSessions({ recorder, clock }: RunObservations): Finding {
  const events = recorder.events.filter((event) => event.type === 'client');
  if (events.length === 0) return untestedFinding('no client had a session');
  const expired = events.filter(({ state }) => state === 'expired');
  if (expired.length === 0)
    return heldFinding(
      `${pluralize(new Set(events.map(({ client }) => client)).size, 'client')} ` +
        'kept the same session throughout',
    );
  const unexplained = expired.filter(
    ({ atMs }) => clock.stalledMs(atMs - STALL_LOOKBACK_MS, atMs) === 0,
  );
  if (unexplained.length === 0)
    return untestedFinding(
      'a session expired, but its client had been stalled by load on this machine',
    );
  return brokenFinding(
    unexplained.map(
      ({ client, atMs }) =>
        `the session of ${client} was reported as expired at ${formatRunTime(atMs)}`,
    ),
    unexplained[0]?.atMs,
  );
}

function checkOneLeader(run: RunObservations): Finding {
  const leaders = new Map<number, number>();
  for (const { board, epoch, atMs } of leadersOf(run)) {
    if (epoch === undefined) continue;
    const first = leaders.get(epoch) ?? board;
    if (first !== board)
      return brokenFinding([`${boardsText([first, board])} both led epoch ${epoch}`], atMs);
    leaders.set(epoch, board);
  }
  if (leaders.size === 0) return untestedFinding('no leader was seen to commit');
  return heldFinding(
    [...leaders].map(([epoch, board]) => `board ${board} led epoch ${epoch}`).join(', '),
  );
}

function checkLongestPause(
  { recorder: { requests, events }, clock }: RunObservations,
  limitMs: number,
): Finding {
  const times = requests
    .filter(({ type, outcome }) => type === 'write' && outcome !== 'unknown')
    .map(endOf);
  if (times.length === 0) return untestedFinding('no write was acknowledged');
  // If writes never resume, the pause lasts until the end of the steps.
  const settlingMs =
    events.find((event) => event.type === 'phase' && event.phase === 'settling')?.atMs ?? 0;
  const pauses = times.map((fromMs, index) => ({
    fromMs,
    ms: (times[index + 1] ?? Math.max(fromMs, settlingMs)) - fromMs,
  }));
  const unexplained = pauses.filter(
    ({ fromMs, ms }) => ms > limitMs && clock.stalledMs(fromMs, fromMs + ms) === 0,
  );
  const isBroken = unexplained.length > 0;
  const longest = (isBroken ? unexplained : pauses).reduce((a, b) => (b.ms > a.ms ? b : a));
  const text =
    `the longest pause lasted ${formatElapsed(longest.ms)}, from ` +
    `${formatRunTime(longest.fromMs)}`;
  if (longest.ms <= limitMs) return heldFinding(text);
  return isBroken
    ? brokenFinding([text], longest.fromMs)
    : untestedFinding(`${text}, but the lab itself was stalled by load on this machine`);
}

export function isWrittenDuring(
  request: TimedRequest,
  { confirmedMs, toMs }: Pick<InjectedFault, 'confirmedMs' | 'toMs'>,
): boolean {
  return (
    request.type === 'write' &&
    request.outcome === 'ok' &&
    request.atMs > confirmedMs &&
    endOf(request) <= toMs
  );
}

function endOf({ atMs, tookMs }: TimedRequest): number {
  return atMs + tookMs;
}

/** Whether a fault requires a new leader, for example by cutting the leader off from a quorum. */
function deposesLeader(
  { scenario, faults }: RunObservations,
  { fault, leader, fromMs, voters = votersOf(scenario) }: InjectedFault,
): boolean {
  if (leader === undefined || !sidsOf(fault).includes(leader)) return false;
  if ('sids' in fault) return !NON_FAILOVER_FAULTS.includes(fault.kind);
  const active = faults
    .filter((it) => it.fromMs <= fromMs && fromMs <= it.toMs)
    .map((it) => it.fault);
  const wiring = computeWiring(active);
  const downSids = active.filter(({ kind }) => SERVER_DOWN_FAULTS.includes(kind)).flatMap(sidsOf);
  const reachableVoters = voters.filter(
    (sid) =>
      !downSids.includes(sid) && isLinkUp(wiring, leader, sid) && isLinkUp(wiring, sid, leader),
  );
  return 2 * reachableVoters.length <= voters.length;
}

type BoardChange = Extract<RunEvent, { type: 'board' }>;

/**
 * Finds the next leader. Searches from when the fault was requested, because a graceful stop
 * transfers leadership early. Ignores boards that lost leadership before the fault was confirmed.
 */
export function findSuccessor(
  run: RunObservations,
  injected: InjectedFault,
): BoardChange | undefined {
  const { leader, requestedMs, confirmedMs, toMs } = injected;
  const changes = run.recorder.events.filter((event) => event.type === 'board');
  return leadersOf(run).find(({ board, atMs }) => {
    if (board === leader || atMs < requestedMs || atMs > toMs) return false;
    return !changes.some((it) => it.board === board && it.atMs > atMs && it.atMs <= confirmedMs);
  });
}

function leadersOf({ recorder }: RunObservations): BoardChange[] {
  return recorder.events
    .filter((event) => event.type === 'board')
    .filter(({ state }) => state === 'leading');
}
