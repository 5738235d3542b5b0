/** Guarantees about data repair and automatic voters, checked from the record. */
import { isServingRole } from '../../../core/boards/board-report.ts';
import { OUTAGES } from '../boards/faults.ts';
import type { Finding, RunEvent } from '../record.ts';
import { formatElapsed } from '../report/format.ts';
import { type EventOf, eventsOf } from '../report/spans.ts';
import { boardsText } from '../run/fault-text.ts';
import type { InjectedFault } from '../run/injected-fault.ts';
import { brokenFinding, heldFinding, untestedFinding } from './findings.ts';
import { type RunObservations, votersOf } from './observations.ts';

export function checkRepairTime(run: RunObservations, limitMs: number): Finding {
  const evidence: string[] = [];
  let isInconclusive = false;
  for (const { sid, startMs, endMs } of listRepairs(run)) {
    if (endMs === undefined)
      return brokenFinding([`board ${sid} did not repair its data`], startMs);
    const ms = endMs - startMs;
    const text = `board ${sid} was repaired ${formatElapsed(ms)} after its server started`;
    if (ms - run.clock.stalledMs(startMs, endMs) > limitMs) return brokenFinding([text], endMs);
    isInconclusive ||= ms > limitMs;
    evidence.push(text);
  }
  if (evidence.length === 0) return untestedFinding('no data was damaged');
  return isInconclusive
    ? untestedFinding('the lab itself was stalled by load on this machine', ...evidence)
    : heldFinding(...evidence);
}

export function findUnrepaired(run: RunObservations): number[] {
  return listRepairs(run).flatMap(({ sid, endMs }) => (endMs === undefined ? [sid] : []));
}

export function checkVotersReplaced(run: RunObservations): Finding {
  const evidence: string[] = [];
  for (const injected of run.faults.filter((it) => needsStandby(run, it))) {
    const { text, fromMs, toMs } = injected;
    const change = findReplacement(run, injected);
    if (change === undefined)
      return brokenFinding(
        [`${text}: no standby took over within ${formatElapsed(toMs - fromMs)}`],
        fromMs,
      );
    const delay = formatElapsed(change.atMs - fromMs);
    evidence.push(`${text}: ${delay} later, the voters were ${boardsText(change.voters)}`);
  }
  return evidence.length === 0
    ? untestedFinding('no voter failed while a standby was available')
    : heldFinding(...evidence);
}

export function isReplacementPending(run: RunObservations, injected: InjectedFault): boolean {
  return needsStandby(run, injected) && findReplacement(run, injected) === undefined;
}

/** Whether the voters have changed since a fault was last injected or repaired. */
export function haveVotersChanged(events: readonly RunEvent[]): boolean {
  const [, ...changes] = eventsOf(events, 'voters');
  const cause = events.findLast(({ type }) => type === 'fault' || type === 'repair');
  return changes.some(({ atMs }) => atMs > (cause?.atMs ?? 0));
}

interface Repair {
  readonly sid: number;
  /** The server's first start after the damage. */
  readonly startMs: number;
  /** When it had logged the repair and had been seen serving. */
  readonly endMs: number | undefined;
}

function listRepairs({ faults, recorder: { events } }: RunObservations): Repair[] {
  const damages = faults.filter(({ fault }) => fault.kind === 'damage');
  return damages.flatMap(({ sids, fromMs }) =>
    sids.map((sid) => {
      const since = (sinceMs: number): RunEvent[] =>
        events.filter((it) => 'board' in it && it.board === sid && it.atMs > sinceMs);
      const start = eventsOf(since(fromMs), 'board').find(({ detail }) => detail === 'starting');
      const startMs = start?.atMs ?? Number.POSITIVE_INFINITY;
      const logged = eventsOf(since(startMs), 'log').find(({ subject }) => subject === 'repaired');
      const serving = eventsOf(since(startMs), 'board').find(({ state }) => isServingRole(state));
      return { sid, startMs, endMs: logged && serving && Math.max(logged.atMs, serving.atMs) };
    }),
  );
}

/** Whether the fault takes voters offline, and there is a healthy observer for each offline one. */
function needsStandby({ scenario, faults }: RunObservations, injected: InjectedFault): boolean {
  const { fault, sids, fromMs, voters = votersOf(scenario) } = injected;
  if (!OUTAGES.includes(fault.kind) || !sids.some((sid) => voters.includes(sid))) return false;
  const faulty = faults.flatMap((it) => (it.fromMs <= fromMs && fromMs <= it.toMs ? it.sids : []));
  const healthy = scenario.layout.boards.filter(
    ({ isSpare }, index) => !isSpare && !faulty.includes(index + 1),
  );
  return healthy.length >= voters.length;
}

function findReplacement(
  { recorder }: RunObservations,
  { sids, fromMs, toMs }: InjectedFault,
): EventOf<'voters'> | undefined {
  return eventsOf(recorder.events, 'voters').find(
    ({ atMs, voters }) => fromMs < atMs && atMs <= toMs && !sids.some((it) => voters.includes(it)),
  );
}
