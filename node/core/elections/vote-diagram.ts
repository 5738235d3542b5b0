/**
 * Merges the servers' records of one election into a diagram, with a row for each vote cast. Boards
 * have no common clock, so a vote follows those that its sender had received, and nothing else is
 * implied by the order.
 */
import { isGreaterVote, isSameCandidacy, type Vote } from '../zab/election/vote.ts';
import { counterOf, epochOf, formatZxid } from '../zxid.ts';
import type { ElectionRecord, RecordedVote } from './election-record.ts';
import { formatNames, type NameOf } from './election-text.ts';
import type { MessageStep, SequenceDiagram } from './sequence-diagram.ts';

export type FormatVote = (vote: Vote) => string;

interface Row {
  readonly from: number;
  readonly vote: Vote | null;
  readonly receivers: Set<number>;
}

/** Null if no voter has a record of taking part. */
export function drawVotes(
  records: readonly ElectionRecord[],
  name: NameOf,
): SequenceDiagram | null {
  const parts = records.filter(({ outcome, votes }) => outcome === 'vote' && votes.length > 0);
  const [first] = parts;
  if (first === undefined) return null;
  const rows = orderByCause(parts);
  const sids = [...new Set([...first.voters, first.leader, ...rows.map(({ from }) => from)])];
  const column = (sid: number): number => sids.indexOf(sid);
  const formatVote = createVoteFormatter(rows.flatMap(({ vote }) => vote ?? []));
  const steps = rows.map(({ from, vote, receivers }, index): MessageStep => {
    const previous = rows.slice(0, index).findLast((it) => it.from === from)?.vote ?? null;
    const reason = parts.find(({ sid }) => sid === from)?.declineReason;
    return {
      from: column(from),
      to: column(from),
      receivers: [...receivers].map(column).filter((it) => it !== -1),
      label: vote === null ? 'declines' : formatVote(vote),
      remark:
        vote === null
          ? `${name(from)} declines to lead${reason ? `, because ${reason}` : ''}.`
          : `${name(from)} ${describeVote(from, vote, previous, name)}.`,
      isStressed: false,
    };
  });
  const { leader, supporters } = parts.find(({ sid, leader }) => sid === leader) ?? first;
  const remark = `${name(leader)} is elected with the votes of ${formatNames(supporters, name)}.`;
  const [from, to] = [column(leader), column(leader)];
  steps.push({ from, to, label: 'leads', remark, isStressed: true });
  const absent = sids
    .filter((sid) => !supporters.includes(sid) && rows.every(({ from }) => from !== sid))
    .map((sid) => {
      const hasLed = parts.some(({ formerLeader }) => formerLeader === sid);
      return { party: column(sid), label: hasLed ? 'former leader' : 'no vote' };
    });
  return { parties: sids.map(name), steps, absent };
}

/** Uses the textbook notation `(1, 6)` if all zxids have the same epoch. */
export function createVoteFormatter(votes: readonly Vote[]): FormatVote {
  const epochs = new Set(votes.map(({ zxid }) => epochOf(zxid)));
  return ({ leader, zxid }) =>
    `(${leader}, ${epochs.size > 1 ? formatZxid(zxid) : counterOf(zxid)})`;
}

/** The first field in which `vote` differs from `other`, such as "a higher zxid". */
export function describeDifference(vote: Vote, other: Vote): string {
  const direction = isGreaterVote(vote, other) ? 'higher' : 'lower';
  if (vote.peerEpoch !== other.peerEpoch) return `a ${direction} epoch`;
  return vote.zxid === other.zxid ? `the same zxid, a ${direction} id` : `a ${direction} zxid`;
}

function describeVote(from: number, vote: Vote, previous: Vote | null, name: NameOf): string {
  const candidate = vote.leader === from ? 'itself' : name(vote.leader);
  if (previous === null) {
    const own = vote.leader === from ? `; its last zxid is ${formatZxid(vote.zxid)}` : '';
    return `votes for ${candidate}${own}`;
  }
  return isGreaterVote(vote, previous)
    ? `changes its vote to ${candidate}: ${describeDifference(vote, previous)}`
    : `votes for ${candidate} in a new round`;
}

/** Replays the records in turns. A record waits at a received vote until that has been cast. */
function orderByCause(parts: readonly ElectionRecord[]): Row[] {
  const rows: Row[] = [];
  const recorded = new Map(parts.map(({ sid, votes }) => [sid, [...votes]]));
  const queues = new Map([...recorded, ...inferSenders(parts)].sort(([a], [b]) => a - b));
  /** Replays a record up to its next cast. Returns whether it has advanced. */
  const advance = (sid: number, queue: RecordedVote[], mayWait: boolean): boolean => {
    const { length } = queue;
    for (let [next] = queue; next !== undefined; [next] = queue) {
      const { from, vote } = next;
      const matches = (it?: Row | RecordedVote): boolean =>
        it?.from === from && isSameCandidacy(it.vote, vote);
      if (from === sid) {
        queue.shift();
        if (matches(rows.findLast((it) => it.from === sid))) continue;
        rows.push({ from, vote, receivers: new Set() });
        break;
      }
      const row = rows.findLast(matches);
      if (!row && queues.get(from)?.some(matches) && (mayWait || queue.length < length)) break;
      if (recorded.has(sid)) row?.receivers.add(sid);
      queue.shift();
    }
    return queue.length < length;
  };
  for (let mayWait = true; [...queues.values()].some(({ length }) => length > 0); ) {
    // Records can wait for each other if one has a vote from the other's earlier attempt.
    mayWait = [...queues].filter(([sid, queue]) => advance(sid, queue, mayWait)).length > 0;
  }
  return rows;
}

/**
 * The votes of the servers without a record, as the others have received them. Within a round, a
 * server's votes only improve, and each follows the candidate's own.
 */
function inferSenders(parts: readonly ElectionRecord[]): Map<number, RecordedVote[]> {
  const isLater = (a: RecordedVote, b: RecordedVote): boolean =>
    a.round === b.round
      ? a.vote !== null && (b.vote === null || isGreaterVote(a.vote, b.vote))
      : a.round > b.round;
  const received = parts
    .flatMap(({ votes }) => votes)
    .filter(({ from }) => parts.every(({ sid }) => sid !== from))
    .sort((a, b) => Number(isLater(a, b)) - Number(isLater(b, a)));
  const senders = new Map<number, RecordedVote[]>();
  for (const it of received) {
    const cause = { ...it, from: it.vote?.leader ?? it.from };
    senders.set(it.from, [...(senders.get(it.from) ?? []), cause, it]);
  }
  return senders;
}
