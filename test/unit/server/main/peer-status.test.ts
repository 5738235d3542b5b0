import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BoardView } from '../../../../node/core/boards/board-report.ts';
import { formatServerStatus } from '../../../../node/server/main/server-status.ts';
import { board, ensemble } from '../../../helpers/boards/board-views.ts';

/** The status of server 1, which is the first of `states`. */
function status(
  leaderSid: number | null,
  states: Partial<BoardView>[],
  waits: Partial<Parameters<typeof formatServerStatus>[1]> = {},
): string {
  const boards = states.map((state, index) => board(index + 1, { host: 'pi', ...state }));
  return formatServerStatus(ensemble({ leaderSid, boards }), {
    waitReason: null,
    portWaitReason: null,
    ...waits,
  });
}

test('a serving server shows its role, missing servers and board problems', () => {
  assert.equal(status(1, [{ role: 'leading' }]), 'Serving standalone');
  assert.equal(
    status(1, [{ role: 'leading' }, {}, { role: 'offline' }]),
    'Leading; missing: server 3 (pi)',
  );
  assert.equal(
    status(2, [{ role: 'observing', reason: 'too hot' }, { role: 'leading' }]),
    'Observing server 2 (pi); board health: too hot',
  );
});

test('no server counts as missing under a leader that does not report on boards', () => {
  assert.equal(status(2, [{}, { role: null }, { role: null }]), 'Following server 2 (pi)');
});

test('a waiting server shows the reason, and a pending port takes precedence', () => {
  const states = [{ role: 'looking' }, { role: 'looking' }] as const;
  assert.equal(status(null, [...states], { waitReason: 'why' }), 'Looking for a leader; why');
  const waits: Parameters<typeof formatServerStatus>[1] = {
    waitReason: 'why',
    portWaitReason: 'no name',
  };
  assert.equal(status(null, [...states], waits), 'Waiting to open a port: no name');
});
