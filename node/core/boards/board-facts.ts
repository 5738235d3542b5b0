/**
 * What a board is, in short texts for people: shown by `picket status` and the page. Its host finds
 * them out, and its peer adds the supply. Nothing in a peer depends on them.
 */

export const FACTS = ['model', 'memory', 'disk', 'network', 'supply'] as const;
export type FactName = (typeof FACTS)[number];

/** What is not known is missing. */
export type BoardFacts = Readonly<Partial<Record<FactName, string>>>;

/** They travel with every report of a board. */
const TEXT_CHARS_MAX = 120;

/** The known facts in `fields`, which may come from a later version, or from anybody. */
export function boardFactsOf(fields: unknown): BoardFacts {
  const facts: Partial<Record<FactName, string>> = {};
  if (typeof fields !== 'object' || fields === null) return facts;
  const given = new Map<string, unknown>(Object.entries(fields));
  for (const name of FACTS) {
    const text = given.get(name);
    if (typeof text === 'string' && text !== '') facts[name] = text.slice(0, TEXT_CHARS_MAX);
  }
  return facts;
}
