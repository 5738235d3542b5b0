/** This process's random key for path hashes (`core/tree/table/path-hash.ts`). */
import { randomInt } from 'node:crypto';
import type { HashKey } from '../../core/tree/table/path-hash.ts';

export const HASH_KEY: HashKey = { low: randomInt(2 ** 32) | 0, high: randomInt(2 ** 32) | 0 };
