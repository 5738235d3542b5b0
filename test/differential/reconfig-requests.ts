/**
 * Random `reconfig` requests for an ensemble whose servers 1 to 3 run. `<N>` stands for the line of
 * such a server, because its ports differ between the two ensembles.
 */
import type { Reconfiguration } from '../../node/client/session/zookeeper-client.ts';
import type { Prng } from '../../node/core/prng.ts';

export interface ReconfigStep {
  readonly change: Omit<Reconfiguration, 'configVersion'>;
  readonly version: 'any' | 'current' | 'previous' | 'unknown';
  /**
   * The permission is checked last, so a request without it tests every other check. Only requests
   * that keep the running servers, and name only loopback addresses, have it.
   */
  readonly isPermitted: boolean;
  /** It has a line that only ZooKeeper accepts. */
  readonly exceedsLimits: boolean;
}

export const RUNNING: readonly number[] = [1, 2, 3];
/** Below 16, where ZooKeeper's hash tables keep the order of the ids. */
export const ABSENT: readonly number[] = [0, 4, 5, 6, 15];

const BAD_LINES = [
  'server.9',
  'server.9=',
  'server.x=127.0.0.1:1:2;3',
  'server.9=127.0.0.1',
  'server.9=127.0.0.1:1;3',
  'server.9=127.0.0.1:1:1;3',
  'server.9=127.0.0.1:x:2;3',
  'server.9=127.0.0.1:1:2;x',
  'server.9=127.0.0.1:1:70000;3',
  'server.9=127.0.0.1:-1:2;3',
  'server.9=127.0.0.1:1:2;70000',
  'server.9=127.0.0.1:1:2:judge;3',
  'server.9=127.0.0.1:1:2:observer:4;3',
  'server.9=127.0.0.1:1:2;127.0.0.1:3:4',
  'server.9=[::1:1:2;3',
  'server.9=127.0.0.1:1:2|127.0.0.2:1:2;3',
  'server.9=127.0.0.1:1:2;3=4',
];
const LINES_BEYOND_LIMITS = [
  'server.999=127.0.0.1:1:2:observer;3',
  'server.-2=127.0.0.1:1:2:observer;3',
  'server.10=127.0.0.1:0:2:observer;3',
  'server.10=127.0.0.1:1:2:observer;0',
  'server.10=:1:2:observer;3',
];
const BAD_JOINERS = [
  ...BAD_LINES,
  'server.9=127.0.0.1:1:2',
  'server.8=192.0.2.1:1:2;3,server.9=192.0.2.1:2:4;5',
  'server.8=192.0.2.1:1:2;192.0.2.2:3,server.9=192.0.2.2:3:4;5',
];
const BAD_PROPERTIES = [
  ...BAD_LINES,
  'tickTime=1',
  'version=x',
  'weight.1=2',
  'weight.1=x',
  'group.7=1',
  'group.7=1:x',
];

/** `ports` are three unused ones for each of ABSENT. */
export function randomStep(prng: Prng, ports: readonly number[]): ReconfigStep {
  const isPermitted = prng.oneIn(2);
  const some = (sids: readonly number[], oneIn: number): number[] =>
    sids.filter(() => prng.oneIn(oneIn));
  const version = prng.pick([
    'any',
    'any',
    'any',
    'current',
    'current',
    'previous',
    'unknown',
  ] as const);
  const join = (parts: readonly unknown[]): string => parts.join(prng.pick([',', ',', ', ']));
  const dropped = isPermitted ? [] : some(RUNNING, 3);
  const absent = some(ABSENT, 3).map((sid) => absentServer(prng, sid, ports));
  const lines = absent.map(({ line }) => line);
  const exceedsLimits = !isPermitted && prng.oneIn(4);
  if (exceedsLimits) lines.push(prng.pick(LINES_BEYOND_LIMITS));
  if (prng.oneIn(2)) {
    const leaving: unknown[] = [...dropped, ...some([...ABSENT, 77], 2)];
    if (prng.oneIn(12)) leaving.push(prng.pick(['two', '1.0', '0x1', '+4', '-1']));
    lines.push(...some(RUNNING, 6).map((sid) => `<${sid}>`));
    while (!isPermitted && prng.oneIn(3)) lines.push(prng.pick(BAD_JOINERS));
    const change = {
      ...(prng.oneIn(5) ? {} : { joiningServers: join(lines) }),
      ...(prng.oneIn(5) ? {} : { leavingServers: join(leaving) }),
    };
    return { change, version, isPermitted, exceedsLimits };
  }
  const kept = RUNNING.filter((sid) => !dropped.includes(sid));
  lines.push(...kept.map((sid) => `<${sid}>`));
  const voters = [...kept, ...absent.filter(({ isVoter }) => isVoter).map(({ sid }) => sid)];
  // At most one fault: ZooKeeper reads the lines in the order of a hash table.
  if (!isPermitted && prng.oneIn(2)) lines.push(prng.pick(BAD_PROPERTIES));
  else if (voters.length > 1 && prng.oneIn(4)) lines.push(...hierarchy(prng, voters));
  else if (prng.oneIn(4)) lines.push(prng.pick(['version=1f', '# a comment', '']));
  const newMembers = lines.join(prng.pick([',', ', ', '\n']));
  return {
    change: { newMembers, ...(prng.oneIn(6) && { leavingServers: 'x' }) },
    version,
    isPermitted,
    exceedsLimits,
  };
}

function absentServer(prng: Prng, sid: number, ports: readonly number[]) {
  const [quorum, election, client] = ports.slice(3 * ABSENT.indexOf(sid));
  const role = prng.pick(['', ':participant', ':observer', ':Observer']);
  const clientAddress = prng.pick([`;${client}`, `;127.0.0.1:${client}`, `;0.0.0.0:${client}`]);
  const ending = prng.oneIn(12) ? role : `${role}${clientAddress}`;
  const line = `server.${sid}=127.0.0.1:${quorum}:${election}${ending}`;
  return { sid, line, isVoter: !/observer/i.test(role) };
}

/** Running servers keep a weight, so that the leader stays. */
function hierarchy(prng: Prng, voters: readonly number[]): string[] {
  const groups: number[][] = [[], [], []].slice(prng.below(3));
  for (const sid of voters) prng.pick(groups).push(sid);
  const weighted = voters.filter(() => prng.oneIn(2));
  const weightOf = (sid: number): number =>
    prng.below(3) + (RUNNING.includes(sid) || sid === voters[0] ? 1 : 0);
  return [
    ...groups.flatMap((sids, i) => (sids.length === 0 ? [] : `group.${i + 1}=${sids.join(':')}`)),
    ...weighted.map((sid) => `weight.${sid}=${weightOf(sid)}`),
  ];
}
