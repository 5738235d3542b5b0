/**
 * Decodes the response to `brds`. The input is untrusted and may come from a later version or
 * another program: unknown values become null, and control characters are replaced.
 */

import {
  fieldsOf,
  integerOf,
  itemsOf,
  type JsonObject,
  parseFields,
  textOf,
} from '../../common/formats/json.ts';
import { pickBoardDetails } from '../../core/boards/board-details.ts';
import { type BoardFacts, parseBoardFacts } from '../../core/boards/board-facts.ts';
import type { Advice } from '../../core/boards/board-format.ts';
import { BOARD_ROLES, type BoardView, HEALTHS } from '../../core/boards/board-report.ts';
import type { CriticalDomain } from '../../core/boards/domains.ts';
import type { Step } from '../../core/boards/remedy.ts';
import { DATA_STATES, RESTART_OUTCOMES } from '../../core/boards/self-care.ts';
import { BRIDGE_STATES, parseRetained } from '../../core/bridge-report.ts';
import { replaceControlCharacters } from '../../core/printable.ts';
import { APACHE_SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { AWAITING_ALL_SERVERS } from '../../core/zab/amnesia.ts';
import { isEnsembleIdText } from '../../core/zab/identity.ts';
import { parseVoterList, type VoterList } from '../../core/zab/voter-list.ts';
import type { BrdsResponse, VotersView } from '../admin/words/boards.ts';
import type { IdConflict } from '../net/peer/election-identity.ts';
import type { RivalServer } from '../runtime/data-advice.ts';

const TEXT_MAX = 300;
/** Larger than TEXT_MAX, because a reason may list many servers. */
const REASON_MAX = 1000;
const PORT_MAX = 65_535;
const OLDER_OBSTACLE = /^(?<reason>this server's data [^;]*); (?<remedy>.*)/;

/** Returns null if the text is not a `brds` response. */
export function decodeBoards(text: string): BrdsResponse | null {
  const { version, timeMs, hasGroups, hasVote, domains, voters, ...view } = parseFields(text);
  const { askedSid, leaderSid, boards, mayFail, otherKeySids, idConflicts } = view;
  const { ensembleId, foreignServers, splitBrain, previousIds, lastBackupSeconds: backedUp } = view;
  const { keyTestedSids: tested, isFromBackup, isExpectedElsewhere } = view;
  const { lastExternalBackupSeconds: backedUpExternally } = view;
  const lastBackupSeconds = integerOf(backedUp);
  const lastExternalBackupSeconds = integerOf(backedUpExternally);
  const { lethal, shared } = fieldsOf(domains);
  const sid = decodeSid(askedSid);
  const atMs = integerOf(timeMs);
  const views = decodeList(boards, decodeBoard);
  if (sid === null || atMs === null || !views.some((board) => board.sid === sid)) return null;
  return {
    version: decodeText(version),
    askedSid: sid,
    leaderSid: decodeSid(leaderSid),
    boards: views,
    mayFail: integerOf(mayFail),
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
    ...decodeData(view),
    ...decodeHeartbeat(view),
    ...decodeAutomaticVoters(view),
    ...decodeSettings(view, 'settings'),
    ...decodeSettings(view, 'fingerprints'),
    ...decodeSettings(view, 'lines'),
    ...(lastBackupSeconds === null ? {} : { lastBackupSeconds }),
    ...(lastExternalBackupSeconds === null ? {} : { lastExternalBackupSeconds }),
    ...decodeWait(view),
    ...decodeSite(view),
    ...decodeTree(view),
    ...decodeSequences(view),
    ...(otherKeySids === undefined ? {} : { otherKeySids: decodeList(otherKeySids, decodeSid) }),
    ...(tested === undefined ? {} : { keyTestedSids: decodeList(tested, decodeSid) }),
    ...(isEnsembleIdText(ensembleId) ? { ensembleId } : {}),
    ...(foreignServers === undefined
      ? {}
      : { foreignServers: decodeList(foreignServers, decodeForeignServer) }),
    ...(splitBrain === undefined
      ? {}
      : { splitBrain: decodeList(splitBrain, decodeForeignServer) }),
    ...(previousIds === undefined ? {} : { previousIds: decodeIds(previousIds) }),
    ...(isFromBackup === true && { isFromBackup }),
    ...(isExpectedElsewhere === true && { isExpectedElsewhere }),
    ...(idConflicts === undefined
      ? {}
      : { idConflicts: decodeList(idConflicts, decodeIdConflict) }),
  };
}

function decodeForeignServer(value: unknown): RivalServer | null {
  const { sid, ensembleId, relation } = fieldsOf(value);
  const validSid = decodeSid(sid);
  if (validSid === null || !isEnsembleIdText(ensembleId)) return null;
  const isRelated = relation === 'successor' || relation === 'predecessor';
  return { sid: validSid, ensembleId, ...(isRelated && { relation }) };
}

function decodeIds(value: unknown): readonly string[] {
  return decodeList(value, (id) => (isEnsembleIdText(id) ? id : null));
}

function decodeBoard(value: unknown): BoardView | null {
  const { sid, host, clientHost, clientPort, isObserver, role, health, ...rest } = fieldsOf(value);
  const { reason, sinceMs, rejoinsAtMs, celsius, card, facts, behind, isSpare } = rest;
  const validSid = decodeSid(sid);
  if (validSid === null || decodeText(host) === '') return null;
  return {
    sid: validSid,
    host: decodeText(host),
    ...(decodeText(clientHost) !== '' && { clientHost: decodeText(clientHost) }),
    clientPort: integerOf(clientPort, 1, PORT_MAX),
    isObserver: isObserver === true,
    role: BOARD_ROLES.find((known) => known === role) ?? null,
    health: HEALTHS.find((known) => known === health) ?? null,
    reason: decodeText(reason),
    sinceMs: integerOf(sinceMs),
    ...(rejoinsAtMs === undefined ? {} : { rejoinsAtMs: integerOf(rejoinsAtMs) }),
    celsius: typeof celsius === 'number' ? celsius : null,
    card: decodeText(card) || null,
    facts: decodeFacts(facts),
    ...pickBoardDetails(rest),
    ...decodeDomains(rest),
    behind: integerOf(behind),
    isSpare: typeof isSpare === 'boolean' ? isSpare : null,
  };
}

function decodeDomains({ domains }: JsonObject): Pick<BoardView, 'domains'> {
  const entries = Object.entries(fieldsOf(domains)).map((entry) => entry.map(decodeText));
  return entries.length === 0 ? {} : { domains: Object.fromEntries(entries) };
}

function decodeBridge({ mqtt }: JsonObject): Pick<BrdsResponse, 'mqtt'> {
  const { state: name, reason, lag, resyncs, retained } = fieldsOf(mqtt);
  const state = BRIDGE_STATES.find((known) => known === name);
  if (state === undefined) return {};
  const counts = { lag: integerOf(lag), resyncs: integerOf(resyncs) ?? 0 };
  return {
    mqtt: { state, reason: decodeText(reason), ...counts, ...parseRetained(retained, decodeText) },
  };
}

function decodeReconfigurable({
  reconfigurable,
}: JsonObject): Pick<BrdsResponse, 'reconfigurable'> {
  if (reconfigurable === undefined) return {};
  const { quorumPort, electionPort, host } = fieldsOf(reconfigurable);
  const port = (value: unknown): number => integerOf(value, 1, PORT_MAX) ?? 0;
  const ports = { quorumPort: port(quorumPort), electionPort: port(electionPort) };
  return { reconfigurable: host === undefined ? ports : { ...ports, host: decodeText(host) } };
}

function decodeReconfigured({ reconfigured }: JsonObject): Pick<BrdsResponse, 'reconfigured'> {
  const { version, matchesFile, isMember } = fieldsOf(reconfigured);
  if (typeof version !== 'string' || !/^[0-9a-f]{1,16}$/.test(version)) return {};
  return {
    reconfigured: { version, matchesFile: matchesFile === true, isMember: isMember === true },
  };
}

function decodeJournal({ journal }: JsonObject): Pick<BrdsResponse, 'journal'> {
  const { epoch: rawEpoch, zxid: rawZxid, isDiverged, isRestored, isOldCopy } = fieldsOf(journal);
  const [epoch, zxid] = [integerOf(rawEpoch), integerOf(rawZxid)];
  if (epoch === null || zxid === null) return {};
  return {
    journal: {
      epoch,
      zxid,
      isDiverged: isDiverged === true,
      ...(isRestored === true && { isRestored }),
      ...(isOldCopy === true && { isOldCopy }),
    },
  };
}

function decodeRecovery({ recovery }: JsonObject): Pick<BrdsResponse, 'recovery'> {
  const { previousIds, zxid: rawZxid, founders, isPending, members } = fieldsOf(recovery);
  const zxid = integerOf(rawZxid);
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

function decodeData({ data }: JsonObject): Pick<BrdsResponse, 'data'> {
  const { state: name, reason, repairs, scrubs, onRestart: outcome } = fieldsOf(data);
  const onRestart = RESTART_OUTCOMES.find((it) => it === outcome);
  const state = DATA_STATES.find((known) => known === name);
  if (state === undefined) return {};
  const counts = { repairs: integerOf(repairs) ?? 0, scrubs: integerOf(scrubs) ?? 0 };
  return {
    data: { state, reason: textOf(reason, REASON_MAX), ...(onRestart && { onRestart }), ...counts },
  };
}

function decodeHeartbeat({ heartbeat }: JsonObject): Pick<BrdsResponse, 'heartbeat'> {
  const { timeoutMs: rawMs, reason } = fieldsOf(heartbeat);
  const timeoutMs = integerOf(rawMs);
  return timeoutMs === null ? {} : { heartbeat: { timeoutMs, reason: decodeText(reason) } };
}

function decodeAutomaticVoters({
  automaticVoters,
}: JsonObject): Pick<BrdsResponse, 'automaticVoters'> {
  const { max: rawMax, standbys, waitsFor, lastChange } = fieldsOf(automaticVoters);
  const { text, agoMs: rawAgoMs } = fieldsOf(lastChange);
  const [max, agoMs] = [integerOf(rawMax), integerOf(rawAgoMs)];
  if (max === null) return {};
  return {
    automaticVoters: {
      max,
      standbys: decodeList(standbys, decodeSid),
      waitsFor: textOf(waitsFor, REASON_MAX),
      lastChange: agoMs === null ? null : { text: textOf(text, REASON_MAX), agoMs },
    },
  };
}

/** Up to 0.5.0, only the text says what a server waits for. */
function decodeWait({ waitsFor: text, obstacle, isFounding }: JsonObject): Partial<BrdsResponse> {
  if (text === undefined) return {};
  const waitsFor = textOf(text, REASON_MAX);
  const isOlder = isFounding === undefined;
  const parts = fieldsOf(isOlder ? OLDER_OBSTACLE.exec(waitsFor)?.groups : obstacle);
  const [reason, remedy] = ['reason', 'remedy'].map((name) => textOf(parts[name], REASON_MAX));
  return {
    waitsFor,
    isFounding: isOlder ? waitsFor.includes(AWAITING_ALL_SERVERS) : isFounding === true,
    ...(reason && remedy && { obstacle: { reason, remedy, ...decodeSteps(parts) } }),
  };
}

function decodeSteps({ steps }: JsonObject): Pick<Advice, 'steps'> {
  const decoded = decodeList(steps, (step): Step => {
    const { text, board: place, command } = fieldsOf(step);
    const board = place === 'each' || place === 'member' ? place : decodeSid(place);
    return {
      text: textOf(text, REASON_MAX),
      ...(board !== null && { board }),
      ...(command !== undefined && { command: textOf(command, REASON_MAX) }),
    };
  });
  return decoded.length === 0 ? {} : { steps: decoded };
}

/** Up to 0.5.0, only the texts name the servers. */
function decodeRefusals({ refusals, refusedSids }: JsonObject): Partial<BrdsResponse> {
  const texts = decodeList(refusals, (it) => textOf(it, REASON_MAX) || null);
  const sids = refusedSids ?? texts.flatMap((it) => it.split(':')[0]?.match(/\d+/g)?.map(Number));
  return texts.length === 0 ? {} : { refusals: texts, refusedSids: decodeList(sids, decodeSid) };
}

function decodeSite({ site }: JsonObject): Pick<BrdsResponse, 'site'> {
  const { file, installation: name, isFromUp } = fieldsOf(site);
  const installation = (['init', 'ansible', 'manual'] as const).find((it) => it === name);
  return installation
    ? { site: { file: decodeText(file), installation, ...(isFromUp === true && { isFromUp }) } }
    : {};
}

function decodeTree({ tree }: JsonObject): Pick<BrdsResponse, 'tree'> {
  const [bytes, bytesMax, copyBytesMax] = ['bytes', 'bytesMax', 'copyBytesMax'].map((name) =>
    integerOf(fieldsOf(tree)[name]),
  );
  return bytes && bytesMax
    ? { tree: { bytes, bytesMax, ...(copyBytesMax && { copyBytesMax }) } }
    : {};
}

function decodeSequences({ sequences }: JsonObject): Pick<BrdsResponse, 'sequences'> {
  const { parents: count, numbersLeft: left } = fieldsOf(sequences);
  const [parents, numbersLeft] = [integerOf(count), integerOf(left)];
  return parents && numbersLeft !== null ? { sequences: { parents, numbersLeft } } : {};
}

function decodeSettings(
  view: JsonObject,
  name: 'settings' | 'fingerprints' | 'lines',
): Pick<BrdsResponse, typeof name> {
  const entries = Object.entries(fieldsOf(view[name])).filter(([key]) => /^[\w.]{1,80}$/.test(key));
  if (entries.length === 0) return {};
  return { [name]: Object.fromEntries(entries.map(([key, it]) => [key, decodeText(it)])) };
}

/** Older versions do not report the voters. */
function decodeVoters(value: unknown): VotersView {
  const { own, others, remembered } = fieldsOf(value);
  return {
    own: decodeVoterList(own) ?? '',
    others: decodeList(others, (item) => {
      const { sid, voters } = fieldsOf(item);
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
  const { domain, sids, remedy } = fieldsOf(value);
  const servers = decodeList(sids, decodeSid);
  if (typeof domain !== 'string' || servers.length === 0) return null;
  return { domain: decodeText(domain), sids: servers, remedy: decodeText(remedy) };
}

function decodeIdConflict(value: unknown): IdConflict | null {
  const { sid, configured, from, isDuplicate } = fieldsOf(value);
  const validSid = decodeSid(sid);
  if (validSid === null) return null;
  const addresses = { configured: decodeText(configured), from: decodeText(from) };
  return { sid: validSid, ...addresses, isDuplicate: isDuplicate === true };
}

/** Decodes at most one entry per possible sid. */
function decodeList<T>(value: unknown, decode: (item: unknown) => T | null): readonly T[] {
  return itemsOf(value, APACHE_SID_MAX + 1)
    .map(decode)
    .filter((item) => item !== null);
}

function decodeSid(value: unknown): number | null {
  return integerOf(value, 0, APACHE_SID_MAX);
}

function decodeText(value: unknown): string {
  return textOf(value, TEXT_MAX);
}
