/**
 * Durability rules that hold in every transcript. They are also checked when UPDATE_TRANSCRIPTS=1
 * records whatever the peers do. They inspect the disks instead of trusting a peer's state.
 */
import type { HistoryState } from '../../../node/core/zab/history.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { counterOf, epochOf, type Zxid } from '../../../node/core/zxid.ts';
import { foldRecords, type LabNode } from './zab-lab-node.ts';
import { zxidText } from './zab-text.ts';

/** Describes the rule that `node` violates with this output, or returns null. */
export function findViolation(
  node: LabNode,
  output: Output,
  others: Iterable<LabNode>,
  containsQuorum: (sids: ReadonlySet<number>) => boolean,
): string | null {
  if (output.type === 'send' && output.message.type === 'ack') {
    return findAckViolation(foldRecords(node.durable), output.message.zxid);
  }
  if (output.type === 'send' && output.message.type === 'ackEpoch') {
    const promised = node.peer?.history.acceptedEpoch ?? 0;
    if (foldRecords(node.durable).acceptedEpoch >= promised) return null;
    return `ACKEPOCH of ${promised}, which is not durable`;
  }
  if (output.type !== 'apply' || !node.peer?.leading) return null;
  const holders = [...others].map(({ sid, durable }) => ({ sid, state: foldRecords(durable) }));
  for (const { zxid } of output.entries) {
    const sids = holders.filter(({ state }) => containsZxid(state, zxid)).map(({ sid }) => sid);
    if (containsQuorum(new Set(sids))) continue;
    return `commits ${zxidText(zxid)}, which only ${sids.join(', ') || 'nobody'} has on disk`;
  }
  return null;
}

/**
 * Checks that the acknowledged transaction is on disk. An ACK with counter 0 refers to an epoch,
 * which must be stored as the current or the accepted one.
 */
function findAckViolation(state: HistoryState, zxid: Zxid): string | null {
  const isDurable =
    counterOf(zxid) === 0
      ? Math.max(state.currentEpoch, state.acceptedEpoch) >= epochOf(zxid)
      : containsZxid(state, zxid);
  return isDurable ? null : `ACK of ${zxidText(zxid)}, which is not on its disk`;
}

function containsZxid({ base, entries }: HistoryState, zxid: Zxid): boolean {
  return zxid <= base || entries.some((entry) => entry.zxid === zxid);
}
