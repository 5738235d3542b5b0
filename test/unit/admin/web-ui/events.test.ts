import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EventLog } from '../../../../node/admin/web-ui/history/event-log.ts';
import type { BoardView } from '../../../../node/core/boards/board-report.ts';
import { createLogger } from '../../../../node/runtime/logger.ts';
import { board, ensemble } from '../../../helpers/boards/board-views.ts';
import { FakeFaultStore } from '../../../helpers/boards/fake-board.ts';

const OFFLINE = { role: 'offline', health: null } as const;

test('faults and elections are recorded once, and joining late is not a fault', () => {
  let nowMs = 0;
  const events = new EventLog(() => nowMs);
  const observe = (
    afterMs: number,
    leaderSid: number | null,
    third: Partial<BoardView> = {},
  ): void => {
    nowMs += afterMs;
    events.recordBoards(ensemble({ leaderSid, boards: [board(1), board(2), board(3, third)] }));
  };
  observe(0, 2, OFFLINE);
  observe(9000, 2);
  observe(9000, 2, { health: 'degraded', reason: '84 °C' });
  observe(1000, 2, { health: 'degraded', reason: '85 °C' });
  observe(9000, 2, OFFLINE);
  observe(1000, 2, { health: null });
  observe(9000, null, { role: null, health: null });
  observe(50, 1, OFFLINE);
  observe(1000, 1);
  assert.deepEqual(
    events.newestFirst().map(({ text }) => text),
    [
      'Server 1 was elected leader',
      'Server 2 is no longer the leader; election started',
      'Server 3 recovered',
      'Server 3 went offline',
      'Server 3 is degraded: 84 °C',
      'Server 2 was elected leader',
    ],
  );
});

test('a flood of warnings is bounded and does not evict the event of the last halt', () => {
  const events = new EventLog(() => 100_000);
  const faults = new FakeFaultStore(() => 70);
  faults.write({ cause: 'heat', reason: 'hot', atSeconds: 10, times: 1, returnedAtSeconds: null });
  events.recordStart(faults);
  const log = events.wrap(createLogger({ level: 'silent' }));
  for (let i = 0; i < 1000; i += 1) log.warn(`warning ${i >> 1}`);
  const all = events.newestFirst();
  assert.equal(all.filter(({ count }) => count === 2).length, 100);
  assert.deepEqual(all.at(-1), {
    timeMs: 40_000,
    kind: 'fault',
    text: 'This server stopped: hot',
    count: 1,
  });
});
