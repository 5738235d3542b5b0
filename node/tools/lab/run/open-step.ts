/** The step of an open-ended scenario: waits while people cause faults, and narrates the writes. */
import process from 'node:process';
import { formatCount } from '../../../core/quantities.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { BoardEvent } from '../boards/boards.ts';
import type { RunListener } from '../record.ts';
import { formatElapsed } from '../report/format.ts';
import { spanOf } from '../report/waits.ts';
import { RETURN_LAG_MS } from './board-states.ts';
import { boardsText } from './fault-text.ts';
import { REQUESTS_MAX } from './recorder.ts';
import type { RunState } from './run-state.ts';

/** A killed local server stays away long enough to watch the effect, like a board that boots. */
export const REBOOT_MS = 10_000;
/** Leaves room for the requests during the final checks. */
const REQUESTS_LIMIT = 0.9 * REQUESTS_MAX;
const PAUSE_MS_MIN = 1000;
const IS_WINDOWS = process.platform === 'win32';
const KILL_COMMAND = IS_WINDOWS ? 'taskkill /F /PID' : 'kill -9';
/** A server exits with code 0 after SIGTERM or SIGINT, and with code 1 after `taskkill`. */
const KILL_EXITS: readonly (number | string)[] = [
  'SIGKILL',
  'SIGTERM',
  'SIGINT',
  IS_WINDOWS ? ExitCode.unexpected : ExitCode.ok,
];

export interface Operator {
  readonly listener: RunListener;
  /** Resolves when the user ends an open-ended scenario. `signal` cancels the wait. */
  readonly awaitEnd?: (signal: AbortSignal) => Promise<void>;
}

export function isKilledByHand(event: BoardEvent): boolean {
  return event.type === 'ended' && KILL_EXITS.includes(event.how);
}

export async function runOpenStep(
  run: RunState,
  limitMs: number,
  { listener, awaitEnd }: Operator,
): Promise<void> {
  const { boards, clock, recorder } = run;
  const step = new AbortController();
  void awaitEnd?.(step.signal).then(() => step.abort());
  const endMs = clock.nowMs() + limitMs;
  const narrateWrites = createWriteNarrator(run);
  const pids = new Map<number, number>();
  const invitation = boards.kind === 'real' ? 'Unplug any board' : 'Kill any server';
  listener.onPrompt(`${invitation}, as often as you like. Press Enter or Ctrl-C for the report.`);
  if (boards.all.length > 2) listener.onHint?.('Try a follower, then the leader, then a majority.');
  if (boards.kind !== 'real') listener.onHint?.(killHint(boards.kind === 'virtual'));
  const reason = await clock.until(Number.POSITIVE_INFINITY, () => {
    narrateWrites();
    for (const { sid } of boards.all) {
      const pid = boards.pidOf?.(sid);
      if (pid === undefined || pid === pids.get(sid)) continue;
      pids.set(sid, pid);
      listener.onHint?.(`To kill board ${sid}: ${KILL_COMMAND} ${pid}`);
    }
    if (step.signal.aborted) return 'You ended the run.';
    if (recorder.requests.length > REQUESTS_LIMIT)
      return `The run reached its limit of ${formatCount(REQUESTS_LIMIT)} requests.`;
    return clock.nowMs() > endMs && `The run reached its limit of ${formatElapsed(limitMs)}.`;
  });
  step.abort();
  listener.onPrompt(null);
  clock.signal.throwIfAborted();
  recorder.add({ type: 'note', text: reason ?? '' });
  boards.revive?.();
}

function killHint(needsRoot: boolean): string {
  const freeze = IS_WINDOWS ? '' : ' For a longer outage, use kill -STOP, and later kill -CONT.';
  return (
    `These boards have no plugs, so kill a server from another terminal` +
    `${needsRoot ? ', as root' : ''}. The lab starts it again after ${REBOOT_MS / 1000} s.${freeze}`
  );
}

/** Returns a function to poll. It records each long pause, and the first write of each outage. */
function createWriteNarrator({ clock, recorder, outages }: RunState): () => void {
  let seenCount = recorder.requests.length;
  let lastWriteMs = clock.nowMs();
  let isPaused = false;
  let narrated = outages.periods.at(-1);
  return () => {
    const period = outages.periods.at(-1);
    const nowMs = clock.nowMs();
    for (const request of recorder.requests.slice(seenCount)) {
      if (request.type !== 'write' || request.outcome !== 'ok') continue;
      const { endMs } = spanOf(request);
      // A write shows that the majority is back before a poll does. Report the cause first.
      if (isPaused && outages.isMajorityLost && nowMs - endMs < RETURN_LAG_MS) return;
      const isOutage = period?.toMs === Number.POSITIVE_INFINITY && period.hasMajority;
      if (isPaused || (isOutage && period !== narrated && request.atMs > period.confirmedMs)) {
        const without = isOutage ? ` without ${boardsText(period.sids)}` : '';
        const pause = isPaused ? `, after a pause of ${formatElapsed(endMs - lastWriteMs)}` : '';
        const text = `Writes go on${without}${pause}`;
        const atMs = Math.max(endMs, outages.majorityBackMs);
        recorder.add({ type: 'effect', effect: 'writes go on', text }, atMs);
        narrated = period;
      }
      [lastWriteMs, isPaused] = [endMs, false];
    }
    seenCount = recorder.requests.length;
    if (isPaused || nowMs - lastWriteMs - clock.stalledMs(lastWriteMs, nowMs) < PAUSE_MS_MIN)
      return;
    const text = `Writes have stopped: none succeeded for ${formatElapsed(nowMs - lastWriteMs)}`;
    recorder.add({ type: 'effect', effect: 'writes stop', text });
    isPaused = true;
  };
}
