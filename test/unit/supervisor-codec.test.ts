/**
 * The firmware's codec, compiled for this machine, on the examples that the host is tested with,
 * too: hw/vectors.json.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { built, missing } from '../helpers/boards/supervisor-programs.ts';
import { vectors } from '../helpers/boards/supervisor-vectors.ts';

/** What the codec answers to each line. */
function answers(lines: readonly string[]): string {
  const { stdout, stderr, status } = spawnSync(built('codec'), {
    input: lines.map((line) => `${line}\n`).join(''),
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
  return stdout;
}

describe("the firmware's codec", { skip: missing('codec') }, () => {
  it('writes every message as its frame', () => {
    const frames = answers(vectors.messages.map(({ items }) => `frame ${items.join(' ')}`));
    assert.deepEqual(
      frames.trimEnd().split('\n'),
      vectors.messages.map(({ frame }) => frame),
    );
  });

  it('reads every message out of its frame', () => {
    for (const { about, items, frame } of vectors.messages) {
      assert.equal(answers([`stream ${frame}`]), `${items.join(' ')}\ndropped 0\n`, about);
    }
  });

  it('finds the messages among garbage, half frames and frames of others', () => {
    for (const { about, bytes, messages, dropped } of vectors.streams) {
      const expected = [...messages.map((items) => items.join(' ')), `dropped ${dropped}`];
      assert.equal(answers([`stream ${bytes}`]), `${expected.join('\n')}\n`, about);
    }
  });

  it('reads garbage of any kind without harm', () => {
    const frame = vectors.messages[0]?.frame;
    const streams = Array.from({ length: 300 }, (_, length) => {
      const noise = Buffer.from(Array.from({ length }, () => Math.random() * 256));
      return `stream ${noise.toString('hex')}00${frame}`;
    });
    const found = answers(streams).match(/^1 1 2 7\ndropped \d+$/gm);
    assert.equal(found?.length, streams.length, streams.join('\n'));
  });
});
