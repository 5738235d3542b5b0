/** The text output of `picket status`: a headline, a table of the boards, and notes. */

import { parseSrvr } from '../../client/srvr-response.ts';
import { findSimilarDomains } from '../../config/keys/domain-keys.ts';
import {
  formatAge,
  formatHeartbeatTimeout,
  formatVolatileStorage,
  toleranceText,
} from '../../core/boards/board-format.ts';
import { type BoardRole, isServingRole } from '../../core/boards/board-report.ts';
import { CLUSTER_TLS_STAGES } from '../../core/boards/cluster-tls.ts';
import {
  formatCriticalDomain,
  formatServers,
  formatSharedDomain,
} from '../../core/boards/domains.ts';
import { formatFailoverRisk } from '../../core/boards/failover-risks.ts';
import { formatRestartRisk, formatVoterStatus } from '../../core/boards/self-care-format.ts';
import { formatExpiry } from '../../core/certificate-expiry.ts';
import { AWAITING_ALL_SERVERS } from '../../core/zab/amnesia.ts';
import { majorityVerifier } from '../../core/zab/quorum-verifier.ts';
import { formatVoters, parseVoterList, type VoterList } from '../../core/zab/voter-list.ts';
import { bridgeNotes, hasBridgeProblem } from '../../ensemble/bridge-status.ts';
import type { BoardStatus, EnsembleStatus } from '../../ensemble/ensemble-status.ts';
import { explainLostQuorum } from '../../ensemble/lost-quorum.ts';
import { isMisledByOutsider, isStoppedOldCopy } from '../../ensemble/outsiders.ts';
import { reportedDomains } from '../../ensemble/reported-members.ts';
import { formatIdConflict } from '../../net/peer/election-identity.ts';
import { OLD_COPY } from '../../replica/start-decision.ts';
import {
  EXPECTED_ELSEWHERE,
  explainRecovery,
  explainSplitBrain,
  NEWCOMER_REMEDY,
} from '../../runtime/data-advice.ts';

const COLUMNS_MAX = 80;
const GAP = '  ';
const NO_VALUE = '–';
const UNKNOWN = 'unknown';
const HEADER = ['server', 'host', 'role', 'health', 'temp', 'lag', 'disk'] as const;
const HOST_COLUMN = 1;
/** Host names are never truncated below this width. */
const HOST_WIDTH_MIN = 12;
const INDENT = ' '.repeat('server'.length + GAP.length);
const ABSENT_ROLES: ReadonlySet<BoardRole | null> = new Set(['offline', 'waiting', null]);

/** `askedSid` is the queried server. `showsHardware` adds each board's hardware details. */
export function statusLines(
  status: EnsembleStatus,
  askedSid: number,
  showsHardware = false,
): string[] {
  const notes = [...generateNotes(status, askedSid)].flatMap((note) => wrapText(note, ''));
  return [
    ...wrapText(formatHeadline(status), ''),
    '',
    ...formatTable(status.boards, showsHardware),
    ...(notes.length === 0 ? [] : ['', ...notes]),
  ];
}

/** The output for a server that supports only `srvr`: ZooKeeper or an older Picket. */
export function srvrStatusLines(server: string, lines: readonly string[]): string[] {
  const { kind, software } = parseSrvr(lines.join('\n'));
  if (kind === 'refused') {
    return [`${server} rejects srvr: add srvr to its 4lw.commands.whitelist.`];
  }
  const name = software && `${software.product} ${software.version}`;
  return [
    `${server} runs ${name ?? 'Apache ZooKeeper or an earlier Picket'}.`,
    'It does not report board health: query a server that runs this version of Picket.',
    'Its response to srvr:',
    '',
    ...lines,
  ];
}

function formatHeadline(status: EnsembleStatus): string {
  const { state, leaderSid, mayFail } = status;
  const { own, others, remembered } = status.voters;
  if (status.splitBrain !== undefined) {
    const { reason, remedy } = explainSplitBrain(status.ensembleId, status.splitBrain);
    return `Unhealthy. There is a ${reason}; ${remedy}.`;
  }
  if (leaderSid === null && isStoppedOldCopy(status))
    return `Unhealthy. This server has stopped serving, because its ${OLD_COPY}.`;
  if (leaderSid === null && remembered.some((list) => list !== own)) {
    return (
      'Unhealthy. This server has no leader, and the voters in its zoo.cfg differ from its ' +
      'last known voters.'
    );
  }
  if (leaderSid === null && others.length > 0 && status.reconfigured === undefined) {
    return (
      'Unhealthy. This server has no leader, and the servers have different voters in their ' +
      'zoo.cfg.'
    );
  }
  if (leaderSid === null && status.foreignServers !== undefined) {
    return 'Unhealthy. No leader: the servers hold the data of different ensembles.';
  }
  if (leaderSid === null)
    return `Unhealthy. No leader, so writes are unavailable. ${describeQuorum(status)}`;
  const tolerance = mayFail === null ? '' : ` ${toleranceText(mayFail)}`;
  const summary = `Leader: server ${leaderSid}.${tolerance}`;
  if (state !== 'well') return `Degraded. ${summary}`;
  const bridge = hasBridgeProblem(status.mqtt) ? ' The MQTT bridge needs attention.' : '';
  const expiry = status.expiringCertificates ? ' A certificate needs renewal.' : '';
  const isVolatile = status.boards.some((it) => it.volatileStorage);
  const storage = isVolatile ? ' A power loss would erase data.' : '';
  const sensor = status.boards.some((it) => it.sensorProblem) ? ' A sensor needs attention.' : '';
  return `Healthy. ${summary}${storage}${sensor}${bridge}${expiry}`;
}

/** Describes what is missing for an election. */
function describeQuorum({ boards, hasGroups, waitsFor }: EnsembleStatus): string {
  const voters = boards.filter(({ isObserver }) => !isObserver);
  const onlineCount = voters.filter(({ role }) => !ABSENT_ROLES.has(role)).length;
  const verb = onlineCount === 1 ? 'is' : 'are';
  const online = `${onlineCount} of ${voters.length} voters ${verb} online`;
  const unchecked = voters.filter((it) => it.role === null && it.lookupProblem).length;
  if (unchecked > 0) return `${online}; ${unchecked} could not be checked.`;
  if (hasGroups || voters.length === 0 || waitsFor?.includes(AWAITING_ALL_SERVERS))
    return `${online}.`;
  const missingCount = majorityVerifier(voters.map(({ sid }) => sid)).quorumSize - onlineCount;
  if (missingCount > 0) return `${online}; a quorum needs ${missingCount} more.`;
  if (voters.some((it) => it.dataProblem)) return `${online}, but some have damaged data.`;
  if (voters.some((it) => it.catchUp)) return `${online}, but some are catching up.`;
  return `${online} and electing a leader.`;
}

function formatTable(boards: readonly BoardStatus[], showsHardware: boolean): string[] {
  const rows = [HEADER, ...boards.map(formatCells)];
  const widths = HEADER.map((_, column) => {
    return Math.max(...rows.map((cells) => (cells[column] ?? '').length));
  });
  const excess = widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length) - COLUMNS_MAX;
  const host = widths[HOST_COLUMN] ?? 0;
  widths[HOST_COLUMN] = Math.min(host, Math.max(HOST_WIDTH_MIN, host - excess));
  return rows.flatMap((cells, row) => {
    const padded = cells.map((cell, column) => fitToWidth(cell, widths[column] ?? 0));
    const line = fitToWidth(padded.join(GAP).trimEnd(), COLUMNS_MAX).trimEnd();
    const board = boards[row - 1];
    if (board === undefined) return [line];
    const lookup = board.lookupProblem ? wrapText(board.lookupProblem, INDENT) : [];
    return [line, ...reasonLines(board), ...lookup, ...(showsHardware ? hardwareLines(board) : [])];
  });
}

function formatCells(board: BoardStatus): readonly string[] {
  const { sid, host, role, celsius, behind, card } = board;
  const health = board.dataProblem && board.health === 'sound' ? 'damaged' : board.health;
  return [
    String(sid),
    host,
    role ?? UNKNOWN,
    health === 'sound' ? 'healthy' : (health ?? (role === 'offline' ? NO_VALUE : UNKNOWN)),
    celsius === null ? NO_VALUE : `${Math.round(celsius)} °C`,
    behind === null ? NO_VALUE : String(behind),
    card ?? NO_VALUE,
  ];
}

/** Why a board is unhealthy, and for how long. */
function reasonLines({ reason, forMs, health, rejoinsInMs, catchUp }: BoardStatus): string[] {
  if (catchUp !== undefined) return wrapText(catchUp, INDENT);
  if (health === 'sound' || (reason === '' && forMs === null)) return [];
  const duration = forMs === null ? '' : `for ${formatAge(forMs)}`;
  if (reason === '') return wrapText(`unreachable ${duration}`, INDENT);
  if (duration === '') return wrapText(reason, INDENT);
  // If a failed server did not respond, the reason and the time come from its dying gasp.
  if (health === 'failed' && rejoinsInMs === undefined && forMs !== null) {
    return wrapText(`stopped ${formatAge(forMs)} ago: ${reason}`, INDENT);
  }
  const reasonText = wrapText(`${reason} (${duration})`, INDENT);
  if (typeof rejoinsInMs !== 'number') return reasonText;
  return [...reasonText, `${INDENT}rejoins in ${formatAge(rejoinsInMs)}`];
}

function hardwareLines({ facts, role }: BoardStatus): string[] {
  const lines = Object.values(facts).flatMap((fact) => wrapText(fact, INDENT));
  const hasHostAgent = Object.keys(facts).some((name) => name !== 'supply');
  if (hasHostAgent || role === 'offline') return lines;
  const note = 'no hardware details: no host agent is running on this board';
  return [...lines, ...wrapText(note, INDENT)];
}

function* generateNotes(status: EnsembleStatus, askedSid: number): Generator<string> {
  const { toldBySid, boards, domains, waitsFor, otherKeySids } = status;
  if (toldBySid !== askedSid) {
    const asked = boards.find(({ sid }) => sid === askedSid);
    const state = asked?.catchUp && isServingRole(asked.role) ? 'is catching up' : 'has no leader';
    yield `The queried server ${askedSid} ${state}; this view is from server ${toldBySid}.`;
  }
  const { outsiders = [] } = status;
  for (const { reason, remedy } of outsiders) yield endSentence(`Warning: ${reason}; ${remedy}`);
  const lostQuorum = [...lostQuorumNotes(status)];
  const isExplained = lostQuorum.length > 0 && outsiders.length > 0;
  if (waitsFor !== undefined && !(isExplained && isMisledByOutsider(waitsFor))) {
    yield `Server ${askedSid} is not serving: ${endSentence(waitsFor)}`;
  }
  yield* lostQuorum;
  const unreported = boards.filter(
    (it) => it.health === null && it.role !== 'offline' && !it.lookupProblem,
  );
  for (const isServing of [true, false]) {
    const sids = unreported
      .filter(({ role }) => isServingRole(role) === isServing)
      .map(({ sid }) => sid);
    const reason = isServing
      ? 'Apache ZooKeeper and earlier versions of Picket do not report it'
      : `no leader has reported it to server ${toldBySid}; use --server to query it directly`;
    if (sids.length > 0) yield `The health of ${formatServers(sids)} is unknown: ${reason}.`;
  }
  for (const {
    sid,
    failoverRisk,
    volatileStorage,
    dataProblem,
    onRestart,
    sensorProblem,
  } of boards) {
    if (dataProblem && !(sid === askedSid && waitsFor?.includes(dataProblem)))
      yield `Warning: server ${sid}: ${dataProblem}.`;
    if (onRestart) yield `Warning: ${formatRestartRisk(sid, onRestart)}.`;
    if (volatileStorage)
      yield `Warning: ${formatVolatileStorage(`the data of server ${sid}`, volatileStorage)}.`;
    if (sensorProblem) yield `Warning: server ${sid}: ${sensorProblem}.`;
    if (failoverRisk) yield `Warning: ${formatFailoverRisk(sid, failoverRisk)}.`;
  }
  if (status.isExpectedElsewhere) yield `Warning: ${EXPECTED_ELSEWHERE}; ${NEWCOMER_REMEDY}.`;
  if (status.heartbeat) yield formatHeartbeatTimeout(status.heartbeat);
  yield* encryptionNotes(boards);
  if (otherKeySids !== undefined) {
    const serverPair = `between server ${askedSid} and ${formatServers(otherKeySids)}`;
    yield `Warning: the cluster key differs ${serverPair}: see picket.cluster.keyFile.`;
  }
  for (const server of status.splitBrain ? [] : (status.foreignServers ?? [])) {
    const { sid, ensembleId } = server;
    // The note on why the queried server is not serving already covers these cases.
    if (sid === askedSid || status.leaderSid === null) continue;
    if (outsiders.some((it) => it.sid === sid)) continue;
    const recovery = explainRecovery(server);
    if (recovery !== null) {
      yield `Warning: ${recovery.reason}; ${recovery.remedy}`;
      continue;
    }
    const ids = `${ensembleId}, not ${status.ensembleId}`;
    const problem = `server ${sid} is ignored, because it holds the data of ensemble ${ids}`;
    const remedy = 'To keep that data and let the server join empty, stop it and run on its board';
    yield `Warning: ${problem}. ${remedy}: picket set-aside ZOO.CFG`;
  }
  for (const conflict of status.idConflicts ?? []) yield `Warning: ${formatIdConflict(conflict)}.`;
  for (const { sid, key, subject, expiresInMs } of status.expiringCertificates ?? []) {
    const certificate = `the certificate ${subject} in ${key} of server ${sid}`;
    yield `Warning: ${certificate} ${formatExpiry(expiresInMs)}: ` +
      'see docs/operate/tls.md, "Renewal".';
  }
  if (status.automaticVoters) yield* formatVoterStatus(status.automaticVoters, boards);
  yield* voterNotes(status, askedSid);
  yield* bridgeNotes(status.mqtt, status.leaderSid);
  for (const domain of domains.lethal) yield `Warning: ${formatCriticalDomain(domain)}.`;
  for (const { text } of findSimilarDomains(reportedDomains(boards))) yield `Warning: ${text}.`;
  for (const domain of domains.shared) yield `Note: ${formatSharedDomain(domain)}.`;
}

/** A period would be copied along with a command. */
function endSentence(text: string): string {
  return /: picket [^;]*$/.test(text) ? text : `${text}.`;
}

function* lostQuorumNotes(status: EnsembleStatus): Generator<string> {
  const { leaderSid, boards, hasGroups, waitsFor, foreignServers, splitBrain } = status;
  if (leaderSid !== null || hasGroups || foreignServers || splitBrain) return;
  if (waitsFor?.includes(AWAITING_ALL_SERVERS)) return;
  // A recovery must not start from this board.
  if (isStoppedOldCopy(status)) return;
  const voters = boards.filter(({ isObserver }) => !isObserver);
  const lost = explainLostQuorum(
    voters.map(({ sid }) => sid),
    voters.filter(({ role }) => role === 'offline').map(({ sid }) => sid),
    status.outsiders?.map(({ sid }) => sid),
  );
  if (lost === null) return;
  yield `To restore the quorum, ${lost.restart}.`;
  yield `If that is impossible, ${lost.recovery} ZOO.CFG`;
}

/** Nothing is printed for an ensemble that uses no TLS between its servers. */
function* encryptionNotes(boards: readonly BoardStatus[]): Generator<string> {
  const sidsWhere = (isMatch: (board: BoardStatus) => boolean): number[] =>
    boards.filter(isMatch).map(({ sid }) => sid);
  const format = (sids: readonly number[]): string =>
    sids.length === boards.length ? 'all servers' : formatServers(sids);
  const encrypted = sidsWhere(({ isEncrypted }) => isEncrypted === true);
  const plain = sidsWhere(({ isEncrypted }) => isEncrypted === false);
  const hasStage = boards.some(({ clusterTls = 'off' }) => clusterTls !== 'off');
  if (!hasStage && encrypted.length === 0) return;
  const stages = [...CLUSTER_TLS_STAGES, undefined].flatMap((stage) => {
    const sids = sidsWhere(({ clusterTls }) => clusterTls === stage);
    return sids.length === 0 ? [] : [`${stage ?? UNKNOWN} on ${format(sids)}`];
  });
  const sentences = hasStage ? [`Cluster TLS: ${stages.join('; ')}.`] : [];
  if (plain.length > 0) sentences.push(`Unencrypted links on ${format(plain)}.`);
  else if (encrypted.length > 0) sentences.push(`Links are encrypted on ${format(encrypted)}.`);
  yield sentences.join(' ');
}

function* voterNotes(status: EnsembleStatus, askedSid: number): Generator<string> {
  const { voters, boards, reconfigured } = status;
  if (reconfigured !== undefined) {
    const { version, matchesFile, isMember } = reconfigured;
    const file = `, not those in the zoo.cfg of server ${askedSid}: see picket members`;
    if (!status.automaticVoters || !matchesFile)
      yield `The members are those of reconfiguration ${version}${matchesFile ? '' : file}.`;
    if (!isMember) yield `Server ${askedSid} is not a member, and has no vote.`;
    // After a reconfiguration, the voters in the other servers' zoo.cfg files do not matter.
    return;
  }
  const { own, others, remembered } = voters;
  const newcomers = findNewcomers(status, askedSid);
  for (const sid of newcomers)
    yield `Server ${sid} is not a member yet, and has no vote: see picket members add.`;
  if (newcomers.includes(askedSid)) return;
  for (const { sid, voters: list } of others.filter((it) => !newcomers.includes(it.sid))) {
    const localVoters = `${formatVoters(own)} at server ${askedSid}`;
    const lists = `${formatVoters(list)}, not ${localVoters}`;
    yield `Warning: server ${sid} has different voters in its zoo.cfg: ${lists}.`;
  }
  const formerLists = remembered.filter((list) => list !== own);
  const isLooking = boards.some(({ sid, role }) => sid === askedSid && role === 'looking');
  if (formerLists.length === 0 || !isLooking) return;
  const formerVoters = formerLists.map(formatVoters).join(' and ');
  const current = formatVoters(own);
  const rule = `it needs a majority of both those and the voters in its zoo.cfg (${current})`;
  yield `Server ${askedSid} last served with the voters ${formerVoters}, and ${rule}: see ` +
    'picket members.';
}

/** The servers that are voters in their own zoo.cfg, but not in the leader's. */
function findNewcomers(status: EnsembleStatus, askedSid: number): number[] {
  const { isReconfigurable, leaderSid, voters } = status;
  if (!isReconfigurable || leaderSid === null) return [];
  const lists = [{ sid: askedSid, voters: voters.own }, ...voters.others];
  const ofLeader = lists.find(({ sid }) => sid === leaderSid)?.voters ?? voters.own;
  const has = (list: VoterList, sid: number) => parseVoterList(list)?.isParticipant(sid);
  return lists.filter((it) => has(it.voters, it.sid) && !has(ofLeader, it.sid)).map((it) => it.sid);
}

/** Pads or truncates the text to exactly `width`. Truncated text ends in an ellipsis. */
function fitToWidth(text: string, width: number): string {
  return text.length <= width ? text.padEnd(width) : `${text.slice(0, width - 1)}…`;
}

/** Word-wraps and indents the text. A word that is longer than a line is split. */
function wrapText(text: string, indent: string): string[] {
  const width = COLUMNS_MAX - indent.length;
  const lines = text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)|\\S{${width}}`, 'gu')) ?? [];
  return lines.map((line) => `${indent}${line.trimEnd()}`);
}
