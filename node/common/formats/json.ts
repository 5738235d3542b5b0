/** Reads JSON, or decoded CBOR, whose shape is not known. No input makes these functions throw. */
import { replaceControlCharacters } from '../../core/printable.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Undefined for invalid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Empty unless the text is a JSON object. */
export function parseFields(text: string): JsonObject {
  return fieldsOf(tryParseJson(text));
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function fieldsOf(value: unknown): JsonObject {
  return isObject(value) ? value : {};
}

/** The value at a path of field names, or undefined. Ignores inherited properties. */
export function fieldOf(value: unknown, ...names: readonly string[]): unknown {
  return names.reduce(
    (parent, name) => (isObject(parent) && Object.hasOwn(parent, name) ? parent[name] : undefined),
    value,
  );
}

export function itemsOf(value: unknown, countMax = Infinity): readonly unknown[] {
  return Array.isArray(value) ? value.slice(0, countMax) : [];
}

/** Both bounds are inclusive. By default, negative integers are refused. */
export function isInteger(value: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
}

/** A string, truncated and safe to display. Empty for other types. */
export function textOf(value: unknown, lengthMax: number): string {
  return typeof value === 'string' ? replaceControlCharacters(value.slice(0, lengthMax)) : '';
}
