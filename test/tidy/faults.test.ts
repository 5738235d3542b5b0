/** Checks the manual's fault policy and table of supported boards against the product. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { KNOWN_MODELS, parseBoardModel } from '../../node/common/signals/board-model.ts';
import { DEFAULT_FAULT_RULES } from '../../node/common/signals/fault-rules.ts';
import { buildFaultTable } from '../../node/common/signals/fault-table.ts';
import { formatPolicyRow } from '../../node/common/signals/signal-format.ts';
import { codesIn, rowsOf } from '../helpers/repository/pages.ts';
import { readFile } from '../helpers/repository/source-files.ts';

const { text } = readFile('docs/reference/hardware.md');

describe('docs/reference/hardware.md', () => {
  it('lists exactly the default fault policy', () => {
    const model = parseBoardModel('Raspberry Pi 5 Model B Rev 1.0');
    const trips = { critical: { zone: 'cpu-thermal', celsius: 110 } };
    const rows = buildFaultTable({ model, rules: DEFAULT_FAULT_RULES, trips });
    assert.deepEqual(
      rowsOf(text, 'signal').map(([signal, ...cells]) => [codesIn(signal)[0], ...cells]),
      rows.map(formatPolicyRow),
    );
  });

  it('lists the signals that each model lacks or reads through the host agent', () => {
    const listed = rowsOf(text, 'board').flatMap(([boards = '', lacks, needsHost]) => {
      return boards
        .split(', ')
        .map((board) => [board, ...codesIn(lacks), '|', ...codesIn(needsHost)]);
    });
    const known = KNOWN_MODELS.map(({ name, unsupportedSignals: lacks }) => {
      const viaAgent = ['inputVoltage', 'throttling'] as const;
      return [name, ...lacks.keys(), '|', ...viaAgent.filter((signal) => !lacks.has(signal))];
    });
    assert.deepEqual(listed.sort(), known.sort());
  });
});
