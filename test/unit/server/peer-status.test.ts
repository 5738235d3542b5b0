import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BoardView } from '../../../node/core/boards/board-report.ts';
import { peerStatus } from '../../../node/server/peer-status.ts';
import { board, ensemble } from '../../helpers/board-views.ts';

/** The status of server 1, which is the first of `states`. */
function status(leaderSid: number | null, states: Partial<BoardView>[], before = '1:2:3'): string {
  const boards = states.map((state, index) => board(index + 1, { host: 'pi', ...state }));
  return peerStatus(ensemble({ leaderSid, boards }), { own: '1:2:3', remembered: [before] });
}

test('a peer that serves names its role, who is missing and what is wrong with its board', () => {
  assert.equal(status(1, [{ role: 'leading' }]), 'Serves alone');
  assert.equal(
    status(1, [{ role: 'leading' }, {}, { role: 'offline' }]),
    'Leads; missing: server 3 (pi)',
  );
  assert.equal(
    status(2, [{ role: 'observing', reason: 'too hot' }, { role: 'leading' }]),
    'Observes server 2 (pi); this board is not well: too hot',
  );
});

test('nobody counts as missing under a leader that does not report on boards', () => {
  assert.equal(status(2, [{}, { role: null }, { role: null }]), 'Follows server 2 (pi)');
});

test('an election misses voters only, and says when an earlier list of servers counts', () => {
  const looking = { role: 'looking' } as const;
  const states = [looking, looking, { role: null }, { role: null, isObserver: true }];
  assert.equal(status(null, states), 'Looks for a leader; missing: server 3 (pi)');
  assert.match(status(null, states, '1:2:3:4:5'), /majority of the servers it last served with/);
});
