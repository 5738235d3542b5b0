/** The findings about counters, from the response of a single server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EPOCH_MAX } from '../../../../node/core/zxid.ts';
import type { BoardsView } from '../../../../node/server/admin/words/boards.ts';
import { decodeBoards } from '../../../../node/server/admin/words/boards-response.ts';
import { assess } from '../../../../node/server/ensemble/ensemble-status.ts';
import { findProblems } from '../../../../node/server/ensemble/health/problems.ts';
import { brds, ensemble } from '../../../helpers/boards/board-views.ts';

function withEpochsLeft(left: number): Partial<BoardsView> {
  return { journal: { epoch: EPOCH_MAX - left, zxid: 1, isDiverged: false } };
}

for (const [fields, expected] of [
  [withEpochsLeft(2 ** 19), /^$/],
  [withEpochsLeft(2 ** 19 - 1), /^warning: the ensemble has 524287 epochs left/],
  [withEpochsLeft(999), /^error: the ensemble has 999 epochs left/],
  [{ sequences: { parents: 3, numbersLeft: 7 } }, /^warning: .* has 7 .*, and 2 more may follow/],
  [{ sequences: { parents: 1, numbersLeft: 0 } }, /^error: .* has 0 sequence numbers left;/],
] as const) {
  test(`limits: ${JSON.stringify(fields)}`, () => {
    const own = decodeBoards(JSON.stringify(brds(ensemble(), fields))) ?? assert.fail();
    const findings = findProblems(assess(own, new Map(), 0).reports);
    const texts = findings.flatMap((it) =>
      it.code === 'limit' ? `${it.severity}: ${it.text}` : [],
    );
    assert.match(texts.join(), expected);
  });
}
