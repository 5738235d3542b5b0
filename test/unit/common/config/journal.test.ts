/** The `picket.journal.*` keys: defaults, values and errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';

function loadJournalConfig(lines: string) {
  const text = `dataDir=/d\nclientPort=2181\n${lines}`;
  const options = { file: 'zoo.cfg', readText: () => undefined, hostNames: [] };
  return loadConfig(text, options).config.journal;
}

test('by default, packing is off and flushes are not delayed', () => {
  assert.deepEqual(loadJournalConfig(''), {
    segmentBytes: 4_194_304,
    isPacked: false,
    flushIntervalMs: 0,
  });
});

test('configured values override the defaults', () => {
  const lines = ['segmentBytes=65536', 'packing=yes', 'flushIntervalMs=5'];
  const actual = loadJournalConfig(lines.map((line) => `picket.journal.${line}`).join('\n'));
  assert.deepEqual(actual, { segmentBytes: 65_536, isPacked: true, flushIntervalMs: 5 });
});

test('errors name the key', () => {
  for (const bytes of ['65535', '70000', '2e9', '-4096']) {
    assert.throws(
      () => loadJournalConfig(`picket.journal.segmentBytes=${bytes}`),
      /multiple of 4096/,
      bytes,
    );
  }
  assert.throws(
    () => loadJournalConfig('picket.journal.flushIntervalMs=1001'),
    /flushIntervalMs.*1000/,
  );
  assert.throws(() => loadJournalConfig('picket.journal.packing=some'), /packing/);
});

test('the segment size is limited to what a small board can recover', () => {
  assert.equal(loadJournalConfig('picket.journal.segmentBytes=67108864').segmentBytes, 67_108_864);
  for (const bytes of [67_112_960, 1_073_741_824]) {
    const line = `picket.journal.segmentBytes=${bytes}`;
    assert.throws(() => loadJournalConfig(line), /segmentBytes.*65536 to 67108864/, line);
  }
});
