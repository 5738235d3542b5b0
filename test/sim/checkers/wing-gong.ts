/**
 * Searches for a linearization with Wing and Gong's algorithm and Lowe's memoization, as in
 * Porcupine. A linearization is a valid sequential order in which no operation precedes another
 * that returned before it was invoked. The search does not use zxids.
 *
 * The problem is NP-complete, so the search is bounded and may return `undecided`.
 */

export interface Interval<Op> {
  readonly invokedMs: number;
  /** Infinity if the outcome is unknown: the operation may take effect at any time, or never. */
  readonly doneMs: number;
  readonly op: Op;
}

/** The sequential specification. Equal states must have equal string forms. */
export interface Spec<State extends string | number, Op> {
  readonly initial: State;
  /** The state after `op`, or null when `op` cannot have that outcome in this state. */
  step(state: State, op: Op): State | null;
}

export type Verdict = 'ok' | 'violated' | 'undecided';

/** The call or return of an operation, in a time-ordered linked list. */
interface Event {
  readonly index: number;
  /** For a call, its return. */
  readonly match: Event | null;
  previous: Event | null;
  next: Event | null;
}

export function linearize<State extends string | number, Op>(
  history: readonly Interval<Op>[],
  spec: Spec<State, Op>,
  statesMax: number,
): Verdict {
  const head = buildEventList(history);
  const unfinished = { count: history.filter(({ doneMs }) => doneMs !== Infinity).length };
  const linearized = new Set<number>();
  const visited = new Set<string>();
  const calls: { readonly event: Event; readonly state: State }[] = [];
  let state = spec.initial;
  let event = head.next;
  while (unfinished.count > 0) {
    const interval = event === null ? undefined : history[event.index];
    if (event === null || interval === undefined || event.match === null) {
      // A return whose call is not linearized yet: backtrack.
      const last = calls.pop();
      if (last === undefined) return 'violated';
      state = last.state;
      linearized.delete(last.event.index);
      if (isFinished(history, last.event)) unfinished.count += 1;
      unlift(last.event);
      event = last.event.next;
      continue;
    }
    const next = spec.step(state, interval.op);
    if (next !== null && isNew(visited, linearized, event.index, next)) {
      if (visited.size > statesMax) return 'undecided';
      calls.push({ event, state });
      state = next;
      linearized.add(event.index);
      if (isFinished(history, event)) unfinished.count -= 1;
      lift(event);
      event = head.next;
    } else {
      event = event.next;
    }
  }
  return 'ok';
}

function isFinished<Op>(history: readonly Interval<Op>[], { index }: Event): boolean {
  return history[index]?.doneMs !== Infinity;
}

/** Whether this set of operations has not reached this state before, in another order. */
function isNew(
  visited: Set<string>,
  linearized: ReadonlySet<number>,
  index: number,
  state: string | number,
): boolean {
  const key = `${[...linearized, index].sort((a, b) => a - b).join()}=${state}`;
  if (visited.has(key)) return false;
  visited.add(key);
  return true;
}

/** Sorts calls and returns by time. On ties calls come first, which is more permissive. */
function buildEventList<Op>(history: readonly Interval<Op>[]): Event {
  const ends: { readonly atMs: number; readonly isReturn: boolean; readonly event: Event }[] = [];
  for (const [index, { invokedMs, doneMs }] of history.entries()) {
    const returnEvent: Event = { index, match: null, previous: null, next: null };
    ends.push({ atMs: doneMs, isReturn: true, event: returnEvent });
    const call: Event = { index, match: returnEvent, previous: null, next: null };
    ends.push({ atMs: invokedMs, isReturn: false, event: call });
  }
  ends.sort((a, b) => {
    if (a.atMs !== b.atMs) return a.atMs < b.atMs ? -1 : 1;
    return Number(a.isReturn) - Number(b.isReturn);
  });
  const head: Event = { index: -1, match: null, previous: null, next: null };
  let last = head;
  for (const { event } of ends) {
    last.next = event;
    event.previous = last;
    last = event;
  }
  return head;
}

/** Takes a call and its return out of the list. */
function lift(call: Event): void {
  for (const event of [call, call.match]) {
    if (event === null) continue;
    if (event.previous !== null) event.previous.next = event.next;
    if (event.next !== null) event.next.previous = event.previous;
  }
}

/** Undoes `lift`. */
function unlift(call: Event): void {
  for (const event of [call.match, call]) {
    if (event === null) continue;
    if (event.previous !== null) event.previous.next = event;
    if (event.next !== null) event.next.previous = event;
  }
}
