/**
 * Decodes the response to `brds`. The input is untrusted and may come from a later version or
 * another program: unknown values become null, and control characters are replaced.
 */
import type { BrdsResponse, VotersView } from '../../admin/words/boards.ts';
import { type BoardFacts, boardFactsOf } from '../../core/boards/board-facts.ts';
import { BOARD_ROLES, type BoardView, HEALTHS } from '../../core/boards/board-report.ts';
import type { CriticalDomain } from '../../core/boards/domains.ts';
import { BRIDGE_STATES } from '../../core/bridge-report.ts';
import { MEMBER_SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { isIdText } from '../../core/zab/identity.ts';
import { type VoterList, verifierOf } from '../../core/zab/voter-list.ts';
import type { IdConflict } from '../../net/peer/election-identity.ts';

const TEXT_MAX = 300;
/** A reason may list many servers. */
const REASON_MAX = 1000;
const PORT_MAX = 65_535;

/** Returns null if the text is not a `brds` response. */
export function decodeBoards(text: string): BrdsResponse | null {
  const { version, timeMs, hasGroups, hasVote, domains, voters, ...view } = parseObject(text);
  const { askedSid, leaderSid, boards, mayFail, waitsFor, otherKeySids, idConflicts } = view;
  const { ensembleId, foreignServers } = view;
  const { lethal, shared } = objectOf(domains);
  const sid = countOf(askedSid, 0, MEMBER_SID_MAX);
  const atMs = countOf(timeMs);
  const views = listOf(boards, boardOf);
  if (sid === null || atMs === null || !views.some((board) => board.sid === sid)) return null;
  return {
    version: textOf(version),
    askedSid: sid,
    leaderSid: countOf(leaderSid, 0, MEMBER_SID_MAX),
    boards: views,
    mayFail: countOf(mayFail),
    timeMs: atMs,
    // If `hasGroups` is missing, it is unsafe to assume a majority quorum.
    hasGroups: hasGroups !== false,
    hasVote: hasVote !== false,
    domains: {
      lethal: listOf(lethal, lethalOf),
      shared: listOf(shared, (domain) => textOf(domain) || null),
    },
    voters: votersOf(voters),
    ...bridgeOf(view),
    ...(waitsFor === undefined ? {} : { waitsFor: textOf(waitsFor, REASON_MAX) }),
    ...(otherKeySids === undefined
      ? {}
      : { otherKeySids: listOf(otherKeySids, (other) => countOf(other, 0, MEMBER_SID_MAX)) }),
    ...(isIdText(ensembleId) ? { ensembleId } : {}),
    ...(foreignServers === undefined ? {} : { foreignServers: listOf(foreignServers, foreignOf) }),
    ...(idConflicts === undefined ? {} : { idConflicts: listOf(idConflicts, idConflictOf) }),
  };
}

function foreignOf(value: unknown): { sid: number; ensembleId: string } | null {
  const { sid, ensembleId } = objectOf(value);
  const number = countOf(sid, 0, MEMBER_SID_MAX);
  return number === null || !isIdText(ensembleId) ? null : { sid: number, ensembleId };
}

/** Replaces control characters, including those that change the text direction. */
export function withoutControls(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}

type Fields = Readonly<Record<string, unknown>>;

function boardOf(value: unknown): BoardView | null {
  const { sid, host, clientPort, isObserver, role, health, ...rest } = objectOf(value);
  const { reason, sinceMs, rejoinsAtMs, celsius, card, facts, behind, isSpare } = rest;
  const number = countOf(sid, 0, MEMBER_SID_MAX);
  if (number === null || textOf(host) === '') return null;
  return {
    sid: number,
    host: textOf(host),
    clientPort: countOf(clientPort, 1, PORT_MAX),
    isObserver: isObserver === true,
    role: BOARD_ROLES.find((known) => known === role) ?? null,
    health: HEALTHS.find((known) => known === health) ?? null,
    reason: textOf(reason),
    sinceMs: countOf(sinceMs),
    ...(rejoinsAtMs === undefined ? {} : { rejoinsAtMs: countOf(rejoinsAtMs) }),
    celsius: typeof celsius === 'number' ? celsius : null,
    card: textOf(card) || null,
    facts: factsOf(facts),
    behind: countOf(behind),
    isSpare: typeof isSpare === 'boolean' ? isSpare : null,
  };
}

function bridgeOf({ mqtt }: Fields): Pick<BrdsResponse, 'mqtt'> {
  const { state: name, reason, lag, resyncs } = objectOf(mqtt);
  const state = BRIDGE_STATES.find((known) => known === name);
  if (state === undefined) return {};
  const counts = { lag: countOf(lag), resyncs: countOf(resyncs) ?? 0 };
  return { mqtt: { state, reason: textOf(reason), ...counts } };
}

/** Older versions do not report the voters. */
function votersOf(value: unknown): VotersView {
  const { own, others, remembered } = objectOf(value);
  return {
    own: voterListFrom(own) ?? '',
    others: listOf(others, (item) => {
      const { sid, voters } = objectOf(item);
      const number = countOf(sid, 0, MEMBER_SID_MAX);
      const list = voterListFrom(voters);
      return number === null || list === null ? null : { sid: number, voters: list };
    }),
    remembered: listOf(remembered, voterListFrom),
  };
}

function voterListFrom(value: unknown): VoterList | null {
  return typeof value === 'string' && verifierOf(value) !== null ? value : null;
}

function factsOf(value: unknown): BoardFacts {
  const facts = Object.entries(boardFactsOf(value));
  return Object.fromEntries(facts.map(([name, text]) => [name, withoutControls(text)]));
}

function lethalOf(value: unknown): CriticalDomain | null {
  const { domain, sids, remedy } = objectOf(value);
  const servers = listOf(sids, (sid) => countOf(sid, 0, MEMBER_SID_MAX));
  if (typeof domain !== 'string' || servers.length === 0) return null;
  return { domain: textOf(domain), sids: servers, remedy: textOf(remedy) };
}

function idConflictOf(value: unknown): IdConflict | null {
  const { sid, configured, from, isDuplicate } = objectOf(value);
  const number = countOf(sid, 0, MEMBER_SID_MAX);
  if (number === null) return null;
  const addresses = { configured: textOf(configured), from: textOf(from) };
  return { sid: number, ...addresses, isDuplicate: isDuplicate === true };
}

function parseObject(text: string): Fields {
  try {
    return objectOf(JSON.parse(text));
  } catch {
    return {};
  }
}

function objectOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** Decodes at most one entry per possible sid. */
function listOf<T>(value: unknown, decode: (item: unknown) => T | null): readonly T[] {
  const items: readonly unknown[] = Array.isArray(value) ? value.slice(0, MEMBER_SID_MAX + 1) : [];
  return items.map(decode).filter((item) => item !== null);
}

function countOf(value: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): number | null {
  const isCount = typeof value === 'number' && Number.isInteger(value);
  return isCount && value >= min && value <= max ? value : null;
}

function textOf(value: unknown, lengthMax = TEXT_MAX): string {
  return typeof value === 'string' ? withoutControls(value.slice(0, lengthMax)) : '';
}
