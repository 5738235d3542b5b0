/** Tests the lab's verdicts on data repair and automatic voters, on synthetic runs. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { LogFollower } from '../../../../node/tools/lab/boards/local/log-follower.ts';
import type { RunObservations } from '../../../../node/tools/lab/guarantees/observations.ts';
import {
  checkRepairTime,
  checkVotersReplaced,
  haveVotersChanged,
} from '../../../../node/tools/lab/guarantees/self-care.ts';
import type { RunEvent, Verdict } from '../../../../node/tools/lab/record.ts';
import type { InjectedFault } from '../../../../node/tools/lab/run/injected-fault.ts';
import { parseScenario } from '../../../../node/tools/lab/scenario/read-scenario.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

function fault(kind: 'damage' | 'power', ...sids: number[]): InjectedFault {
  const times = { requestedMs: 1000, fromMs: 1000, confirmedMs: 1000, toMs: 5000 };
  return { fault: { kind, sids }, sids, text: kind, leader: 3, caveat: undefined, ...times };
}

function observe(faults: InjectedFault[], events: RunEvent[], stalledMs = 0): RunObservations {
  return {
    scenario: parseScenario('f', 'boards: 4\nobservers: board 4\nsteps: wait 1s'),
    recorder: { requests: [], events },
    clock: { stalledMs: () => stalledMs },
    faults,
  };
}

function votersAt(atMs: number, ...voters: number[]): RunEvent {
  return { type: 'voters', atMs, voters };
}

test("a repair lasts from the server's start until it has logged it and serves", () => {
  const verdict = (
    loggedMs: number,
    servingMs: number,
    { board = 1, stalledMs = 0 } = {},
  ): Verdict => {
    const events: RunEvent[] = [
      { type: 'board', board: 1, state: 'silent', detail: 'starting', atMs: 5000 },
      { type: 'log', board, subject: 'repaired', text: '', atMs: loggedMs },
      { type: 'board', board: 1, state: 'following', atMs: servingMs },
    ];
    return checkRepairTime(observe([fault('damage', 1)], events, stalledMs), 2000).verdict;
  };
  assert.equal(verdict(7000, 6000), 'held');
  assert.equal(verdict(7001, 6000), 'broken');
  assert.equal(verdict(6000, 7001), 'broken');
  assert.equal(verdict(500, 6000), 'broken');
  assert.equal(verdict(6000, 6000, { board: 2 }), 'broken');
  assert.equal(verdict(7300, 6000, { stalledMs: 300 }), 'not tried');
  assert.equal(verdict(9000, 6000, { stalledMs: 300 }), 'broken');
  assert.equal(checkRepairTime(observe([fault('power', 1)], []), 2000).verdict, 'not tried');
});

test('a current voter must lose its vote during its outage, if a standby is left', () => {
  const verdict = (faults: InjectedFault[], ...events: RunEvent[]): Verdict =>
    checkVotersReplaced(observe(faults, events)).verdict;
  assert.equal(verdict([fault('power', 1)], votersAt(3000, 2, 3, 4)), 'held');
  assert.equal(verdict([fault('power', 1)], votersAt(3000, 1, 3, 4)), 'broken');
  assert.equal(verdict([fault('power', 1)], votersAt(6000, 2, 3, 4)), 'broken');
  assert.equal(verdict([fault('power', 4), fault('power', 1)]), 'not tried');
  assert.equal(verdict([fault('power', 4)]), 'not tried');
  assert.equal(verdict([{ ...fault('power', 4), voters: [2, 3, 4] }]), 'broken');
});

test('only a voter change after the last fault or repair ends the wait', () => {
  const repair: RunEvent = { type: 'repair', id: 0, text: '', atMs: 2000 };
  assert.equal(haveVotersChanged([repair, votersAt(2100, 1, 2, 3)]), false);
  const events = [votersAt(0, 1, 2, 3), votersAt(1000, 2, 3, 4), repair];
  assert.equal(haveVotersChanged(events), false);
  assert.equal(haveVotersChanged([...events, votersAt(3000, 1, 2, 3)]), true);
});

test('a log line is read once, when it is complete', () => {
  const file = path.join(tempDir(), 'log');
  const log = new LogFollower(file);
  const batches = ['90 °C\nsec', 'ond', '\nthird\n', ''].map((text) => {
    fs.appendFileSync(file, text);
    return log.readNewLines();
  });
  assert.deepEqual(batches, [['90 °C'], [], ['second', 'third'], []]);
});
