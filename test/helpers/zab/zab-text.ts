/**
 * Formats a Zab peer's inputs and outputs as single lines with every field, for test assertions and
 * transcripts. A zxid is written `epoch.counter`.
 */
import { assertNever } from '../../../node/core/invariant.ts';
import { NO_VOTE, type Notification, PeerState } from '../../../node/core/zab/election/vote.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { JournalRecord, StoredMembership } from '../../../node/core/zab/journal-record.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { parseConfigVersion } from '../../../node/core/zab/voter-list.ts';
import { counterOf, epochOf, makeZxid, type Zxid } from '../../../node/core/zxid.ts';

export const STATES: Readonly<Record<PeerState, string>> = {
  [PeerState.looking]: 'LOOKING',
  [PeerState.following]: 'FOLLOWING',
  [PeerState.leading]: 'LEADING',
  [PeerState.observing]: 'OBSERVING',
};

export function zxidText(zxid: Zxid): string {
  return zxid < 0 ? 'none' : `${epochOf(zxid)}.${counterOf(zxid)}`;
}

/** Parses `epoch.counter`, or `none` as -1. */
export function parseZxid(text: string): Zxid {
  if (text === 'none') return -1;
  const match = /^(\d+)\.(\d+)$/.exec(text);
  if (match === null) throw new Error(`"${text}" is not a zxid like 1.6`);
  return makeZxid(Number(match[1]), Number(match[2]));
}

/** A transaction whose payload is `text`, by default its zxid. */
export function entry(zxid: Zxid | string, text?: string): HistoryEntry {
  const number = typeof zxid === 'string' ? parseZxid(zxid) : zxid;
  return { zxid: number, txn: new TextEncoder().encode(text ?? zxidText(number)) };
}

/** Expands a list of zxids into transactions: `1.1-3 2.1` gives 1.1, 1.2, 1.3 and 2.1. */
export function entries(text: string): HistoryEntry[] {
  const parts = text.split(/[ ,]+/).filter((part) => part !== '');
  return parts.flatMap((part) => {
    const [from = '', to] = part.split('-');
    const first = parseZxid(from);
    const last = to === undefined ? first : makeZxid(epochOf(first), Number(to));
    return Array.from({ length: last - first + 1 }, (_, i) => entry(first + i));
  });
}

export function entryText({ zxid, txn }: HistoryEntry): string {
  const text = new TextDecoder().decode(txn);
  return text === zxidText(zxid) ? text : `${zxidText(zxid)}=${text}`;
}

/** Consecutive transactions with the default payload are abbreviated as `1.1-3`. */
export function entriesText(list: readonly HistoryEntry[]): string {
  const parts: string[] = [];
  for (let i = 0; i < list.length; ) {
    const first = list[i];
    if (first === undefined) break;
    let end = i + 1;
    while (isPlain(first) && isPlain(list[end]) && list[end]?.zxid === first.zxid + end - i) end++;
    const last = list[end - 1] ?? first;
    parts.push(end - i > 1 ? `${entryText(first)}-${counterOf(last.zxid)}` : entryText(first));
    i = end;
  }
  return parts.join(' ');
}

function isPlain(item: HistoryEntry | undefined): boolean {
  return item !== undefined && !entryText(item).includes('=');
}

export function recordText(record: JournalRecord): string {
  switch (record.type) {
    case 'txn':
      return entryText(record);
    case 'promise':
      return `promise ${record.epoch}`;
    case 'epoch':
      return `epoch ${record.epoch} from ${zxidText(record.base)}`;
    case 'truncate':
      return `truncate to ${zxidText(record.zxid)}`;
    case 'snapshot':
      return `${record.isReset ? 'reset to snapshot' : 'snapshot'} ${zxidText(record.zxid)}`;
    case 'vote':
      return record.hasVote ? 'vote' : 'no vote';
    case 'members':
      return membersText(record.members);
    default:
      return assertNever(record, 'journal record');
  }
}

/** Names the configurations by their versions. */
function membersText({ committed, pending }: StoredMembership): string {
  const version = (text: string): string => zxidText(parseConfigVersion(text));
  const inForce = `members ${committed === null ? 'of the file' : version(committed)}`;
  return pending === null ? inForce : `${inForce} then ${version(pending)}`;
}

/** Formats a journal, abbreviating consecutive transactions. */
export function journalText(records: readonly JournalRecord[]): string {
  const parts: string[] = [];
  let batch: HistoryEntry[] = [];
  for (const record of records) {
    if (record.type === 'txn') batch.push(record);
    else {
      if (batch.length > 0) parts.push(entriesText(batch));
      batch = [];
      parts.push(recordText(record));
    }
  }
  if (batch.length > 0) parts.push(entriesText(batch));
  return parts.join(', ');
}

export function notificationText(n: Notification): string {
  const round = `round ${n.electionEpoch}`;
  const extra = n.version === 2 && n.config === 'version=0' ? '' : ` v${n.version} ${n.config}`;
  if (n.leader === NO_VOTE.leader) return `${STATES[n.state]} votes for nobody, ${round}${extra}`;
  const vote = `${n.leader} at ${zxidText(n.zxid)} of epoch ${n.peerEpoch}`;
  return `${STATES[n.state]} votes for ${vote}, ${round}${extra}`;
}

export function messageText(message: ZabMessage): string {
  switch (message.type) {
    case 'learnerInfo': {
      const name = message.isObserver ? 'OBSERVERINFO' : 'FOLLOWERINFO';
      return `${name} sid ${message.sid}, accepted epoch ${message.acceptedEpoch}`;
    }
    case 'leaderInfo':
      return `LEADERINFO epoch ${message.epoch}`;
    case 'ackEpoch':
      return `ACKEPOCH current epoch ${message.currentEpoch}, last ${zxidText(message.lastZxid)}`;
    case 'diff':
    case 'trunc':
    case 'ack':
    case 'commit':
      return `${message.type.toUpperCase()} ${zxidText(message.zxid)}`;
    case 'snap':
      return `SNAP ${zxidText(message.zxid)} holding [${imageText(message.image)}]`;
    case 'proposal':
    case 'inform':
      return `${message.type.toUpperCase()} ${entryText(message)}`;
    case 'newLeader':
      return `NEWLEADER epoch ${message.epoch}`;
    case 'upToDate':
      return 'UPTODATE';
    case 'ping':
      return `PING ${zxidText(message.zxid)}`;
    case 'request':
      return `REQUEST cxid ${message.cxid}`;
    case 'revalidate':
    case 'revalidated':
    case 'sync':
      return message.type.toUpperCase();
    case 'digest':
    case 'diverged':
      return `${message.type.toUpperCase()} ${zxidText(message.zxid)} ${message.digest}`;
    case 'successor':
      return `SUCCESSOR ${message.sid} in epoch ${message.epoch}`;
    case 'succeed':
      return `SUCCEED ${zxidText(message.zxid)}`;
    case 'board':
      return `BOARD ${message.report.health}`;
    case 'boards':
      return `BOARDS, of which ${message.mayFail} may fail`;
    case 'ensemble':
      return `ENSEMBLE ${message.ensemble.id}`;
    case 'activate':
      return `ACTIVATE ${zxidText(message.zxid)}, leader ${message.designatedLeader}`;
    case 'timeout':
      return `TIMEOUT ${message.timeout.timeoutMs}`;
    case 'relax':
      return `RELAX ${message.intervalMs}`;
    case 'lag':
    case 'replay':
    case 'progress':
    case 'renew':
    case 'renewed':
      return message.type.toUpperCase();
    default:
      return assertNever(message, 'message');
  }
}

function imageText(image: unknown): string {
  return Array.isArray(image) ? entriesText(image) : String(image);
}

export function outputText(output: Output): string {
  switch (output.type) {
    case 'notify':
      return `notify ${output.to}: ${notificationText(output.notification)}`;
    case 'dial':
      return `dial ${output.sid}, attempt ${output.attempt}`;
    case 'send':
      return `send ${output.link}: ${messageText(output.message)}`;
    case 'sendSnapshot':
      return `send ${output.link}: SNAP of the tree`;
    case 'close':
      return `close ${output.link}: ${output.reason}`;
    case 'append': {
      return (
        `append #${output.token}: ${journalText(output.records)} ` +
        `(known committed: ${zxidText(output.committed)})`
      );
    }
    case 'installSnapshot': {
      const image = `${zxidText(output.imageZxid)} [${imageText(output.image)}]`;
      const contents = `${image} + [${entriesText(output.replay)}]`;
      return `install #${output.token}: ${contents} as snapshot ${zxidText(output.zxid)}`;
    }
    case 'adoptSnapshot':
      return `adopt #${output.token}: snapshot ${zxidText(output.zxid)}`;
    case 'storeVoters':
      return `keep the voters ${output.lists.join(' and ')}`;
    case 'apply':
      return `apply ${entriesText(output.entries)}`;
    case 'role':
      if (output.role === 'looking') return 'role: looking';
      return `role: ${output.role}, leader ${output.leader}, epoch ${output.epoch}`;
    case 'fromLearner':
      return `from learner ${output.sid} on ${output.link}: ${messageText(output.message)}`;
    case 'fromLeader':
      return `from the leader: ${messageText(output.message)}`;
    case 'answerPing':
      return `answer on ${output.link}: PING ${zxidText(output.zxid)}`;
    case 'probeServer':
      return `probe server ${output.sid}`;
    case 'reconnectToVoters':
      return 'reconnect to the voters';
    case 'storeId':
      return `store the ensemble id ${output.ensemble.id}`;
    case 'learnerRefused':
      return `${output.sid} is refused: ${output.reason}`;
    case 'membership':
      return 'the membership has changed';
    case 'stopProposing':
      return 'no more proposals';
    case 'syncDone':
      return `sync ${output.token} is done`;
    case 'log':
      return `${output.level}: ${output.text}`;
    case 'halt':
      return `HALT ${output.cause}: ${output.text}`;
    default:
      return assertNever(output, 'output');
  }
}
