/** Counters that approach an end at which only an operator can help. */
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { SEQUENCE_REMEDY } from '../../../core/tree/sequence-counter.ts';
import { EPOCH_MAX, EPOCH_REMEDY, isNearLastEpoch } from '../../../core/zxid.ts';
import type { Reports } from './reports.ts';

/** Leaves six days at one election a second. */
const WARNING_EPOCHS_LEFT = 2 ** 19;

/** The counters are replicated, so one response is enough. Of several, the furthest counts. */
export function* limitProblems(reports: Reports): Findings {
  yield* sequenceProblems(reports);
  yield* epochProblems(reports);
}

function* sequenceProblems({ views }: Reports): Findings {
  const [worst] = views
    .flatMap(({ askedSid: sid, sequences }) => (sequences ? { sid, ...sequences } : []))
    .sort((a, b) => a.numbersLeft - b.numbersLeft);
  if (worst === undefined) return;
  const { sid, parents, numbersLeft } = worst;
  const others = parents > 1 ? `, and ${parents - 1} more may follow` : '';
  const text =
    `a parent znode has ${numbersLeft} sequence numbers left${others}; ` +
    'without any, its locks, elections and sequential creates fail with BadArguments';
  const remedy = `find "sequence numbers left" in the log of server ${sid}; ${SEQUENCE_REMEDY}`;
  yield finding(numbersLeft === 0 ? 'error' : 'warning', 'limit', text, remedy);
}

function* epochProblems({ views }: Reports): Findings {
  const epoch = Math.max(0, ...views.map(({ journal }) => journal.epoch));
  const left = EPOCH_MAX - epoch;
  if (left >= WARNING_EPOCHS_LEFT) return;
  const text =
    `the ensemble has ${left} epochs left; each election uses one, ` +
    'and without any, no server can lead';
  yield finding(isNearLastEpoch(epoch) ? 'error' : 'warning', 'limit', text, EPOCH_REMEDY);
}
