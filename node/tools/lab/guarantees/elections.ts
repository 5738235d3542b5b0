/** Counts the elections of a run by their epochs, which includes those between two polls. */

import { pluralize } from '../../../core/quantities.ts';
import type { Finding } from '../record.ts';
import { formatRunTime } from '../report/format.ts';
import { eventsOf } from '../report/spans.ts';
import type { RunState } from '../run/run-state.ts';
import { parseElectionLimit } from './catalog.ts';
import { brokenFinding, heldFinding, untestedFinding } from './findings.ts';
import type { RunObservations } from './observations.ts';

/** A stall of the lab this shortly before a new leader appears may have caused the election. */
const STALL_LOOKBACK_MS = 2000;

/** The count needs the epochs before and after the steps. Call it while the clients write. */
export async function awaitEpoch({
  scenario,
  clock,
  states,
  waitTimeoutMs,
}: RunState): Promise<void> {
  if (scenario.guarantees.every(({ promise }) => parseElectionLimit(promise) === undefined)) return;
  const sinceMs = clock.nowMs();
  await clock.until(waitTimeoutMs, () => states.leaderEpoch(sinceMs));
}

export function checkElections({ recorder, clock }: RunObservations, limit: number): Finding {
  const start = eventsOf(recorder.events, 'phase').find(({ phase }) => phase === 'running');
  const changes = eventsOf(recorder.events, 'board');
  const first = changes.findLast((it) => it.epoch !== undefined && it.atMs <= (start?.atMs ?? 0));
  if (first?.epoch === undefined) return untestedFinding('no leader committed before the steps');
  const details: string[] = [];
  let [lastEpoch, unexplainedCount] = [first.epoch, 0];
  let brokenMs: number | undefined;
  for (const { board, epoch = 0, atMs } of changes) {
    if (epoch <= lastEpoch) continue;
    details.push(`board ${board} was seen leading epoch ${epoch} at ${formatRunTime(atMs)}`);
    const isAfterStall = clock.stalledMs(atMs - STALL_LOOKBACK_MS, atMs) > 0;
    unexplainedCount += epoch - lastEpoch - Number(isAfterStall);
    if (unexplainedCount > limit) brokenMs ??= atMs;
    lastEpoch = epoch;
  }
  const count = lastEpoch - first.epoch;
  const origin = `board ${first.board} led epoch ${first.epoch}`;
  const text = `${pluralize(count, 'election')} after ${origin}`;
  if (brokenMs !== undefined) return brokenFinding([text, ...details], brokenMs);
  if (count > limit)
    return untestedFinding(`${text}, but the lab itself was stalled by load on this machine`);
  const finalStates = new Map(changes.map(({ board, state }) => [board, state]));
  return [...finalStates.values()].includes('leading')
    ? heldFinding(text, ...details)
    : untestedFinding(`${text}, but there was no leader at the end`);
}
