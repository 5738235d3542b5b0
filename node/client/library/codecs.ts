/** The built-in codecs. */
import type { Codec } from './api.ts';

export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (data) => data,
};

/** UTF-8. Decoding drops a byte order mark, which some editors add. */
export const text: Codec<string> = {
  encode: (value) => value,
  decode: (data) => new TextDecoder().decode(data),
};

/**
 * JSON. `parse` is a validator, like a schema's `parse`: it returns the value, or throws if the
 * value is invalid. It runs on every read, and before every write on the value as a reader would
 * decode it.
 */
export function json<T = unknown>(parse: (value: unknown) => T = (value) => value as T): Codec<T> {
  const validate = (encoded: string): T => {
    const value = parse(JSON.parse(encoded));
    if (value === undefined) throw new TypeError('the validator of json() must return the value');
    if (!(value instanceof Promise)) return value;
    // Nobody awaits it, and an unhandled rejection would end the process.
    value.catch(() => undefined);
    throw new TypeError('the validator of json() returned a promise; it must be synchronous');
  };
  return {
    encode(value) {
      const encoded: string | undefined = JSON.stringify(value, refuseLossy);
      if (encoded === undefined) throw new TypeError(`JSON cannot represent ${typeof value}`);
      validate(encoded);
      return encoded;
    },
    decode: (data) => validate(text.decode(data)),
  };
}

/** Rejects values that `JSON.stringify` would silently turn into null or `{}`. */
function refuseLossy(_key: string, value: unknown): unknown {
  if (value instanceof Map) throw new TypeError('JSON cannot represent a Map; use an object');
  if (value instanceof Set) throw new TypeError('JSON cannot represent a Set; use an array');
  if (value instanceof Promise) throw new TypeError('JSON cannot represent a Promise; await it');
  if (typeof value !== 'number' || Number.isFinite(value)) return value;
  throw new TypeError(`JSON cannot represent ${value}`);
}
