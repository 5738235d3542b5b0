/**
 * JSON in the layout of ZooKeeper's AdminServer, because health checks grep it line by line. Unlike
 * `JSON.stringify`, it writes 64-bit integers exactly and streams long responses.
 */

/** Any iterable but a string is written as an array. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | Digits
  | Fields
  | JsonList
  | JsonObject;
export interface JsonList extends Iterable<Json> {}
export interface JsonObject {
  readonly [key: string]: Json;
}

/** A preformatted number, such as Java's `0.0`. */
export class Digits {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** An object whose entries are generated lazily during serialization. */
export class Fields {
  readonly entries: Iterable<readonly [key: string | number | bigint, value: Json]>;

  constructor(entries: Fields['entries']) {
    this.entries = entries;
  }
}

export function* jsonText(value: Json, indent = ''): Generator<string> {
  if (typeof value === 'bigint') yield String(value);
  else if (value === null || typeof value !== 'object') yield JSON.stringify(value);
  else if (value instanceof Digits) yield Number.isFinite(Number(value.text)) ? value.text : 'null';
  else if (value instanceof Fields) yield* objectText(value.entries, indent);
  else if (isList(value)) yield* listText(value, indent);
  else yield* objectText(Object.entries(value), indent);
}

function isList(value: JsonList | JsonObject): value is JsonList {
  return Symbol.iterator in value;
}

function* listText(items: JsonList, indent: string): Generator<string> {
  let before = '[';
  for (const item of items) {
    yield `${before} `;
    yield* jsonText(item, indent);
    before = ',';
  }
  yield before === '[' ? '[ ]' : ' ]';
}

function* objectText(entries: Fields['entries'], indent: string): Generator<string> {
  const inner = `${indent}  `;
  let before = '{';
  for (const [key, value] of entries) {
    yield `${before}\n${inner}${JSON.stringify(String(key))} : `;
    yield* jsonText(value, inner);
    before = ',';
  }
  yield before === '{' ? '{ }' : `\n${indent}}`;
}
