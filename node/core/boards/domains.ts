/**
 * Failure domains: finds each power supply, rack, site or other shared resource whose failure would
 * break the quorum, and suggests a remedy.
 */
import type { QuorumVerifier } from '../zab/quorum-verifier.ts';
import { findMoves, type Move, survivesLossOf } from './placement.ts';

/** Maps each sid to its failure domains by kind, such as `power` → `ups1`. */
export type Domains = ReadonlyMap<number, ReadonlyMap<string, string>>;

export interface CriticalDomain {
  /** As in zoo.cfg: `power=ups1`. */
  readonly domain: string;
  /** The voters in that domain. */
  readonly sids: readonly number[];
  /** A user-facing clause, such as `move server 2 to power=ups3`. */
  readonly remedy: string;
}

export interface DomainFindings {
  /** Critical domains: losing any one leaves no quorum. `lethal` is a key in the JSON output. */
  readonly lethal: readonly CriticalDomain[];
  /** Domains that contain every voter, such as the only site. Reported, but not as an error. */
  readonly shared: readonly string[];
}

/** Messages use the words of the reader's kind of installation. */
export type Reader = { readonly installation: string } | undefined;

const INVENTORY_VARIABLES = new Map([
  ['site', 'picket_site'],
  ['rack', 'picket_rack'],
  ['power', 'picket_supply'],
  ['switch', 'picket_switch'],
]);

export function analyzeDomains(
  verifier: QuorumVerifier,
  domains: Domains,
  reader?: Reader,
): DomainFindings {
  const lethal: CriticalDomain[] = [];
  const shared: string[] = [];
  for (const [kind, domainOf] of groupByKind(verifier, domains)) {
    const critical: Omit<CriticalDomain, 'remedy'>[] = [];
    for (const name of new Set(domainOf.values())) {
      const sids = [...domainOf].filter(([, other]) => other === name).map(([sid]) => sid);
      const domain = `${kind}=${name}`;
      if (sids.length === verifier.participants.size) shared.push(domain);
      else if (!survivesLossOf(verifier, new Set(sids))) critical.push({ domain, sids });
    }
    if (critical.length === 0) continue;
    const remedy = suggestRemedy(verifier, formatDomain(kind, reader), domainOf);
    lethal.push(...critical.map((each) => ({ ...each, remedy })));
  }
  return { lethal, shared };
}

/** `domain` is a kind, such as `power`, or has a name too, as in `power=ups1`. */
export function formatDomain(domain: string, reader: Reader): string {
  if (reader?.installation !== 'ansible') return domain;
  return domain.replace(/^[^=]+/, (kind) => INVENTORY_VARIABLES.get(kind) ?? kind);
}

/** Formats server ids, for example `server 2` or `servers 1, 2 and 3`. */
export function formatServers(sids: readonly number[]): string {
  const last = sids.at(-1);
  const others = sids.slice(0, -1);
  return others.length === 0 ? `server ${last}` : `servers ${others.join(', ')} and ${last}`;
}

/** Returns a sentence without a final period. */
export function formatCriticalDomain(
  critical: Omit<CriticalDomain, 'remedy'> & { remedy?: string },
  reader?: Reader,
): string {
  const { sids, remedy } = critical;
  const domain = formatDomain(critical.domain, reader);
  const problem = `if ${domain} fails, the quorum is lost (${formatServers(sids)})`;
  return remedy === undefined ? problem : `${problem}: ${remedy}`;
}

/** Returns a sentence without a final period. */
export function formatSharedDomain(domain: string, reader?: Reader): string {
  return `all voters are in ${formatDomain(domain, reader)}: if it fails, so does the ensemble`;
}

/** Maps each kind of domain to the domain of each voter, by sid. */
function groupByKind(verifier: QuorumVerifier, domains: Domains): Map<string, Map<number, string>> {
  const kinds = new Map<string, Map<number, string>>();
  for (const sid of [...verifier.participants].sort((a, b) => a - b)) {
    for (const [kind, name] of domains.get(sid) ?? []) {
      const domainOf = kinds.get(kind) ?? new Map<number, string>();
      kinds.set(kind, domainOf.set(sid, name));
    }
  }
  return kinds;
}

function suggestRemedy(
  verifier: QuorumVerifier,
  kind: string,
  domainOf: ReadonlyMap<number, string>,
): string {
  const essential = [...verifier.participants].filter((sid) => {
    return !survivesLossOf(verifier, new Set([sid]));
  });
  if (essential.length > 0) {
    return `there is no quorum without ${formatServers(essential)}, so add more voters`;
  }
  const moves = findMoves(verifier, domainOf);
  return moves === null ? `spread them over more ${kind}=… domains` : formatMoves(kind, moves);
}

function formatMoves(kind: string, moves: readonly Move[]): string {
  const targets = new Set(moves.map(({ to }) => to));
  const clauses = Array.from(targets, (target) => {
    const sids = moves.filter(({ to }) => to === target).map(({ sid }) => sid);
    const servers = formatServers(sids.sort((a, b) => a - b));
    const exists = typeof target === 'string';
    return exists ? `move ${servers} to ${kind}=${target}` : `add another ${kind}=… for ${servers}`;
  });
  return clauses.join(', and ');
}

/** Counts the failure domains that two boards share, except those that contain every board. */
export function sharedDomainCount(
  domains: Domains,
  sids: readonly number[],
  a: number,
  b: number,
): number {
  let shared = 0;
  for (const [kind, name] of domains.get(a) ?? []) {
    const isIn = (sid: number): boolean => domains.get(sid)?.get(kind) === name;
    if (isIn(b) && !sids.every(isIn)) shared += 1;
  }
  return shared;
}
