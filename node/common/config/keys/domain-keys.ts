/**
 * The `picket.domain.N` keys, which list the failure domains of server N:
 * `site=lisbon,rack=a,power=ups1`. The names are user-defined. Servers with the same name and value
 * share a domain. `picket.leader.prefer` names one such domain.
 */
import { type Domains, formatDomain, type Reader } from '../../../core/boards/domains.ts';
import { type ParsedMembership, parseSidOfKey } from '../membership.ts';
import type { ServerSpec } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

export const PREFER_KEY = 'picket.leader.prefer';
const PREFIX = 'picket.domain.';
const SYNTAX_HINT = 'must be like site=lisbon,rack=a,power=ups1';
/** Limited because names and values are included in every status response. */
const TEXT_MAX = 64;

/** `areReported`: with automatic voters, each server reports the domains in its own file. */
export function readDomains(
  settings: Settings,
  membership: ParsedMembership,
  areReported: boolean,
  reader: Reader,
): Domains {
  const domains = new Map<number, ReadonlyMap<string, string>>();
  for (const [key, { value }] of settings.entries()) {
    if (!key.startsWith(PREFIX)) continue;
    const sid = parseSidOfKey(settings, key, PREFIX, membership);
    if (sid === undefined) continue;
    const parsed = parseDomains(value);
    if (typeof parsed === 'string') settings.problem(key, parsed);
    else domains.set(sid, parsed);
  }
  if (!areReported) warnAboutMissingDomains(settings, membership.servers, domains, reader);
  for (const { sid, text } of findSimilarDomains(domains, reader))
    settings.warn(`${PREFIX}${sid}`, text);
  return domains;
}

/** Returns the domain without spaces around its `=`. */
export function readPreferredDomain(settings: Settings): string | undefined {
  const text = settings.text(PREFER_KEY);
  if (text === undefined) return undefined;
  const parsed = parseDomains(text);
  if (typeof parsed !== 'string' && parsed.size === 1) return [...parsed].flat().join('=');
  const isOtherFlaw = typeof parsed === 'string' && /^[^=,]+=[^=,]+$/.test(text);
  const hint = 'must name one failure domain of picket.domain.N, such as site=home or rack=a';
  settings.problem(PREFER_KEY, isOtherFlaw ? parsed : hint);
  return undefined;
}

/** Domains that differ only in case, quotes or separators, and so hide a shared supply or rack. */
export function* findSimilarDomains(
  domains: Domains,
  reader?: Reader,
): Generator<{ sid: number; text: string; problem: string; remedy: string }> {
  const firstByLetters = new Map<string, { sid: number; domain: string }>();
  for (const [sid, values] of domains) {
    for (const domain of Array.from(values, (it) => formatDomain(it.join('='), reader))) {
      // A separator between digits counts: 1-12 is not 11-2.
      const letters = domain.toLowerCase().replace(/(?<!\d)[-_. ]|[-_. ](?!\d)|["'“”‘’]/g, '');
      const first = firstByLetters.get(letters) ?? { sid, domain };
      firstByLetters.set(letters, first);
      if (first.domain === domain) continue;
      const both = `${domain} of server ${sid} and ${first.domain} of server ${first.sid}`;
      const problem = `${both} count as two failure domains`;
      const remedy = 'if they are one, spell them alike';
      yield { sid, problem, remedy, text: `${problem}; ${remedy}` };
    }
  }
}

/** Returns the values by name, or an error message. */
export function parseDomains(text: string): ReadonlyMap<string, string> | string {
  const domains = new Map<string, string>();
  for (const part of text.split(',')) {
    const [name = '', value = '', ...rest] = part.split('=').map((each) => each.trim());
    if (part.trim() === '') return `a part between commas is empty; ${SYNTAX_HINT}`;
    if (value === '' || rest.length > 0) return `${part.trim()} is not name=value; ${SYNTAX_HINT}`;
    if (name === '') return `${part.trim()} has no name; ${SYNTAX_HINT}`;
    if (name.length > TEXT_MAX || value.length > TEXT_MAX) {
      return `names and values are limited to ${TEXT_MAX} characters`;
    }
    if (/\p{C}/u.test(part)) return 'contains invisible characters; remove them';
    if (domains.has(name)) return `sets ${name} twice; keep only one`;
    domains.set(name, value);
  }
  return domains;
}

/** Warns if a voter omits a name (such as `rack`) that others set: it may hide a shared domain. */
function warnAboutMissingDomains(
  settings: Settings,
  servers: readonly ServerSpec[],
  domains: Domains,
  reader: Reader,
): void {
  const voters = servers.filter(({ role }) => role === 'participant');
  const names = new Set(voters.flatMap(({ sid }) => [...(domains.get(sid)?.keys() ?? [])]));
  for (const { sid } of voters) {
    const missing = [...names].filter((name) => domains.get(sid)?.has(name) !== true);
    if (missing.length === 0) continue;
    const kinds = missing.map((it) => formatDomain(it, reader));
    const message = `does not set ${kinds.join(', ')}, unlike other servers`;
    const key = `${PREFIX}${sid}`;
    settings.warn(key, `${message}; server ${sid} is assumed not to share those domains`);
  }
}
