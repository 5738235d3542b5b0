/**
 * Streams JSON with exact 64-bit integers. The whitespace matches ZooKeeper's, because health
 * checks grep the output.
 */

/** Any iterable but a string is written as an array. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | RawNumber
  | LazyObject
  | JsonList
  | JsonObject;
export interface JsonList extends Iterable<Json> {}
export interface JsonObject {
  readonly [key: string]: Json;
}

/** A preformatted number, such as Java's `0.0`. */
export class RawNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export class LazyObject {
  readonly entries: Iterable<readonly [key: string | number | bigint, value: Json]>;

  constructor(entries: LazyObject['entries']) {
    this.entries = entries;
  }
}

export function* serializeJson(value: Json, indent = ''): Generator<string> {
  if (typeof value === 'bigint') yield String(value);
  else if (value === null || typeof value !== 'object') yield JSON.stringify(value);
  else if (value instanceof RawNumber)
    yield Number.isFinite(Number(value.text)) ? value.text : 'null';
  else if (value instanceof LazyObject) yield* serializeObject(value.entries, indent);
  else if (isList(value)) yield* serializeList(value, indent);
  else yield* serializeObject(Object.entries(value), indent);
}

function isList(value: JsonList | JsonObject): value is JsonList {
  return Symbol.iterator in value;
}

function* serializeList(items: JsonList, indent: string): Generator<string> {
  let separator = '[';
  for (const item of items) {
    yield `${separator} `;
    yield* serializeJson(item, indent);
    separator = ',';
  }
  yield separator === '[' ? '[ ]' : ' ]';
}

function* serializeObject(entries: LazyObject['entries'], indent: string): Generator<string> {
  const childIndent = `${indent}  `;
  let separator = '{';
  for (const [key, value] of entries) {
    yield `${separator}\n${childIndent}${JSON.stringify(String(key))} : `;
    yield* serializeJson(value, childIndent);
    separator = ',';
  }
  yield separator === '{' ? '{ }' : `\n${indent}}`;
}
