/**
 * CBOR for data files and protocols, and typed accessors for decoded values. Integers of 2^32 or
 * more are written as bigints, because cbor-x would write them as floats. They are read back as
 * numbers after a check that no precision is lost.
 */
import { Encoder } from 'cbor-x/encode';
import { errorMessage } from '../../core/system-error.ts';
import { isObject } from './json.ts';

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

export type CborMap = ReadonlyMap<string, unknown>;

/** The message describes the expected value. The caller adds the file and offset. */
export class CborError extends Error {}

export function encodeCbor(value: unknown): Uint8Array {
  return codec.encode(value);
}

/** Exactly one item, no trailing bytes. */
export function decodeCbor(bytes: Uint8Array): unknown {
  try {
    return codec.decode(bytes);
  } catch (error) {
    throw new CborError(`one CBOR item (${errorMessage(error)})`);
  }
}

/** Returns the fields of an encoded map, or null for anything else. */
export function decodeFields(bytes: Uint8Array): CborMap | null {
  try {
    return readMap(decodeCbor(bytes), 'a message');
  } catch {
    return null;
  }
}

export function cborInteger(value: number): number | bigint {
  return Math.abs(value) < 2 ** 32 ? value : BigInt(value);
}

export function readMap(value: unknown, fieldName: string): CborMap {
  if (!isObject(value)) throw new CborError(`a map for ${fieldName}`);
  return new Map(Object.entries(value));
}

export function readList(value: unknown, fieldName: string): readonly unknown[] {
  if (!Array.isArray(value)) throw new CborError(`a list for ${fieldName}`);
  return value;
}

export function readInteger(
  value: unknown,
  fieldName: string,
  min = Number.MIN_SAFE_INTEGER,
  max = Number.MAX_SAFE_INTEGER,
): number {
  const number = typeof value === 'bigint' ? Number(value) : value;
  if (typeof number !== 'number' || !Number.isSafeInteger(number)) {
    throw new CborError(`an integer for ${fieldName}`);
  }
  if (number < min || number > max) throw new CborError(`${fieldName} between ${min} and ${max}`);
  return number;
}

export function readCborString(value: unknown, fieldName: string): string {
  if (typeof value !== 'string') throw new CborError(`a string for ${fieldName}`);
  return value;
}

export function readBoolean(value: unknown, fieldName: string): boolean {
  if (typeof value !== 'boolean') throw new CborError(`a boolean for ${fieldName}`);
  return value;
}

/** Returns a copy, so that the result does not keep the source buffer alive. */
export function readBytesOrNull(value: unknown, fieldName: string): Uint8Array | null {
  if (value === null) return null;
  if (!(value instanceof Uint8Array)) throw new CborError(`bytes or null for ${fieldName}`);
  return Buffer.from(value);
}
