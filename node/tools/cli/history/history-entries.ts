/** Lists what a board knows about the past of a subtree: changes, states, and the gaps between. */
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { type Change, isSameZnode } from '../../../storage/history/subtree.ts';
import type { State, Timeline } from '../../../storage/history/timeline.ts';
import { describeBeginning, describeCopy, formatMoment } from './history-text.ts';

export type Entry =
  | Change
  /** A znode in a stored state. Without `znode`, it did not exist there. */
  | { kind: 'state'; path: string; state: State; znode: ZnodeRecord | undefined }
  | Gap;

/** Changes between two zxids are missing, or may be. */
export interface Gap {
  readonly kind: 'gap';
  readonly reason: 'unconfirmed' | 'states' | 'copy' | 'beginning' | 'foreign';
  readonly after: Zxid | null;
  readonly upTo: Zxid | null;
  readonly message: string;
}

/** Newest first, in groups between which a file is loaded. */
export async function* listEntries(path: string, timeline: Timeline): AsyncGenerator<Entry[]> {
  const { changes, base, start, end, unconfirmed, copiedAt } = timeline;
  const gap = (reason: Gap['reason'], after: Zxid | null, upTo: Zxid | null, message: string) =>
    ({ kind: 'gap', reason, after, upTo, message }) as const;
  if (unconfirmed > 0) {
    const message = `Writes after zxid ${formatZxid(end)} are not known to be committed yet.`;
    yield [gap('unconfirmed', end, null, message)];
  }
  yield changes.filter(({ zxid }) => zxid > base.zxid).reverse();
  if (base.zxid === 0) return;
  yield listState(path, base, null);
  yield changes.filter(({ zxid }) => zxid <= base.zxid).reverse();
  /** The last state that was loaded, and the last that the output has mentioned. */
  let [newer, listed]: [State, Moment] = [base, base];
  let unchanged = 0;
  const gapsDownTo = (moment: Moment, message: string): Gap[] => {
    const upTo = Math.min(start, listed.zxid);
    listed = moment;
    const gaps: Gap[] = [gap('states', moment.zxid, upTo, message)];
    if (moment.zxid < copiedAt && copiedAt <= upTo)
      gaps.push(gap('copy', moment.zxid, copiedAt, describeCopy(timeline)));
    return gaps;
  };
  const summarizeUnchanged = (): Gap[] => {
    if (unchanged === 0) return [];
    const states = unchanged === 1 ? 'The state of' : `The ${unchanged} states back to`;
    const same = `${states} ${formatMoment(newer)} ${unchanged === 1 ? 'is' : 'are'} the same.`;
    unchanged = 0;
    return gapsDownTo(newer, `${same} Changes in between may be missing.`);
  };
  for await (const state of timeline.loadOlder()) {
    const entries = listState(path, state, newer);
    const span = `between ${formatMoment(state)} and ${formatMoment(newer)}`;
    const message = `It changed ${span}. Those changes may be missing.`;
    if (entries.length === 0) unchanged += 1;
    else yield [...summarizeUnchanged(), ...gapsDownTo(state, message), ...entries];
    newer = state;
  }
  const message = `${describeBeginning(timeline, newer)}.`;
  yield [...summarizeUnchanged(), gap('beginning', null, Math.min(start, newer.zxid), message)];
}

export function* listForeign(path: string, state: State): Generator<Entry[]> {
  const message = 'This backup is not known to be of this ensemble, so it is listed alone.';
  const gap: Gap = { kind: 'gap', reason: 'foreign', after: state.zxid, upTo: null, message };
  yield [gap, ...listState(path, state, null)];
}

/** The znodes in which `state` differs from `newer`, or all. Their zxid works with `--to`. */
function listState(root: string, state: State, newer: State | null): Entry[] {
  const paths = new Set([...state.znodes.keys(), ...(newer?.znodes.keys() ?? [root])]);
  return [...paths]
    .filter((it) => newer === null || !isSameZnode(state.znodes.get(it), newer.znodes.get(it)))
    .sort()
    .map((path) => ({ kind: 'state', path, state, znode: state.znodes.get(path) }));
}
