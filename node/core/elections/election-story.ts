/** Combines the servers' records of one election, and names the parts that are missing. */
import { ELECTIONS_MAX, type ElectionRecord } from './election-record.ts';
import { describeSync, explainOutcome, formatNames, type NameOf } from './election-text.ts';
import type { ElectionStory } from './story-types.ts';
import { drawVotes } from './vote-diagram.ts';

/** A server's records, or why there are none. */
export type ElectionSource = readonly ElectionRecord[] | 'noResponse' | 'unsupported';

const CAPTION =
  'A vote is (candidate, its last zxid), with only the counter of the zxid if the epochs are ' +
  'equal. Votes are compared by epoch, then zxid, then id, and a server adopts a better one. An ' +
  'arrow shows who recorded a vote. Boards have no common clock, so the order is by cause.';

const GAP_TEXTS: Readonly<Record<string, (names: string) => string>> = {
  noResponse: (names) => `The part of ${names} is missing: no response.`,
  unsupported: (names) => `The part of ${names} is missing: ZooKeeper keeps no record.`,
  none: (names) =>
    `No record shows that ${names} voted. A server keeps only its last ${ELECTIONS_MAX} ` +
    'elections, and forgets them when it stops.',
};

export function tellElection(
  { epoch, leader }: Pick<ElectionRecord, 'epoch' | 'leader'>,
  sources: ReadonlyMap<number, ElectionSource>,
  name: NameOf,
): ElectionStory {
  const ofEpoch = [...sources.values()]
    .flatMap((source) => (typeof source === 'string' ? [] : source))
    .filter((it) => it.epoch === epoch && it.leader === leader)
    .sort((a, b) => a.sid - b.sid);
  const records = ofEpoch.map((it): ElectionRecord => {
    return hasSupported(it, ofEpoch) ? { ...it, outcome: 'vote' } : it;
  });
  const diagram = drawVotes(records, name);
  const witnesses = records.filter(({ outcome }) => outcome !== 'join');
  const voters = (witnesses[0] ?? records[0])?.voters ?? [...sources.keys()];
  const gapOf = (sid: number): string | undefined => {
    if (records.some((it) => it.sid === sid && it.cause !== 'started')) return undefined;
    if (witnesses.some((it) => it.sid === sid)) return undefined;
    const source = sources.get(sid) ?? 'noResponse';
    return typeof source === 'string' ? source : 'none';
  };
  const gaps = Object.entries(GAP_TEXTS).flatMap(([gap, text]) => {
    const sids = voters.filter((sid) => gapOf(sid) === gap);
    return sids.length === 0 ? [] : text(formatNames(sids, name));
  });
  return {
    epoch,
    leader,
    summary: `${capitalize(explainOutcome(leader, records, name))}.`,
    diagram: diagram && {
      ...diagram,
      caption: CAPTION,
      parties: diagram.parties.map(capitalize),
      steps: diagram.steps.map((step) => ({ ...step, remark: capitalize(step.remark) })),
    },
    parts: records.map((record) => ({
      sid: record.sid,
      name: capitalize(name(record.sid)),
      isObserver: !record.voters.includes(record.sid),
      text: describePart(record),
    })),
    gaps,
  };
}

/** A server whose messages are slow can find the leader serving, although its vote has counted. */
function hasSupported(record: ElectionRecord, all: readonly ElectionRecord[]): boolean {
  const { sid, leader, epoch, own, votes } = record;
  const isFromBefore = own !== null && own.peerEpoch < epoch;
  const hasVoted = votes.some(({ from, vote }) => from === sid && vote?.leader === leader);
  const isCounted = all.some((it) => it.outcome === 'vote' && it.supporters.includes(sid));
  return isFromBefore && hasVoted && isCounted;
}

function describePart(record: ElectionRecord): string {
  const { cause, outcome, retries, omittedVotes, catchUp, detectionMs, votingMs, syncMs } = record;
  const search = record.votes.length > 0 && outcome === 'vote' ? 'voting' : 'finding the leader';
  const times = [
    ...(detectionMs === null ? [] : [`detection ${formatTime(detectionMs)}`]),
    ...(outcome === 'vote' || outcome === 'join' ? [`${search} ${formatTime(votingMs)}`] : []),
    `synchronization ${formatTime(syncMs)}`,
  ];
  const sentences = [
    cause === 'started' ? 'it had just started' : cause,
    outcome === 'join' && 'it joined when the leader was serving already',
    retries > 0 && `it needed ${retries + 1} attempts; the last began with: ${record.retryCause}`,
    omittedVotes > 0 && `its first ${omittedVotes} votes were not kept`,
    catchUp !== null && `it ${describeSync(catchUp)}`,
    times.join(', '),
  ];
  return sentences.flatMap((it) => (it === false ? [] : `${capitalize(it)}.`)).join(' ');
}

function formatTime(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
