/** Names one run of a peer, so that a message about this run does not count for the next. */
import { randomBytes } from 'node:crypto';
import type { PeerRuntimeOptions } from './peer-options.ts';

const WORDS = 4;

/** The incarnation: 128 random bits in hexadecimal that identify this run of the process. */
export function nameOfRun({ newSeed }: Pick<PeerRuntimeOptions, 'newSeed'>): string {
  if (newSeed === undefined) return randomBytes(4 * WORDS).toString('hex');
  const words = Array.from({ length: WORDS }, newSeed);
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}
