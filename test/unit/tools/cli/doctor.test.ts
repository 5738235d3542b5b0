import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadConfig, readConfig } from '../../../../node/common/config/load-config.ts';
import { FINDING_CODES, finding, rankFindings } from '../../../../node/core/boards/finding.ts';
import { describeConfig, redactText } from '../../../../node/tools/cli/doctor/bundle.ts';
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

describe('zoo.cfg in a bundle', () => {
  const show = (line: string) => describeConfig(readConfig(line, { file: '' })).split('\n')[0];

  it('keeps the numbers and keywords of harmless settings', () => {
    const lines = `picket.repair=true picket.voters=5 picket.voters.delayMs=5000 db.autocreate=false
      picket.scrub.intervalMs=0 picket.fault.policy=act picket.fault.inputVoltage.limit=4.8
      maxSessionTimeout=-1 connection_throttle_tokens=100`.split(/\s+/);
    assert.deepEqual(lines.map(show), lines);
  });

  it('hides free text, and the value of any key that may hold a secret or a name', () => {
    const numbers = `picket.mqtt.keyStore.password picket.mqtt.username picket.mqtt.topic picket.ups
      picket.mqtt.url picket.cluster.keyFile picket.domain.1 ssl.keyStore.password superUser`;
    const lines = [
      ...numbers.split(/\s+/).map((key) => `${key}=1234`),
      ...['picket.repair=hunter2', 'picket.page=hunter2', 'picket.leader.prefer=site=home'],
    ];
    for (const line of lines) assert.equal(show(line), line.replace(/=.*/, '=(hidden)'));
  });

  it('hides unknown keys', () => {
    assert.equal(show('picket.journal.pin=1234'), '# an unknown key');
    assert.equal(show('admin.pin=1234'), 'admin.*=(hidden)');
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
