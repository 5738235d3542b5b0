/**
 * Tests the firmware's codec, compiled natively, with the same vectors as the host agent:
 * hw/vectors.json.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { Prng } from '../../node/core/prng.ts';
import { buildProgram, supervisorSkipReason } from '../helpers/boards/supervisor-programs.ts';
import { vectors } from '../helpers/boards/supervisor-vectors.ts';

/** The codec's output for the input lines. */
function runCodec(lines: readonly string[]): string {
  const { stdout, stderr, status } = spawnSync(buildProgram('codec'), {
    input: lines.map((line) => `${line}\n`).join(''),
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
  return stdout;
}

describe("the firmware's codec", { skip: supervisorSkipReason('codec') }, () => {
  it('encodes every message', () => {
    const frames = runCodec(vectors.messages.map(({ items }) => `frame ${items.join(' ')}`));
    assert.deepEqual(
      frames.trimEnd().split('\n'),
      vectors.messages.map(({ frame }) => frame),
    );
  });

  it('decodes every frame', () => {
    for (const { about, items, frame } of vectors.messages) {
      assert.equal(runCodec([`stream ${frame}`]), `${items.join(' ')}\ndropped 0\n`, about);
    }
  });

  it('finds the messages among garbage, partial frames and foreign frames', () => {
    for (const { about, bytes, messages, dropped } of vectors.streams) {
      const expected = [...messages.map((items) => items.join(' ')), `dropped ${dropped}`];
      assert.equal(runCodec([`stream ${bytes}`]), `${expected.join('\n')}\n`, about);
    }
  });

  it('survives random garbage', () => {
    const frame = vectors.messages[0]?.frame;
    const streams = Array.from({ length: 300 }, (_, length) => {
      const noise = Buffer.from(new Prng(length).bytes(length));
      return `stream ${noise.toString('hex')}00${frame}`;
    });
    const matches = runCodec(streams).match(/^1 1 2 7\ndropped \d+$/gm);
    assert.equal(matches?.length, streams.length, streams.join('\n'));
  });
});
