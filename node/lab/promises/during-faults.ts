/** Guarantees about the behavior of clients and boards during a fault, checked from the record. */
import { type FaultKind, sidsOf } from '../boards/faults.ts';
import { passes, wiringOf } from '../boards/local/wiring.ts';
import type { Finding, RunEvent, TimedRequest } from '../record.ts';
import { counted, duration, moment } from '../report/words.ts';
import { boardsText } from '../run/fault-text.ts';
import type { RunClock } from '../run/run-clock.ts';
import type { MadeFault } from '../run/scene.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { Promised, pauseLimitOf } from './catalogue.ts';
import { broken, held, notTried } from './findings.ts';

/** A stall of the lab within this time before an expiry may have delayed the client's pings. */
const EXPIRY_CAUSE_MS = 15_000;
/** If a fault is confirmed within this time, the delay until the first write is meaningful. */
const AT_ONCE_MS = 20;
/** These faults do not require a new leader. */
const UNNOTICED: readonly FaultKind[] = ['clock', 'forgetfulCard'];
/** These faults take a server down although its network works. */
const SILENCING: readonly FaultKind[] = ['kill', 'stop', 'hang', 'readOnlyCard'];

export interface Observed {
  readonly scenario: Pick<Scenario, 'promises' | 'layout'>;
  readonly recorder: {
    readonly events: readonly RunEvent[];
    readonly requests: readonly TimedRequest[];
  };
  readonly clock: Pick<RunClock, 'stalledMs'>;
  readonly faults: readonly MadeFault[];
}

export function judgeFaults(run: Observed): Record<string, Finding> {
  const findings: Record<string, Finding> = {
    [Promised.writesGoOn]: writesGoOn(run),
    [Promised.newLeader]: newLeader(run),
    [Promised.minority]: minority(run),
    [Promised.sessions]: sessions(run),
    [Promised.oneLeader]: oneLeader(run),
  };
  for (const { promise } of run.scenario.promises) {
    const limitMs = pauseLimitOf(promise);
    if (limitMs !== undefined) findings[promise] = longestPause(run, limitMs);
  }
  return findings;
}

/** Whether repairing the fault now would break one of the scenario's guarantees. */
export function isStillAwaited(run: Observed, made: MadeFault): boolean {
  return run.scenario.promises.some(({ promise, expected }) => {
    if (expected === 'broken') return false;
    if (promise === Promised.writesGoOn)
      return !run.recorder.requests.some((request) => isWrittenDuring(request, made));
    return (
      promise === Promised.newLeader &&
      hitsLeader(run, made) &&
      successorOf(run, made) === undefined
    );
  });
}

function writesGoOn({ faults, recorder: { requests } }: Observed): Finding {
  if (faults.length === 0) return notTried('no fault was injected');
  if (!requests.some(({ type }) => type === 'write')) return notTried('no client sent a write');
  const evidence: string[] = [];
  for (const made of faults) {
    const writes = requests.filter((request) => isWrittenDuring(request, made));
    const [first] = writes;
    if (first === undefined)
      return broken(
        [`${made.text}: no write was acknowledged in ${duration(made.toMs - made.certainMs)}`],
        made.fromMs,
      );
    const when =
      made.certainMs - made.fromMs < AT_ONCE_MS
        ? `the first after ${duration(endOf(first) - made.fromMs)}`
        : `counted from ${moment(made.certainMs)}, when the fault was confirmed`;
    evidence.push(
      `${made.text}: ${counted(writes.length, 'write')} acknowledged during the fault, ${when}`,
    );
  }
  return held(...evidence);
}

function newLeader(run: Observed): Finding {
  const evidence: string[] = [];
  for (const made of run.faults.filter((it) => hitsLeader(run, it))) {
    const next = successorOf(run, made);
    if (next === undefined)
      return broken(
        [`${made.text}: no other board became leader within ${duration(made.toMs - made.fromMs)}`],
        made.fromMs,
      );
    evidence.push(
      `${made.text}: board ${next.board} was seen as leader ` +
        `${duration(Math.max(0, next.atMs - made.fromMs))} later`,
    );
  }
  return evidence.length === 0 ? notTried('no fault required a new leader') : held(...evidence);
}

function minority({ faults, scenario, recorder }: Observed): Finding {
  const voters = votersOf(scenario);
  const evidence: string[] = [];
  for (const made of faults) {
    const groups = made.fault.kind === 'partition' ? made.fault.groups : [];
    // A voter on neither side still reaches both.
    if (!voters.every((sid) => groups.flat().includes(sid))) continue;
    for (const group of groups) {
      if (2 * voters.filter((sid) => group.includes(sid)).length > voters.length) continue;
      const sent = recorder.requests.filter(
        ({ type, board = 0, atMs }) =>
          type === 'write' && group.includes(board) && atMs > made.fromMs && atMs < made.toMs,
      );
      const done = sent.filter((request) => isWrittenDuring(request, made));
      const text =
        `${boardsText(group)}, cut off from the majority, received ` +
        `${counted(sent.length, 'write')} and acknowledged ${done.length || 'none'}`;
      if (done[0] !== undefined) return broken([text], endOf(done[0]));
      if (sent.length > 0) evidence.push(text);
    }
  }
  return evidence.length === 0
    ? notTried('no client wrote to a minority that was cut off')
    : held(...evidence);
}

function sessions({ recorder, clock }: Observed): Finding {
  const events = recorder.events.filter((event) => event.type === 'client');
  if (events.length === 0) return notTried('no client had a session');
  const expired = events.filter(({ state }) => state === 'expired');
  if (expired.length === 0)
    return held(
      `${counted(new Set(events.map(({ client }) => client)).size, 'client')} ` +
        'kept the same session throughout',
    );
  const unexcused = expired.filter(
    ({ atMs }) => clock.stalledMs(atMs - EXPIRY_CAUSE_MS, atMs) === 0,
  );
  if (unexcused.length === 0)
    return notTried('a session expired, but its client had been stalled by load on this machine');
  return broken(
    unexcused.map(
      ({ client, atMs }) => `the session of ${client} was reported as expired at ${moment(atMs)}`,
    ),
    unexcused[0]?.atMs,
  );
}

function oneLeader(run: Observed): Finding {
  const leaders = new Map<number, number>();
  for (const { board, epoch, atMs } of leadersOf(run)) {
    if (epoch === undefined) continue;
    const first = leaders.get(epoch) ?? board;
    if (first !== board)
      return broken([`${boardsText([first, board])} both led epoch ${epoch}`], atMs);
    leaders.set(epoch, board);
  }
  if (leaders.size === 0) return notTried('no leader was seen to commit');
  return held([...leaders].map(([epoch, board]) => `board ${board} led epoch ${epoch}`).join(', '));
}

function longestPause(
  { recorder: { requests, events }, clock }: Observed,
  limitMs: number,
): Finding {
  const times = requests
    .filter(({ type, outcome }) => type === 'write' && outcome !== 'unknown')
    .map(endOf);
  if (times.length === 0) return notTried('no write was acknowledged');
  // If writes never resume, the pause lasts until the end of the steps.
  const settlingMs =
    events.find((event) => event.type === 'phase' && event.phase === 'settling')?.atMs ?? 0;
  const pauses = times.map((fromMs, index) => ({
    fromMs,
    ms: (times[index + 1] ?? Math.max(fromMs, settlingMs)) - fromMs,
  }));
  const longest = pauses.reduce((a, b) => (b.ms > a.ms ? b : a));
  const text = `the longest pause lasted ${duration(longest.ms)}, from ${moment(longest.fromMs)}`;
  if (longest.ms <= limitMs) return held(text);
  const unexcused = pauses.find(
    ({ fromMs, ms }) => ms > limitMs && clock.stalledMs(fromMs, fromMs + ms) === 0,
  );
  return unexcused
    ? broken([text], unexcused.fromMs)
    : notTried(`${text}, but the lab itself was stalled by load on this machine`);
}

function isWrittenDuring(request: TimedRequest, { certainMs, toMs }: MadeFault): boolean {
  return (
    request.type === 'write' &&
    request.outcome === 'ok' &&
    request.atMs > certainMs &&
    endOf(request) <= toMs
  );
}

function endOf({ atMs, tookMs }: TimedRequest): number {
  return atMs + tookMs;
}

function votersOf({ layout }: Observed['scenario']): number[] {
  return layout.boards.flatMap(({ isObserver }, index) => (isObserver ? [] : [index + 1]));
}

/** A cut counts if it leaves the leader without a majority, whichever side the step lists first. */
function hitsLeader({ scenario, faults }: Observed, { fault, leader, fromMs }: MadeFault): boolean {
  if (leader === undefined || !sidsOf(fault).includes(leader)) return false;
  if ('sids' in fault) return !UNNOTICED.includes(fault.kind);
  const lasting = faults
    .filter((it) => it.fromMs <= fromMs && fromMs <= it.toMs)
    .map((it) => it.fault);
  const wiring = wiringOf(lasting);
  const silent = lasting.filter(({ kind }) => SILENCING.includes(kind)).flatMap(sidsOf);
  const voters = votersOf(scenario);
  const reached = voters.filter(
    (sid) => !silent.includes(sid) && passes(wiring, leader, sid) && passes(wiring, sid, leader),
  );
  return 2 * reached.length <= voters.length;
}

type BoardChange = Extract<RunEvent, { type: 'board' }>;

/**
 * A leader that stops gracefully has a successor before the fault is complete. A board that led
 * only until the last plug was pulled does not count as a successor.
 */
function successorOf(run: Observed, made: MadeFault): BoardChange | undefined {
  const { leader, askedMs, certainMs, toMs } = made;
  const changes = run.recorder.events.filter((event) => event.type === 'board');
  return leadersOf(run).find(({ board, atMs }) => {
    if (board === leader || atMs < askedMs || atMs > toMs) return false;
    return !changes.some((it) => it.board === board && it.atMs > atMs && it.atMs <= certainMs);
  });
}

function leadersOf({ recorder }: Observed): BoardChange[] {
  return recorder.events
    .filter((event) => event.type === 'board')
    .filter(({ state }) => state === 'leading');
}
