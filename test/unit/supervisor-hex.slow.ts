/** The prebuilt firmware image matches the sources and fits on the chip. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { describe, it } from 'node:test';
import { buildProgram, supervisorSkipReason } from '../helpers/boards/supervisor-programs.ts';
import { readFile } from '../helpers/repository/source-files.ts';

/** Debian 12's version. Other versions generate different code. */
const COMPILER_VERSION = '5.4.0';
const BYTES_MAX = 16 * 1024;

const { text } = readFile('hw/firmware/supervisor.hex');

function skipReason(): string | false {
  const missingTools = supervisorSkipReason('firmware');
  if (missingTools !== false) return missingTools;
  const version = spawnSync('avr-gcc', ['-dumpversion'], { encoding: 'utf8' }).stdout.trim();
  return version !== COMPILER_VERSION && `avr-gcc is ${version}, not ${COMPILER_VERSION}`;
}

describe('supervisor.hex', () => {
  it('matches a build of the sources', { skip: skipReason() }, () => {
    assert.equal(
      fs.readFileSync(buildProgram('firmware'), 'utf8'),
      text,
      'run make -C hw/firmware',
    );
  });

  it('uses less than 16 KB of flash', (t) => {
    // :LLAAAATT…, where LL is the number of bytes and TT is 00 for data.
    const lengths = Array.from(text.matchAll(/^:(..)....00/gm), ([, length]) => `0x${length}`);
    const bytes = lengths.reduce((sum, length) => sum + Number(length), 0);
    t.diagnostic(`${bytes} bytes`);
    assert.ok(bytes > 1000 && bytes < BYTES_MAX, `${bytes} bytes`);
  });
});
