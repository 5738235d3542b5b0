/**
 * A voter list in the text form that peers compare, store and send: `1:2:3` for a simple majority,
 * or `1:2:3|4:5:6*2` for groups, where server 6 has weight 2. Servers are identified by sid, not by
 * address. Observers and zero-weight voters are omitted.
 */
import { createQuorumVerifier, type QuorumLayout, type QuorumVerifier } from './quorum-verifier.ts';

export type VoterList = string;

const LIST = /^\d{1,3}(\*\d{1,7})?([:|]\d{1,3}(\*\d{1,7})?)*$/;
const SERVER_LINE = /^server\.(\d+)=([^;]*)/;
const GROUP_LINE = /^group\.(\d+)=(.*)$/;
const WEIGHT_LINE = /^weight\.(\d+)=(\d+)$/;
const VERSION_LINE = /^version=([0-9a-f]{1,13})$/m;

export function formatVoters(list: VoterList): string {
  return list.replaceAll(':', ', ').replaceAll('|', ' | ');
}

export function voterListOf(verifier: QuorumVerifier): VoterList {
  const groups = verifier.groups.map(({ members }) =>
    [...members]
      .sort((a, b) => a - b)
      .flatMap((sid) => {
        const weight = verifier.weightOf(sid);
        if (weight === 0) return [];
        return weight === 1 ? String(sid) : `${sid}*${weight}`;
      })
      .join(':'),
  );
  return groups.sort().join('|');
}

/** The quorum rule of a list, or null if the text is invalid. */
export function parseVoterList(list: VoterList): QuorumVerifier | null {
  if (!LIST.test(list)) return null;
  const groups = new Map<number, number[]>();
  const weights = new Map<number, number>();
  for (const [index, text] of list.split('|').entries()) {
    const members = text.split(':').map((member) => {
      const [sid = '', weight = '1'] = member.split('*');
      weights.set(Number(sid), Number(weight));
      return Number(sid);
    });
    groups.set(index, members);
  }
  return tryCreateVerifier({ groups, weights, participants: weights.keys() });
}

/** The voters in a configuration that a peer sent, or null if it has none. */
export function voterListFromConfig(configText: string): VoterList | null {
  const participants = new Set<number>();
  const groups = new Map<number, number[]>();
  const weights = new Map<number, number>();
  for (const line of configText.split('\n')) {
    const [, server, address = ''] = SERVER_LINE.exec(line) ?? [];
    if (server !== undefined && !/:observer$/i.test(address)) participants.add(Number(server));
    const [, group, members = ''] = GROUP_LINE.exec(line) ?? [];
    if (group !== undefined) groups.set(Number(group), members.split(':').map(Number));
    const [, sid, weight] = WEIGHT_LINE.exec(line) ?? [];
    if (sid !== undefined) weights.set(Number(sid), Number(weight));
  }
  const verifier = tryCreateVerifier({ participants, groups, weights });
  return verifier === null ? null : voterListOf(verifier);
}

export function parseConfigVersion(configText: string): number {
  return Number.parseInt(VERSION_LINE.exec(configText)?.[1] ?? '0', 16);
}

export function withVersion(configText: string, version: number): string {
  return configText.replace(VERSION_LINE, `version=${version.toString(16)}`);
}

/** Returns null for an invalid layout, because the input is untrusted. */
function tryCreateVerifier(
  layout: Pick<QuorumLayout, 'participants' | 'groups' | 'weights'>,
): QuorumVerifier | null {
  try {
    return createQuorumVerifier({ ...layout, version: 0, observers: [] });
  } catch {
    return null;
  }
}
