/**
 * What no transcript may show, however it was written: UPDATE_TRANSCRIPTS=1 writes down whatever
 * the peers do, and these rules are checked all the same. They look at the media, not at what a
 * peer says of itself.
 */
import type { HistoryState } from '../../../node/core/zab/history.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { counterOf, epochOf, type Zxid } from '../../../node/core/zxid.ts';
import { type ClusterNode, foldRecords } from './zab-cluster-node.ts';
import { zxidText } from './zab-text.ts';

/** The rule that `node` breaks with this output, in words; null for none. */
export function brokenRule(
  node: ClusterNode,
  output: Output,
  others: Iterable<ClusterNode>,
  containsQuorum: (sids: ReadonlySet<number>) => boolean,
): string | null {
  if (output.type === 'send' && output.message.type === 'ack') {
    return brokenByAck(foldRecords(node.durable), output.message.zxid);
  }
  if (output.type === 'send' && output.message.type === 'ackEpoch') {
    const promised = node.peer?.history.acceptedEpoch ?? 0;
    if (foldRecords(node.durable).acceptedEpoch >= promised) return null;
    return `ACKEPOCH of ${promised}, which it may forget`;
  }
  if (output.type !== 'apply' || !node.peer?.leading) return null;
  const holders = [...others].map(({ sid, durable }) => ({ sid, state: foldRecords(durable) }));
  for (const { zxid } of output.entries) {
    const sids = holders.filter(({ state }) => holds(state, zxid)).map(({ sid }) => sid);
    if (containsQuorum(new Set(sids))) continue;
    return `commits ${zxidText(zxid)}, which only ${sids.join(', ') || 'nobody'} has on the medium`;
  }
  return null;
}

/** Of a transaction, or with the counter 0 of an epoch that was joined or promised. */
function brokenByAck(state: HistoryState, zxid: Zxid): string | null {
  const isKept =
    counterOf(zxid) === 0
      ? Math.max(state.currentEpoch, state.acceptedEpoch) >= epochOf(zxid)
      : holds(state, zxid);
  return isKept ? null : `ACK of ${zxidText(zxid)}, which is not on its medium`;
}

function holds({ base, entries }: HistoryState, zxid: Zxid): boolean {
  return zxid <= base || entries.some((entry) => entry.zxid === zxid);
}
