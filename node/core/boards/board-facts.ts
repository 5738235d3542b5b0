/**
 * A board's hardware description, as short texts for `picket status` and the web UI. The host agent
 * reads them, and the server adds the power supply. No server logic depends on them.
 */

export const FACTS = ['model', 'memory', 'disk', 'network', 'supply'] as const;
export type FactName = (typeof FACTS)[number];

/** Unknown facts are omitted. */
export type BoardFacts = Readonly<Partial<Record<FactName, string>>>;

/** Kept short, because the facts are part of every board report. */
const TEXT_CHARS_MAX = 120;

/** Extracts the recognized facts. `fields` is untrusted and may come from a later version. */
export function parseBoardFacts(fields: unknown): BoardFacts {
  const facts: Partial<Record<FactName, string>> = {};
  if (typeof fields !== 'object' || fields === null) return facts;
  const values = new Map<string, unknown>(Object.entries(fields));
  for (const name of FACTS) {
    const text = values.get(name);
    if (typeof text === 'string' && text !== '') facts[name] = text.slice(0, TEXT_CHARS_MAX);
  }
  return facts;
}
