/**
 * What a server takes for durable is on its disk, and it acknowledges nothing else:
 * - Its epochs and its last zxid change only together with an append.
 * - Each ACK, ACKEPOCH and LEADERINFO is covered by an append that was reported as durable.
 * - The flushed journal has exactly the epochs and the last zxid of that append. Reading it is
 *   slow, so this is checked at startup, after a truncation or a disk error, and in samples.
 * - A restart loses nothing that was reported as durable.
 * - A remembered voter list is dropped only under an established leader.
 */
import type { History } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { JournalRecord } from '../../../node/core/zab/journal-record.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { VoterList } from '../../../node/core/zab/voter-list.ts';
import { counterOf, epochOf, formatZxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimDrive } from '../world/sim-drive.ts';
import { readFlushed } from './acked-durable.ts';
import type { Checker } from './checker.ts';

const RULE = 'durable state';
const FLUSHES_PER_SAMPLE = 200;

type State = Pick<History, 'acceptedEpoch' | 'currentEpoch' | 'last'>;

interface Append extends State {
  readonly token: number;
  /** The history was cut or replaced, so its last zxid may have fallen. */
  readonly isRewrite: boolean;
}

interface Tracked {
  durable: State;
  readonly appends: Append[];
  flushes: number;
  diskFailures: number;
  lists: readonly VoterList[];
}

export class DurableState implements Checker {
  private readonly drives = new Map<SimDrive, Tracked>();

  onStart(board: SimBoard): void {
    const { drive, peer } = board;
    if (peer === null) return;
    const durable = stateOf(peer.peer.history);
    const before = this.drives.get(drive);
    // Apart from the injected damage, the disk of a waiting server must be complete too.
    const stored = board.isWaitingForRepair ? readState(board) : durable;
    if (before !== undefined && hasLost(before, stored))
      fail(board, `restarts with ${format(stored)}, but had ${format(before.durable)}`);
    checkDisk(board, stored);
    const lists = peer.peer.members.remembered;
    const diskFailures = drive.disk.failures;
    this.drives.set(drive, { durable, appends: [], flushes: 0, diskFailures, lists });
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const tracked = this.drives.get(board.drive);
    const zab = board.peer?.peer;
    if (tracked === undefined || zab === undefined) return;
    if (input.type === 'durable') recordFlush(board, tracked, input.token);
    for (const output of outputs) {
      if (output.type === 'append') {
        recordAppend(tracked, output.records, output.token);
      } else if (output.type === 'send' && !isCovered(output.message, tracked.durable, zab.epoch)) {
        fail(board, `sends ${output.message.type} with only ${format(tracked.durable)} durable`);
      } else if (output.type === 'storeVoters') {
        const dropped = tracked.lists.find((list) => !output.lists.includes(list));
        if (dropped !== undefined && !zab.isServing && zab.configurations === null)
          fail(board, `forgets the voters ${dropped} before its leader is established`);
        tracked.lists = output.lists;
      }
    }
    const appended = tracked.appends.at(-1) ?? tracked.durable;
    if (!isSame(appended, zab.history))
      fail(board, `has ${format(zab.history)} in memory, but ${format(appended)} in its journal`);
  }
}

function recordAppend(
  { appends, durable }: Tracked,
  records: readonly JournalRecord[],
  token: number,
): void {
  let { acceptedEpoch, currentEpoch, last } = appends.at(-1) ?? durable;
  let isRewrite = false;
  for (const record of records) {
    if (record.type === 'promise') acceptedEpoch = record.epoch;
    else if (record.type === 'epoch') currentEpoch = record.epoch;
    else if ('zxid' in record) {
      last = record.zxid;
      isRewrite ||= record.type !== 'txn';
    }
  }
  appends.push({ acceptedEpoch, currentEpoch, last, token, isRewrite });
}

function recordFlush(board: SimBoard, tracked: Tracked, token: number): void {
  const { appends } = tracked;
  const flushed = appends.splice(0, appends.findLastIndex((it) => it.token <= token) + 1);
  tracked.durable = flushed.at(-1) ?? tracked.durable;
  const { failures } = board.drive.disk;
  const isDue = tracked.flushes % FLUSHES_PER_SAMPLE === 0 || failures > tracked.diskFailures;
  tracked.flushes += 1;
  tracked.diskFailures = failures;
  if (isDue || flushed.some(({ isRewrite }) => isRewrite))
    checkDisk(board, tracked.durable, appends);
}

/** One flush may also cover `later` appends, which are reported next. */
function checkDisk(board: SimBoard, expected: State, later: readonly State[] = []): void {
  const found = readState(board);
  if (![expected, ...later].some((state) => isSame(state, found)))
    fail(board, `takes ${format(expected)} for durable, but its disk has ${format(found)}`);
}

function readState(board: SimBoard): State {
  const history = readFlushed(board, board.drive);
  if (history instanceof Error)
    fail(board, `could not recover after a power cut: ${history.message}`);
  const { promisedEpoch: acceptedEpoch, currentEpoch, txns, committed } = history;
  return { acceptedEpoch, currentEpoch, last: txns.at(-1)?.zxid ?? committed };
}

/** `epoch` is that of the sender's leader. */
function isCovered(message: ZabMessage, durable: State, epoch: number): boolean {
  switch (message.type) {
    case 'leaderInfo':
      return message.epoch <= durable.acceptedEpoch;
    case 'ackEpoch':
      return message.currentEpoch === -1 || epoch <= durable.acceptedEpoch;
    case 'ack':
      if (durable.currentEpoch < epoch) return false;
      if (counterOf(message.zxid) > 0) return message.zxid <= durable.last;
      return epochOf(message.zxid) <= durable.acceptedEpoch;
    default:
      return true;
  }
}

function hasLost({ durable, appends }: Tracked, recovered: State): boolean {
  return (
    recovered.acceptedEpoch < durable.acceptedEpoch ||
    recovered.currentEpoch < durable.currentEpoch ||
    (recovered.last < durable.last && !appends.some(({ isRewrite }) => isRewrite))
  );
}

function isSame(a: State, b: State): boolean {
  return (
    a.acceptedEpoch === b.acceptedEpoch && a.currentEpoch === b.currentEpoch && a.last === b.last
  );
}

function stateOf({ acceptedEpoch, currentEpoch, last }: State): State {
  return { acceptedEpoch, currentEpoch, last };
}

function format({ acceptedEpoch, currentEpoch, last }: State): string {
  return `(promise ${acceptedEpoch}, epoch ${currentEpoch}, zxid ${formatZxid(last)})`;
}

function fail({ sid }: SimBoard, text: string): never {
  throw new Violation(RULE, `board ${sid} ${text}`);
}
