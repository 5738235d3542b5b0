/** Decodes the election records in the response to `hist`, which is untrusted. */

import * as v from 'valibot';
import { tryParseJson } from '../../../common/formats/json.ts';
import {
  decode,
  FLAG,
  integer,
  list,
  object,
  orNull,
  text,
} from '../../../common/formats/schema.ts';
import {
  ELECTIONS_MAX,
  type ElectionRecord,
  OUTCOMES,
  SYNC_MODES,
  VOTES_MAX,
} from '../../../core/elections/election-record.ts';
import { TEXT_CHARS_MAX } from './event-format.ts';

const SIDS_MAX = 255;

const INTEGER = integer();
const COUNT = v.fallback(INTEGER, 0);
const TEXT = text(TEXT_CHARS_MAX);
const SIDS = list(INTEGER, SIDS_MAX);
const VOTE = orNull(object({ leader: INTEGER, zxid: INTEGER, peerEpoch: INTEGER }));
const RECORD = object({
  voters: SIDS,
  leader: INTEGER,
  epoch: INTEGER,
  outcome: v.picklist(OUTCOMES),
  cause: TEXT,
  formerLeader: orNull(INTEGER),
  retries: COUNT,
  retryCause: TEXT,
  own: VOTE,
  declineReason: TEXT,
  votes: list(object({ from: INTEGER, round: INTEGER, vote: VOTE, isLate: FLAG }), VOTES_MAX),
  omittedVotes: COUNT,
  supporters: SIDS,
  catchUp: orNull(object({ mode: v.picklist(SYNC_MODES), txns: INTEGER })),
  detectionMs: orNull(INTEGER),
  votingMs: INTEGER,
  syncMs: INTEGER,
});
const HEADER = object({ sid: INTEGER, elections: list(RECORD, ELECTIONS_MAX) });

/** Null unless server `sid` sent the response. Skips the records that this version cannot read. */
export function decodeElections(sid: number, response: string): ElectionRecord[] | null {
  const [line = ''] = response.split('\n', 1);
  const header = decode(HEADER, tryParseJson(line));
  return header?.sid === sid ? header.elections.map((it) => ({ sid, ...it })) : null;
}
