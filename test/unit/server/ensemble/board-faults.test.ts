/** `status` names the fault for which a server has halted, and the remedy for that fault. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseUpsStatus } from '../../../../firmware-host/host/sensors/ups-readings.ts';
import { parseBoardModel } from '../../../../node/common/signals/board-model.ts';
import {
  FAULT_REMEDIES,
  remedyForFault,
  UPS_REMEDY,
} from '../../../../node/common/signals/fault-remedies.ts';
import { DEFAULT_FAULT_RULES } from '../../../../node/common/signals/fault-rules.ts';
import { buildFaultTable } from '../../../../node/common/signals/fault-table.ts';
import type { BoardView } from '../../../../node/core/boards/board-report.ts';
import { decodeBoards } from '../../../../node/server/admin/words/boards-response.ts';
import { assess } from '../../../../node/server/ensemble/ensemble-status.ts';
import { findProblems } from '../../../../node/server/ensemble/health/problems.ts';
import { board, brds, ensemble } from '../../../helpers/boards/board-views.ts';

const HOT = "the processor was at 106 °C, close to the board's thermal shutdown";

function findingFor(third: Partial<BoardView>) {
  const boards = [board(1), board(2, { role: 'leading' }), board(3, third)];
  const json = JSON.stringify(brds(ensemble({ boards })));
  const { reports } = assess(decodeBoards(json) ?? assert.fail(), new Map(), 0);
  return { remedy: '', ...(findProblems(reports)[0] ?? assert.fail('no finding')) };
}

test('a server that has halted for heat needs cooling, not a new card', () => {
  const { code, text, remedy } = findingFor({ role: 'offline', health: 'failed', reason: HOT });
  assert.equal(code, 'peer-unreachable');
  assert.match(text, /is offline, after a halt: the processor was at 106 °C/);
  assert.match(remedy, /^improve the cooling/);
  assert.doesNotMatch(remedy, /card|network/);
});

test('so does one that waits to rejoin, or is degraded', () => {
  const reason = `waiting for the board to recover: ${HOT}`;
  assert.match(findingFor({ role: 'waiting', health: 'failed', reason }).remedy, /^improve the/);
  assert.match(findingFor({ health: 'degraded', reason: HOT }).remedy, /^improve the/);
});

test('the reported signal selects the remedy, unless this version does not know it', () => {
  const remedyOf = (faultSignal: string) =>
    findingFor({ health: 'degraded', reason: HOT, faultSignal }).remedy;
  assert.match(remedyOf('link'), /^check the cable/);
  assert.match(remedyOf('humidity'), /^improve the cooling/);
});

test('neither its lack of a leader nor its paused bridge gets a remedy of its own', () => {
  const waiting = board(3, { role: 'waiting', health: 'failed', reason: HOT });
  const boards = [board(1), board(2, { role: 'leading' }), waiting];
  const mqtt = { state: 'paused', reason: 'no leader', lag: 0, resyncs: 0 } as const;
  const first = brds(ensemble({ boards }));
  const third = { ...first, askedSid: 3, leaderSid: null, waitsFor: 'its board is hot', mqtt };
  const { reports } = assess(first, new Map([[3, { kind: 'boards', boards: third }]]), 0);
  assert.deepEqual(
    findProblems(reports).flatMap(({ code, severity }) => (severity === 'note' ? [] : code)),
    ['peer-board'],
  );
});

test('a server that is offline for another reason keeps the general remedy', () => {
  const third = { role: 'offline', health: 'failed', reason: 'its board lost power' } as const;
  assert.match(findingFor(third).remedy, /picket doctor.*if its card is dead/);
});

test('every reason of the fault policy leads to the remedy for its signal', () => {
  const model = parseBoardModel('Raspberry Pi 5 Model B');
  const trips = { critical: { zone: 'cpu-thermal', celsius: 110 } };
  for (const row of buildFaultTable({ model, rules: DEFAULT_FAULT_RULES, trips })) {
    if (row.action === 'observe') continue;
    const remedy = FAULT_REMEDIES[row.signal] ?? assert.fail(`no remedy for ${row.signal}`);
    for (const format of [row.formatReason, row.formatRecovered, row.stallReason])
      if (format) assert.equal(remedyForFault({ reason: format('1') }), remedy, format('1'));
  }
  for (const status of ['OB LB', 'FSD'])
    assert.equal(remedyForFault({ reason: parseUpsStatus(status).alarmReason ?? '' }), UPS_REMEDY);
});
