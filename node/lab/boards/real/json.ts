/** Safe accessors for JSON of unknown shape, produced by other programs. */

export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The value at a path of keys, or undefined. */
export function getJsonValue(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce((current: unknown, key) => {
    const exists = typeof current === 'object' && current !== null && Object.hasOwn(current, key);
    return exists ? Reflect.get(current, key) : undefined;
  }, value);
}

export function getJsonList(value: unknown, ...keys: readonly string[]): readonly unknown[] {
  const list = getJsonValue(value, ...keys);
  return Array.isArray(list) ? list : [];
}

/** A string, number or boolean as text, with control characters replaced. */
export function getJsonText(value: unknown, ...keys: readonly string[]): string | undefined {
  const result = getJsonValue(value, ...keys);
  if (!['string', 'number', 'boolean'].includes(typeof result)) return undefined;
  return String(result).replace(/\p{C}/gu, '?');
}
