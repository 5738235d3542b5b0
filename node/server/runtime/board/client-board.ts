/** Tells a client whether the board that it runs on has a fault, for elections that follow it. */
import { lastKnownAddresses } from '../../../common/names/resolver.ts';
import type { EnsembleView } from '../../../core/boards/board-report.ts';
import { addressBits } from '../../../core/tree/acl/ip-match.ts';
import type { AccessControl } from '../../sessions/access/access-control.ts';

/**
 * Empty for a healthy board and for any other machine; undefined while the health is unknown. Only
 * a signal is a board's fault: a server that has crashed, or has no disk to vote with, is not.
 */
export function findBoardFault(
  address: string,
  { askedSid, boards }: EnsembleView,
  access: Pick<AccessControl, 'isOwnAddress' | 'recordedSid'>,
): string | undefined {
  const bits = addressBits(address);
  // Only a closed ensemble records its boards' addresses.
  const isAt = (host: string) => lastKnownAddresses(host).some((it) => addressBits(it) === bits);
  const sid = access.isOwnAddress(address) ? askedSid : access.recordedSid(address);
  const board = boards.find((it) => (sid === undefined ? isAt(it.host) : it.sid === sid));
  if (board === undefined) return '';
  if (board.health === null) return undefined;
  const isWaiting = board.health === 'failed' && board.role === 'waiting';
  // What follows a semicolon is about the server, such as why it has not halted.
  return board.faultSignal !== undefined || isWaiting ? board.reason.replace(/; .*/, '') : '';
}
