/** Checks that the domain in `picket.leader.prefer` has a voter. */

import { buildQuorumVerifier } from '../../../common/config/config-text.ts';
import { PREFER_KEY } from '../../../common/config/keys/domain-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { QUOTES_REASON } from '../../../common/config/near-misses.ts';
import { normalizePunctuation } from '../../../common/config/text-file.ts';
import { type Domains, formatDomain, formatServers } from '../../../core/boards/domains.ts';
import { isInDomain } from '../../../core/boards/leader-preference.ts';
import { reportedDomains } from '../../../server/ensemble/reported-members.ts';
import { queryRunningServer } from './running-server.ts';

interface Layout {
  readonly domains: Domains;
  /** The members that can become the leader. */
  readonly voters: readonly number[];
  readonly members: readonly number[];
}

export async function checkPreferredDomain(read: ConfigReadResult): Promise<void> {
  const { config, settings } = read;
  const { preferredDomain: domain } = config;
  if (domain === undefined) return;
  if (config.mode === 'standalone')
    return settings.warnIgnored(
      PREFER_KEY,
      'has no effect on a standalone server; set it once there is an ensemble',
    );
  const layout = await findLayout(read);
  if (layout === undefined) return;
  const { domains, voters, members } = layout;
  const inside = members.filter((sid) => isInDomain(domains.get(sid), domain));
  if (inside.some((sid) => voters.includes(sid))) return;
  const hasQuotes = /["']/.test(normalizePunctuation(domain));
  const nearMiss = settings.explain(PREFER_KEY) ?? (hasQuotes ? QUOTES_REASON : undefined);
  if (inside.length === 0 && nearMiss !== undefined)
    return settings.warnIgnored(PREFER_KEY, nearMiss);
  const problem = `no voter is in ${domain}, so the preference has no effect`;
  if (inside.length > 0) {
    // The leader would demote a server that is not eligible again.
    const which = config.voters.max > 0 ? 'a server with picket.voters.eligible=true' : 'a server';
    const remedy = `promote ${which} there (${formatServers(inside)}), or name another domain`;
    return settings.warn(PREFER_KEY, `${problem}; ${remedy}`);
  }
  const used = new Set(
    voters.flatMap((sid) => [...(domains.get(sid) ?? [])].map((it) => it.join('='))),
  );
  const isAnsible = config.installation === 'ansible';
  const declaration = isAnsible
    ? `set ${formatDomain(domain, config)} for a voter`
    : `add ${domain} to a voter's picket.domain.N`;
  const choice = used.size === 0 ? '' : `, or name one of: ${[...used].join(', ')}`;
  settings.warnIgnored(PREFER_KEY, `${problem}; ${declaration}${choice}`);
}

/** Undefined if the domains of a member are unknown. */
async function findLayout({ config, ownSid }: ConfigReadResult): Promise<Layout | undefined> {
  const { domains } = config;
  const members = config.servers.map(({ sid }) => sid);
  if (config.voters.max === 0) {
    const verifier = buildQuorumVerifier(config);
    return { domains, members, voters: members.filter((sid) => verifier.weightOf(sid) > 0) };
  }
  // With automatic voters, the file's roles are outdated, and it may lack the others' domains.
  const view = ownSid === 'elsewhere' ? undefined : await queryRunningServer(config);
  if (view?.voters === undefined) {
    const isComplete = members.every((sid) => domains.has(sid));
    return isComplete ? { domains, members, voters: members } : undefined;
  }
  const { boards } = view;
  if (boards.some((it) => it.health === null && !it.domains && !domains.has(it.sid)))
    return undefined;
  return {
    domains: new Map([...reportedDomains(boards), ...domains]),
    members: [...new Set([...members, ...boards.map(({ sid }) => sid)])],
    voters: boards.filter(({ isObserver }) => !isObserver).map(({ sid }) => sid),
  };
}
