/**
 * Parts of the `valibot` schemas for messages and small files. Their input is untrusted and may
 * come from a later version, so unknown fields are dropped, and so are invalid items of a list.
 * Never show the messages of `valibot`: they quote the input, which may be a secret.
 */
import * as v from 'valibot';
import { fieldsOf, itemsOf, textOf } from './json.ts';

export type Schema<Output> = v.GenericSchema<unknown, Output>;

/** Null if the value does not match. */
export function decode<Output>(schema: Schema<Output>, value: unknown): Output | null {
  const result = v.safeParse(schema, value, { abortEarly: true });
  return result.success ? result.output : null;
}

export function object<const Entries extends v.ObjectEntries>(entries: Entries) {
  return v.pipe(v.object(entries), v.transform(withoutUndefined), v.readonly());
}

/** A field of an `object` that is left out if it is absent or invalid. */
export function optional<Output>(schema: Schema<Output>) {
  const lenient: unknown = v.fallback(v.optional(schema), undefined);
  return lenient as v.ExactOptionalSchema<Schema<Output>, undefined>;
}

/** Null if the value is absent or invalid. */
export function orNull<Output>(schema: Schema<Output>): Schema<Output | null> {
  return v.fallback(v.nullable(schema), null);
}

/** Both bounds are inclusive. */
export function integer(min = 0, max = Number.MAX_SAFE_INTEGER): Schema<number> {
  return v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
}

/** False unless the value is true. */
export const FLAG: Schema<boolean> = v.fallback(v.boolean(), false);

/** Truncated and safe to display. Empty unless the value is a string. */
export function text(lengthMax: number): Schema<string> {
  return converted((value) => textOf(value, lengthMax));
}

/** The valid ones among the first `countMax` items. Empty unless the value is a list. */
export function list<Item>(item: Schema<Item>, countMax?: number): Schema<readonly Item[]> {
  return converted((value) =>
    itemsOf(value, countMax)
      .map((it) => decode(item, it))
      .filter((it) => it !== null),
  );
}

/** Like `list`, for the fields of an object. */
export function record(
  key: Schema<string>,
  value: Schema<string>,
  countMax?: number,
): Schema<Readonly<Record<string, string>>> {
  const entries = list(v.tuple([key, value]), countMax);
  return converted((it) => Object.fromEntries(v.parse(entries, Object.entries(fieldsOf(it)))));
}

/** The result of `convert`, which gets null for an absent field. */
export function converted<Output>(convert: (value: unknown) => Output): Schema<Output> {
  return v.optional(v.pipe(v.unknown(), v.transform(convert)), null);
}

function withoutUndefined<Fields extends object>(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([, it]) => it !== undefined)) as Fields;
}
