/**
 * The `picket.domain.N` keys, which list the failure domains of server N:
 * `site=lisbon,rack=a,power=ups1`. The names are user-defined. Servers with the same name and value
 * share a domain.
 */
import { type Domains, formatDomain, type Reader } from '../../../core/boards/domains.ts';
import { type ParsedMembership, parseSidOfKey } from '../membership.ts';
import type { ServerSpec } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { parseDomains } from './key-formats.ts';

export const PREFER_KEY = 'picket.leader.prefer';
const PREFIX = 'picket.domain.';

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
