/** Assertions on how jute decoders handle malformed input. */
import assert from 'node:assert/strict';
import { JuteError } from '../../../node/common/jute/errors.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { ChildNames } from '../../../node/core/tree/table/znode.ts';

type Decode = (bytes: Buffer) => unknown;

/** Parses hexadecimal text, ignoring whitespace. */
export function hex(text: string): Buffer {
  const digits = text.replaceAll(/\s/g, '');
  const bytes = Buffer.from(digits, 'hex');
  assert.equal(bytes.length * 2, digits.length, 'hexadecimal text is well formed');
  return bytes;
}

/** A stub for the children of a znode. */
export function childNames(...names: readonly string[]): ChildNames {
  return {
    numChildren: names.length,
    writeChildNames: (sink) => {
      for (const name of names) sink.string(name);
    },
  };
}

/**
 * Asserts that every proper prefix of `bytes`, and one extra byte, cause a JuteError. `valid` lists
 * the shorter lengths that the layout allows.
 */
export function assertExactLengthRequired(
  bytes: Buffer,
  decode: Decode,
  valid: readonly number[] = [],
) {
  assertShorterRefused(bytes, decode, valid);
  const longer = Buffer.concat([bytes, Buffer.from([0])]);
  assert.throws(() => decode(longer), JuteError, 'one byte too many');
}

/** The same for client input: prefixes are rejected, but trailing bytes are ignored. */
export function assertTrailingBytesIgnored(
  bytes: Buffer,
  decode: Decode,
  valid: readonly number[] = [],
) {
  assertShorterRefused(bytes, decode, valid);
  const longer = Buffer.concat([bytes, Buffer.from([0, 1, 2])]);
  assert.deepEqual(decode(longer), decode(bytes), 'with trailing bytes');
}

function assertShorterRefused(bytes: Buffer, decode: Decode, valid: readonly number[]): void {
  for (let length = 0; length < bytes.length; length += 1) {
    if (valid.includes(length)) continue;
    // A copy without slack, so that reading past the end cannot go unnoticed.
    const truncated = Buffer.from(new Uint8Array(bytes.subarray(0, length)).buffer);
    assert.throws(() => decode(truncated), JuteError, `cut at ${length} of ${bytes.length}`);
  }
}

/** Asserts that random and mutated input is either decoded or rejected with a JuteError. */
export function assertFuzzContained(
  prng: Prng,
  runs: number,
  samples: readonly Buffer[],
  decode: Decode,
): { decoded: number; refused: number } {
  const counts = { decoded: 0, refused: 0 };
  for (let run = 0; run < runs; run += 1) {
    const bytes =
      samples.length > 0 && prng.oneIn(2) ? mutateSample(prng, samples) : randomBytes(prng);
    try {
      decode(bytes);
      counts.decoded += 1;
    } catch (error) {
      const at = `run ${run}: ${bytes.toString('hex')}`;
      assert.ok(error instanceof JuteError, `${at}: ${String(error)}`);
      counts.refused += 1;
    }
  }
  return counts;
}

function randomBytes(prng: Prng): Buffer {
  const bytes = Buffer.from(prng.bytes(prng.below(120)));
  // Lengths are small or -1 in real records; all-random words would never get past the first one.
  for (let at = 0; at + 4 <= bytes.length; at += 4) {
    if (prng.oneIn(2)) bytes.writeInt32BE(prng.below(12) - 1, at);
  }
  return bytes;
}

function mutateSample(prng: Prng, samples: readonly Buffer[]): Buffer {
  const bytes = Buffer.from(prng.pick(samples));
  for (let n = prng.below(4); n >= 0 && bytes.length > 0; n -= 1) {
    bytes[prng.below(bytes.length)] = prng.pick([0, 1, 0x7f, 0x80, 0xff, prng.below(256)]);
  }
  return prng.oneIn(4) ? bytes.subarray(0, prng.below(bytes.length + 1)) : bytes;
}
