/** Escapes a Java properties value: backslashes are doubled, and non-ASCII becomes \uXXXX. */
export function escapePropertyValue(text: string): string {
  const escapeUnit = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll('\\', '\\\\').replace(/[^\x20-\x7e]/g, escapeUnit);
}
