/**
 * Looks for firewall rules on this board that block the servers' ports. It reads the rules,
 * which needs root, because a probe from this board cannot show that other boards are blocked, and
 * established connections hide the problem until the next election. Rules are matched
 * individually, not evaluated as a chain.
 */

import { type Findings, finding } from '../../../core/boards/finding.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { isEnsembleHealthy, type Survey } from '../../management/members/survey.ts';

const DENIES = /-j (DROP|REJECT)\b|\b(drop|reject)\b/;
const ACCEPTS = /-j ACCEPT\b|\baccept\b/;
const DENIES_BY_DEFAULT = /^:INPUT DROP\b|\bhook input\b.*\bpolicy drop\b/;
const SINGLE_SOURCE = /(?:-s|saddr) ([\d.]+)(?:\/32)? /;
const PORTS = /(?<!! )--dports? ([\d,:]+)|\bdport (\{[^}]*\}|[\d-]+)/;

/** `rules` is the output of `iptables-save` and `nft list ruleset`. */
export function* firewallFindings(local: LocalServer, survey: Survey, rules: string): Findings {
  const { members, views } = survey;
  const addresses = members.flatMap((it) => it.addresses);
  const lines = rules.split('\n').flatMap((line) => {
    const [, source] = SINGLE_SOURCE.exec(line) ?? [];
    const isForNonMember = source !== undefined && !addresses.includes(source) && DENIES.test(line);
    return isForNonMember ? [] : [line.trim()];
  });
  const lacksLeader = [...views.values()].some(({ leaderSid }) => leaderSid === null);
  const reachesAll = members.every(({ ports }) => ports?.election === 'open');
  const ports = new Map<number, string>([
    [local.config.clientPort, 'client'],
    ...members.map(({ quorumPort }) => [quorumPort, 'quorum'] as const),
    ...members.map(({ electionPort }) => [electionPort, 'election'] as const),
  ]);
  const self = members.find(({ sid }) => sid === local.sid);
  const portsWithoutRule: number[] = [];
  for (const [port, purpose] of ports) {
    const matches = lines.filter((line) => matchesPort(line, port));
    const isUdp = (line: string): boolean => /\budp\b/.test(line) && !/\btcp\b/.test(line);
    const [tcp, udp] = [matches.filter((it) => !isUdp(it)), matches.filter(isUdp)];
    const [rule, udpRule] = [findDenial(tcp), findDenial(udp)];
    const remedy = 'remove the rule, or allow the other boards before it';
    if (rule !== undefined) {
      const isHarmful = purpose !== 'client' && !isEnsembleHealthy(survey);
      const text = `this board's firewall blocks the ${purpose} port ${port}: ${rule}`;
      yield finding(isHarmful ? 'error' : 'warning', 'firewall', text, remedy);
    } else if (udpRule !== undefined && purpose === 'election' && local.config.clusterKeyFile) {
      const text = `this board's firewall blocks dying gasps on UDP port ${port}: ${udpRule}`;
      yield finding('warning', 'firewall', text, remedy);
    }
    const isOwn = port === self?.quorumPort || port === self?.electionPort;
    if (isOwn && tcp.length === 0) portsWithoutRule.push(port);
  }
  // Another rule may allow the boards by address. So report a default-deny policy only if a server
  // has no leader although all election ports are reachable from here.
  if (
    portsWithoutRule.length > 0 &&
    lacksLeader &&
    reachesAll &&
    lines.some((it) => DENIES_BY_DEFAULT.test(it))
  ) {
    const list = portsWithoutRule.join(' and ');
    const text = `this board's firewall blocks connections by default, and does not open ${list}`;
    yield finding('error', 'firewall', text, `allow TCP port ${list} for the other boards`);
  }
}

/**
 * Returns the rule that blocks the port. Ignores a deny rule that follows an accept rule or has a
 * negated match, because those are the usual ways to allow only the other boards.
 */
function findDenial(rules: readonly string[]): string | undefined {
  const first = rules.find((rule) => DENIES.test(rule) || ACCEPTS.test(rule));
  return first !== undefined && DENIES.test(first) && !/! -[si]|!=/.test(first) ? first : undefined;
}

function matchesPort(rule: string, port: number): boolean {
  const [, iptables, nftables] = PORTS.exec(rule) ?? [];
  const ranges = (iptables ?? nftables ?? '').matchAll(/(\d+)(?:[:-](\d+))?/g);
  return [...ranges].some(([, from, to = from]) => Number(from) <= port && port <= Number(to));
}
