import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { FINDING_CODES, finding, rankFindings } from '../../../../node/core/boards/finding.ts';
import { redactText } from '../../../../node/tools/cli/doctor/bundle.ts';
import { flushFindings } from '../../../../node/tools/cli/doctor/flush-test.ts';
import { codesIn, rowsOf } from '../../../helpers/repository/pages.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';

describe('the findings of picket doctor', () => {
  it('are ranked by severity, then by cause, without repeats', () => {
    const ranked = rankFindings([
      finding('warning', 'disk-full', 'a'),
      finding('error', 'not-serving', 'b'),
      finding('error', 'handshake', 'c'),
      finding('error', 'not-serving', 'b'),
      finding('error', 'config', 'line 4: d'),
      finding('error', 'data', 'd'),
    ]);
    assert.equal(ranked.map(({ text }) => text).join(), 'line 4: d,c,b,a');
  });

  it('are listed in the manual in their order', () => {
    const rows = rowsOf(readFile('docs/reference/diagnostics.md').text, 'codes');
    assert.deepEqual(
      rows.flatMap(([codes]) => codesIn(codes)),
      FINDING_CODES,
    );
  });

  it('rate the flush test by its median, so that one stall is no finding', () => {
    const { config } = loadConfig('dataDir=/d\nclientPort=2181', { file: 'zoo.cfg' });
    const rate = (result: Parameters<typeof flushFindings>[0]): string =>
      Array.from(flushFindings(result, config), (it) => `${it.severity} ${it.code}`).join();
    assert.equal(rate({ count: 3, medianMs: 20, maxMs: 2000 }), '');
    assert.equal(rate({ count: 3, medianMs: 150, maxMs: 200 }), 'warning slow-disk');
    assert.equal(rate({ count: 1, medianMs: 1500, maxMs: 1500 }), 'error slow-disk');
    assert.equal(rate({ error: 'EIO' }), 'error disk-failed');
    assert.equal(rate({ error: 'EDQUOT' }), 'error disk-full');
  });
});

describe('free text in a bundle', () => {
  const redact = (text: string): string => redactText(text, ['/var/lib/picket', '/', undefined]);

  it('loses session ids, and everything from a znode path on', () => {
    assert.equal(redact('session 0x17e5ec3a90c41d27 ended'), 'session (hidden) ended');
    assert.equal(redact('owner 72057594037927937'), 'owner (hidden)');
    assert.equal(redact('no parent of "/my app/key" exists'), 'no parent of "(hidden)');
  });

  it('keeps zxids, data files and references to the manual', () => {
    const text =
      '/var/lib/picket/journal is damaged after 0x100000002: see docs/reference/consistency.md';
    assert.equal(redact(text), text);
  });
});
