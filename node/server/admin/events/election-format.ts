/** Decodes the election records in the response to `hist`, which is untrusted. */

import { fieldsOf, integerOf, isInteger, itemsOf, textOf } from '../../../common/formats/json.ts';
import {
  ELECTIONS_MAX,
  type ElectionRecord,
  OUTCOMES,
  type RecordedVote,
  SYNC_MODES,
  VOTES_MAX,
} from '../../../core/elections/election-record.ts';
import type { Vote } from '../../../core/zab/election/vote.ts';

export const TEXT_CHARS_MAX = 300;
const SIDS_MAX = 255;

/** Skips the records that this version cannot read. */
export function decodeElections(sid: number, value: unknown): ElectionRecord[] {
  return itemsOf(value, ELECTIONS_MAX).flatMap((item) => {
    const { leader, epoch, votingMs, syncMs, outcome: outcomeName, ...rest } = fieldsOf(item);
    const { voters, cause, formerLeader, retries, retryCause, own, declineReason } = rest;
    const { votes, omittedVotes, supporters, catchUp, detectionMs } = rest;
    const { mode: modeName, txns } = fieldsOf(catchUp);
    const outcome = OUTCOMES.find((it) => it === outcomeName);
    const mode = SYNC_MODES.find((it) => it === modeName);
    if (outcome === undefined || !isInteger(leader) || !isInteger(epoch)) return [];
    if (!isInteger(votingMs) || !isInteger(syncMs)) return [];
    return {
      sid,
      voters: decodeSids(voters),
      leader,
      epoch,
      outcome,
      cause: textOf(cause, TEXT_CHARS_MAX),
      formerLeader: integerOf(formerLeader),
      retries: integerOf(retries) ?? 0,
      retryCause: textOf(retryCause, TEXT_CHARS_MAX),
      own: decodeVote(own),
      declineReason: textOf(declineReason, TEXT_CHARS_MAX),
      votes: itemsOf(votes, VOTES_MAX).flatMap(decodeRecordedVote),
      omittedVotes: integerOf(omittedVotes) ?? 0,
      supporters: decodeSids(supporters),
      catchUp: mode !== undefined && isInteger(txns) ? { mode, txns } : null,
      detectionMs: integerOf(detectionMs),
      votingMs,
      syncMs,
    };
  });
}

function decodeRecordedVote(value: unknown): RecordedVote[] {
  const { from, round, vote, isLate } = fieldsOf(value);
  if (!isInteger(from) || !isInteger(round)) return [];
  return [{ from, round, vote: decodeVote(vote), isLate: isLate === true }];
}

function decodeVote(value: unknown): Vote | null {
  const { leader, zxid, peerEpoch } = fieldsOf(value);
  const isValid = isInteger(leader) && isInteger(zxid) && isInteger(peerEpoch);
  return isValid ? { leader, zxid, peerEpoch } : null;
}

function decodeSids(value: unknown): number[] {
  return itemsOf(value, SIDS_MAX).filter((it) => isInteger(it));
}
