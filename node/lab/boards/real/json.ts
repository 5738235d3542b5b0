/** Safe accessors for JSON of unknown shape, produced by other programs. */

export function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The value at a path of keys, or undefined. */
export function at(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce((inner: unknown, key) => {
    const exists = typeof inner === 'object' && inner !== null && Object.hasOwn(inner, key);
    return exists ? Reflect.get(inner, key) : undefined;
  }, value);
}

export function listAt(value: unknown, ...keys: readonly string[]): readonly unknown[] {
  const list = at(value, ...keys);
  return Array.isArray(list) ? list : [];
}

/** A string, number or boolean as text, with control characters replaced. */
export function textAt(value: unknown, ...keys: readonly string[]): string | undefined {
  const found = at(value, ...keys);
  if (!['string', 'number', 'boolean'].includes(typeof found)) return undefined;
  return String(found).replace(/\p{C}/gu, '?');
}
