/** A cut between boards 3 and 2, which both still reach board 1. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fault } from '../../../../node/tools/lab/boards/faults.ts';
import { computeWiring } from '../../../../node/tools/lab/boards/local/wiring.ts';
import { faultText, repairText } from '../../../../node/tools/lab/run/fault-text.ts';

const cut: Fault = { kind: 'partition', groups: [[3], [2]] };

test('a cut blocks both directions between its sides, and nothing else', () => {
  assert.deepEqual(
    computeWiring([cut]).cuts.map((it) => it.join(' to ')),
    ['3 to 2', '2 to 3'],
  );
});

test('the label of a cut names the other side', () => {
  assert.equal(faultText(cut, 3).label, 'cut from board 2');
});

test('the network is not reported as repaired while another cut is active', () => {
  assert.match(
    repairText(cut, [{ kind: 'partition', groups: [[3], [1]] }]),
    /another is still active/,
  );
  assert.equal(repairText(cut, [{ kind: 'kill', sids: [3] }]), 'The network partition is repaired');
});
