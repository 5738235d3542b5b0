/**
 * The keys `picket.domain.N`, which say where server N stands: `site=lisbon,rack=a,power=ups1`. The
 * names are the user's own; servers share a domain that has the same name and value.
 */
import type { Domains } from '../../core/boards/domains.ts';
import { type ReadMembership, serverOfKey } from '../membership.ts';
import type { ServerSpec } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const PREFIX = 'picket.domain.';
const FORM = 'must be like site=lisbon,rack=a,power=ups1';
/** They travel with every answer about the ensemble. */
const TEXT_MAX = 64;

export function readDomains(settings: Settings, membership: ReadMembership): Domains {
  const domains = new Map<number, ReadonlyMap<string, string>>();
  for (const [key, { value }] of settings.entries()) {
    if (!key.startsWith(PREFIX)) continue;
    const sid = serverOfKey(settings, key, PREFIX, membership);
    if (sid === undefined) continue;
    const parsed = parseDomains(value);
    if (typeof parsed === 'string') settings.problem(key, parsed);
    else domains.set(sid, parsed);
  }
  nameGaps(settings, membership.servers, domains);
  return domains;
}

/** Value by name, or a string that says what is wrong. */
function parseDomains(text: string): ReadonlyMap<string, string> | string {
  const domains = new Map<string, string>();
  for (const part of text.split(',')) {
    const [name = '', value = '', ...rest] = part.split('=').map((each) => each.trim());
    if (part.trim() === '') return `a part between commas is empty; ${FORM}`;
    if (value === '' || rest.length > 0) return `${part.trim()} is not name=value; ${FORM}`;
    if (name === '') return `${part.trim()} has no name; ${FORM}`;
    if (name.length > TEXT_MAX || value.length > TEXT_MAX) {
      return `names and values have at most ${TEXT_MAX} characters`;
    }
    if (/\p{C}/u.test(part)) return 'has characters that cannot be seen; remove them';
    if (domains.has(name)) return `says twice what ${name} is; keep the one that is right`;
    domains.set(name, value);
  }
  return domains;
}

/** What is not said of a voter could hide that it shares a domain with others. */
function nameGaps(settings: Settings, servers: readonly ServerSpec[], domains: Domains): void {
  const voters = servers.filter(({ role }) => role === 'participant');
  const names = new Set(voters.flatMap(({ sid }) => [...(domains.get(sid)?.keys() ?? [])]));
  for (const { sid } of voters) {
    const missing = [...names].filter((name) => domains.get(sid)?.has(name) !== true);
    if (missing.length === 0) continue;
    const what = `says nothing of ${missing.join(', ')}, as lines of other servers do`;
    settings.warn(`${PREFIX}${sid}`, `${what}; server ${sid} is taken to share none with them`);
  }
}
