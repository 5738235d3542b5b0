/** Explains an election in words, from the records of one server or of several. */
import { isGreaterVote, type Vote } from '../zab/election/vote.ts';
import { type CatchUp, type ElectionRecord, transferReasonOf } from './election-record.ts';

/** For example, `server 3`. */
export type NameOf = (sid: number) => string;

export const serverName: NameOf = (sid) => `server ${sid}`;

/** Who leads and why, as a clause. The records are of one epoch; it claims no more than they do. */
export function explainOutcome(
  leader: number,
  records: readonly ElectionRecord[],
  name: NameOf,
): string {
  const witnesses = records.filter(({ outcome }) => outcome !== 'join');
  const handover = witnesses.find(({ outcome }) => outcome !== 'vote');
  if (handover?.outcome === 'reconfiguration')
    return `${name(leader)} took over: a reconfiguration designated it`;
  if (handover !== undefined) {
    const former = witnesses.find(({ sid, formerLeader }) => sid === formerLeader);
    const reason = former ? ` (${transferReasonOf(former.cause)})` : '';
    const from = handover.formerLeader === null ? 'the last leader' : name(handover.formerLeader);
    return `${name(leader)} took over: ${from} transferred leadership to it${reason}`;
  }
  const winner = candidaciesIn(witnesses).get(leader);
  if (winner !== undefined) return `${name(leader)} won: ${explainWin(winner, witnesses, name)}`;
  if (records.length === 0) return `no record shows an election of ${name(leader)}`;
  return `${name(leader)} became the leader; no record of the votes is available`;
}

/** The fields of a server's log line about its election. */
export function summarizeRecord(record: ElectionRecord): [string, Record<string, unknown>] {
  const { sid, leader, epoch, cause, catchUp, detectionMs, votingMs, syncMs } = record;
  const hasJoined = record.outcome === 'join' || !record.voters.includes(sid);
  const text = hasJoined ? `joined leader ${leader}` : explainOutcome(leader, [record], serverName);
  const caughtUp = catchUp === null ? {} : { catchUp: describeSync(catchUp) };
  const detection = detectionMs === null ? {} : { detectionMs };
  return [`election: ${text}`, { epoch, cause, ...caughtUp, ...detection, votingMs, syncMs }];
}

export function describeSync({ mode, txns }: CatchUp): string {
  const received = `${txns} ${txns === 1 ? 'transaction' : 'transactions'}`;
  if (mode === 'snap') return `copied the leader's tree (SNAP), and then ${received}`;
  if (mode === 'trunc') return `discarded uncommitted writes (TRUNC), and received ${received}`;
  return txns === 0 ? 'had every transaction already' : `received ${received} (DIFF)`;
}

/** Such as `servers 1, 2 and 3`. Every name begins with the same noun. */
export function formatNames(sids: readonly number[], name: NameOf): string {
  const [first = '', ...others] = [...sids].sort((a, b) => a - b).map(name);
  if (others.length === 0) return first;
  const ids = [first.replace(' ', 's '), ...others.map((it) => it.slice(it.indexOf(' ') + 1))];
  return `${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;
}

function explainWin(winner: Vote, records: readonly ElectionRecord[], name: NameOf): string {
  if (records[0]?.voters.length === 1) return 'it is the only voter';
  const candidacies = candidaciesIn(records);
  const decliners = declinersIn(records, winner.leader);
  const rivals = [...candidacies.values()]
    .filter(({ leader }) => leader !== winner.leader && !decliners.has(leader))
    .sort((a, b) => (isGreaterVote(a, b) ? -1 : 1));
  const declined = [...decliners].flatMap(([sid, reason]) => {
    const own = candidacies.get(sid);
    if (own !== undefined && isGreaterVote(winner, own)) return [];
    return `${name(sid)} declined to lead${reason === '' ? '' : `, because ${reason}`}`;
  });
  const [best] = rivals;
  if (best === undefined) return declined.join('; ') || 'no other server sent a better vote';
  const rival = name(best.leader);
  let comparison: string;
  if (isGreaterVote(best, winner)) {
    const wasInTime = records.some(
      ({ sid, votes }) =>
        sid === winner.leader && votes.some((it) => it.vote?.leader === best.leader && !it.isLate),
    );
    const hasRecord = records.some(({ sid }) => sid === winner.leader);
    comparison =
      hasRecord && !wasInTime
        ? `a majority had decided before the better vote of ${rival} arrived`
        : `the better vote of ${rival} did not get a majority`;
  } else if (winner.peerEpoch !== best.peerEpoch) {
    comparison = `it was in a later epoch than ${rival}`;
  } else if (winner.zxid !== best.zxid) {
    comparison = `it had newer writes than ${rival}`;
  } else {
    const tied = rivals.filter((it) => it.zxid === best.zxid && it.peerEpoch === best.peerEpoch);
    const sids = tied.map(({ leader }) => leader);
    const senders = new Set(records.flatMap(({ votes }) => votes.map(({ from }) => from)));
    comparison =
      senders.size <= 2
        ? 'both had the same writes, and it has the higher id'
        : `it had the same writes as ${formatNames(sids, name)}, and it has a higher id`;
  }
  return [...declined, comparison].join('; ');
}

/** The history of each server that the records know, as a vote for that server. */
function candidaciesIn(records: readonly ElectionRecord[]): Map<number, Vote> {
  const votes = [
    ...records.flatMap((record) => record.votes.map(({ vote }) => vote)),
    ...records.map(({ own }) => own),
  ];
  return new Map(votes.flatMap((vote) => (vote === null ? [] : [[vote.leader, vote]])));
}

/** Only a server's own record has its reason. */
function declinersIn(records: readonly ElectionRecord[], leader: number): Map<number, string> {
  const decliners = new Map<number, string>();
  const votes = records.flatMap((record) => record.votes);
  for (const { from, vote } of votes) if (vote === null) decliners.set(from, '');
  // A server stops declining if no other can lead.
  for (const { vote } of votes) if (vote !== null) decliners.delete(vote.leader);
  for (const { sid, declineReason } of records) {
    if (declineReason !== '') decliners.set(sid, declineReason);
  }
  decliners.delete(leader);
  return decliners;
}
