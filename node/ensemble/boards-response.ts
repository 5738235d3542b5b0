/**
 * Decodes the response to `brds`. The input is untrusted and may come from a later version or
 * another program: unknown values become null, and control characters are replaced.
 */

import type { BrdsResponse, VotersView } from '../admin/words/boards.ts';
import { type BoardFacts, parseBoardFacts } from '../core/boards/board-facts.ts';
import { BOARD_ROLES, type BoardView, HEALTHS } from '../core/boards/board-report.ts';
import { pickLinkProtection } from '../core/boards/cluster-tls.ts';
import type { CriticalDomain } from '../core/boards/domains.ts';
import { BRIDGE_STATES } from '../core/bridge-report.ts';
import { APACHE_SID_MAX } from '../core/tree/sessions/session-id-generator.ts';
import { isEnsembleIdText } from '../core/zab/identity.ts';
import { parseVoterList, type VoterList } from '../core/zab/voter-list.ts';
import type { IdConflict } from '../net/peer/election-identity.ts';
import type { RivalServer } from '../runtime/data-advice.ts';

const TEXT_MAX = 300;
/** Larger than TEXT_MAX, because a reason may list many servers. */
const REASON_MAX = 1000;
const PORT_MAX = 65_535;

/** Returns null if the text is not a `brds` response. */
export function decodeBoards(text: string): BrdsResponse | null {
  const { version, timeMs, hasGroups, hasVote, domains, voters, ...view } = parseObject(text);
  const { askedSid, leaderSid, boards, mayFail, waitsFor, otherKeySids, idConflicts } = view;
  const { ensembleId, foreignServers, splitBrain, previousIds, lastBackupSeconds: backedUp } = view;
  const lastBackupSeconds = decodeCount(backedUp);
  const { lethal, shared } = asObject(domains);
  const sid = decodeSid(askedSid);
  const atMs = decodeCount(timeMs);
  const views = decodeList(boards, decodeBoard);
  if (sid === null || atMs === null || !views.some((board) => board.sid === sid)) return null;
  return {
    version: decodeText(version),
    askedSid: sid,
    leaderSid: decodeSid(leaderSid),
    boards: views,
    mayFail: decodeCount(mayFail),
    timeMs: atMs,
    // Default to true (hierarchical quorums), because it is unsafe to assume a majority quorum.
    hasGroups: hasGroups !== false,
    hasVote: hasVote !== false,
    domains: {
      lethal: decodeList(lethal, decodeCriticalDomain),
      shared: decodeList(shared, (domain) => decodeText(domain) || null),
    },
    voters: decodeVoters(voters),
    ...decodeBridge(view),
    ...decodeReconfigurable(view),
    ...decodeReconfigured(view),
    ...decodeJournal(view),
    ...decodeRecovery(view),
    ...decodeRefusals(view),
    ...decodeSettings(view, 'settings'),
    ...decodeSettings(view, 'fingerprints'),
    ...(lastBackupSeconds === null ? {} : { lastBackupSeconds }),
    ...(waitsFor === undefined ? {} : { waitsFor: decodeText(waitsFor, REASON_MAX) }),
    ...(otherKeySids === undefined ? {} : { otherKeySids: decodeList(otherKeySids, decodeSid) }),
    ...(isEnsembleIdText(ensembleId) ? { ensembleId } : {}),
    ...(foreignServers === undefined
      ? {}
      : { foreignServers: decodeList(foreignServers, decodeForeignServer) }),
    ...(splitBrain === undefined
      ? {}
      : { splitBrain: decodeList(splitBrain, decodeForeignServer) }),
    ...(previousIds === undefined ? {} : { previousIds: decodeIds(previousIds) }),
    ...(idConflicts === undefined
      ? {}
      : { idConflicts: decodeList(idConflicts, decodeIdConflict) }),
  };
}

function decodeForeignServer(value: unknown): RivalServer | null {
  const { sid, ensembleId, relation } = asObject(value);
  const validSid = decodeSid(sid);
  if (validSid === null || !isEnsembleIdText(ensembleId)) return null;
  const isRelated = relation === 'successor' || relation === 'predecessor';
  return { sid: validSid, ensembleId, ...(isRelated && { relation }) };
}

function decodeIds(value: unknown): readonly string[] {
  return decodeList(value, (id) => (isEnsembleIdText(id) ? id : null));
}

/** Replaces control characters, including those that change the text direction. */
export function replaceControlCharacters(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}

type Fields = Readonly<Record<string, unknown>>;

function decodeBoard(value: unknown): BoardView | null {
  const { sid, host, clientPort, isObserver, role, health, ...rest } = asObject(value);
  const { reason, sinceMs, rejoinsAtMs, celsius, card, facts, behind, isSpare } = rest;
  const validSid = decodeSid(sid);
  if (validSid === null || decodeText(host) === '') return null;
  return {
    sid: validSid,
    host: decodeText(host),
    clientPort: decodeCount(clientPort, 1, PORT_MAX),
    isObserver: isObserver === true,
    role: BOARD_ROLES.find((known) => known === role) ?? null,
    health: HEALTHS.find((known) => known === health) ?? null,
    reason: decodeText(reason),
    sinceMs: decodeCount(sinceMs),
    ...(rejoinsAtMs === undefined ? {} : { rejoinsAtMs: decodeCount(rejoinsAtMs) }),
    celsius: typeof celsius === 'number' ? celsius : null,
    card: decodeText(card) || null,
    facts: decodeFacts(facts),
    ...pickLinkProtection(rest),
    behind: decodeCount(behind),
    isSpare: typeof isSpare === 'boolean' ? isSpare : null,
  };
}

function decodeBridge({ mqtt }: Fields): Pick<BrdsResponse, 'mqtt'> {
  const { state: name, reason, lag, resyncs } = asObject(mqtt);
  const state = BRIDGE_STATES.find((known) => known === name);
  if (state === undefined) return {};
  const counts = { lag: decodeCount(lag), resyncs: decodeCount(resyncs) ?? 0 };
  return { mqtt: { state, reason: decodeText(reason), ...counts } };
}

function decodeReconfigurable({ reconfigurable }: Fields): Pick<BrdsResponse, 'reconfigurable'> {
  if (reconfigurable === undefined) return {};
  const { quorumPort, electionPort, host } = asObject(reconfigurable);
  const port = (value: unknown): number => decodeCount(value, 1, PORT_MAX) ?? 0;
  const ports = { quorumPort: port(quorumPort), electionPort: port(electionPort) };
  return { reconfigurable: host === undefined ? ports : { ...ports, host: decodeText(host) } };
}

function decodeReconfigured({ reconfigured }: Fields): Pick<BrdsResponse, 'reconfigured'> {
  const { version, matchesFile, isMember } = asObject(reconfigured);
  if (typeof version !== 'string' || !/^[0-9a-f]{1,16}$/.test(version)) return {};
  return {
    reconfigured: { version, matchesFile: matchesFile === true, isMember: isMember === true },
  };
}

function decodeJournal({ journal }: Fields): Pick<BrdsResponse, 'journal'> {
  const { epoch: rawEpoch, zxid: rawZxid, isDiverged, isRestored } = asObject(journal);
  const [epoch, zxid] = [decodeCount(rawEpoch), decodeCount(rawZxid)];
  if (epoch === null || zxid === null) return {};
  return {
    journal: {
      epoch,
      zxid,
      isDiverged: isDiverged === true,
      ...(isRestored === true && { isRestored }),
    },
  };
}

function decodeRecovery({ recovery }: Fields): Pick<BrdsResponse, 'recovery'> {
  const { previousIds, zxid: rawZxid, founders, isPending, members } = asObject(recovery);
  const zxid = decodeCount(rawZxid);
  if (zxid === null || typeof members !== 'string') return {};
  return {
    recovery: {
      previousIds: decodeIds(previousIds),
      zxid,
      founders: decodeList(founders, decodeSid),
      isPending: isPending === true,
      members: members.split('\n').map(replaceControlCharacters).join('\n'),
    },
  };
}

function decodeRefusals({ refusals }: Fields): Pick<BrdsResponse, 'refusals'> {
  const texts = decodeList(refusals, (it) => decodeText(it, REASON_MAX) || null);
  return texts.length === 0 ? {} : { refusals: texts };
}

function decodeSettings(
  view: Fields,
  name: 'settings' | 'fingerprints',
): Pick<BrdsResponse, typeof name> {
  const entries = Object.entries(asObject(view[name])).filter(([key]) => /^[\w.]{1,80}$/.test(key));
  if (entries.length === 0) return {};
  return { [name]: Object.fromEntries(entries.map(([key, it]) => [key, decodeText(it)])) };
}

/** Older versions do not report the voters. */
function decodeVoters(value: unknown): VotersView {
  const { own, others, remembered } = asObject(value);
  return {
    own: decodeVoterList(own) ?? '',
    others: decodeList(others, (item) => {
      const { sid, voters } = asObject(item);
      const validSid = decodeSid(sid);
      const list = decodeVoterList(voters);
      return validSid === null || list === null ? null : { sid: validSid, voters: list };
    }),
    remembered: decodeList(remembered, decodeVoterList),
  };
}

function decodeVoterList(value: unknown): VoterList | null {
  return typeof value === 'string' && parseVoterList(value) !== null ? value : null;
}

function decodeFacts(value: unknown): BoardFacts {
  const facts = Object.entries(parseBoardFacts(value));
  return Object.fromEntries(facts.map(([name, text]) => [name, replaceControlCharacters(text)]));
}

function decodeCriticalDomain(value: unknown): CriticalDomain | null {
  const { domain, sids, remedy } = asObject(value);
  const servers = decodeList(sids, decodeSid);
  if (typeof domain !== 'string' || servers.length === 0) return null;
  return { domain: decodeText(domain), sids: servers, remedy: decodeText(remedy) };
}

function decodeIdConflict(value: unknown): IdConflict | null {
  const { sid, configured, from, isDuplicate } = asObject(value);
  const validSid = decodeSid(sid);
  if (validSid === null) return null;
  const addresses = { configured: decodeText(configured), from: decodeText(from) };
  return { sid: validSid, ...addresses, isDuplicate: isDuplicate === true };
}

function parseObject(text: string): Fields {
  try {
    return asObject(JSON.parse(text));
  } catch {
    return {};
  }
}

function asObject(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** Decodes at most one entry per possible sid. */
function decodeList<T>(value: unknown, decode: (item: unknown) => T | null): readonly T[] {
  const items: readonly unknown[] = Array.isArray(value) ? value.slice(0, APACHE_SID_MAX + 1) : [];
  return items.map(decode).filter((item) => item !== null);
}

function decodeCount(value: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): number | null {
  const isCount = typeof value === 'number' && Number.isInteger(value);
  return isCount && value >= min && value <= max ? value : null;
}

function decodeSid(value: unknown): number | null {
  return decodeCount(value, 0, APACHE_SID_MAX);
}

function decodeText(value: unknown, lengthMax = TEXT_MAX): string {
  return typeof value === 'string' ? replaceControlCharacters(value.slice(0, lengthMax)) : '';
}
