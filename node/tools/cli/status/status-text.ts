/** The text output of `picket status`: the verdict, a table of the boards, notes and problems. */

import { parseSrvr } from '../../../client/session/srvr-response.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { formatAge, formatHeartbeatTimeout } from '../../../core/boards/board-format.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { CLUSTER_TLS_STAGES } from '../../../core/boards/cluster-tls.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { type Finding, SEVERITY_LABELS, type Verdict } from '../../../core/boards/finding.ts';
import { Remedy } from '../../../core/boards/remedy.ts';
import { formatVoterStatus } from '../../../core/boards/self-care-format.ts';
import { bridgeNotes } from '../../../server/ensemble/bridge-status.ts';
import type { BoardStatus, EnsembleStatus } from '../../../server/ensemble/ensemble-status.ts';
import type { OpenNote } from '../../../server/ensemble/health/access-mode.ts';

const COLUMNS_MAX = 80;
const GAP = '  ';
const NO_VALUE = '–';
const UNKNOWN = 'unknown';
const HEADER = ['server', 'host', 'role', 'health', 'temp', 'lag', 'disk'] as const;
const HOST_COLUMN = 1;
/** Host names are never truncated below this width. */
const HOST_WIDTH_MIN = 12;
const INDENT = ' '.repeat('server'.length + GAP.length);

/** `askedSid` is the queried server. `showsHardware` adds each board's hardware details. */
export function statusLines(
  status: EnsembleStatus,
  { title, text, findings }: Verdict,
  askedSid: number,
  showsHardware = false,
  open?: OpenNote,
): string[] {
  const notes = [...generateNotes(status, askedSid)].flatMap((note) => wrapText(note, ''));
  if (open) notes.push(...wrapText(open.text, ''), GAP + open.command);
  return [
    ...wrapText(`${title}. ${text}`, ''),
    '',
    ...formatTable(status.boards, showsHardware),
    ...(notes.length === 0 ? [] : ['', ...notes]),
    ...findings.flatMap(findingLines),
  ];
}

/** The output for a server that supports only `srvr`, like ZooKeeper. */
export function srvrStatusLines(server: string, lines: readonly string[]): string[] {
  const { kind, software } = parseSrvr(lines.join('\n'));
  if (kind === 'refused') {
    return [`${server} rejects srvr: add srvr to its 4lw.commands.whitelist.`];
  }
  const name = software && `${software.product} ${software.version}`;
  return [
    `${server} runs ${name ?? 'Apache ZooKeeper or another version of Picket'}.`,
    'It does not report board health: query a server that runs this version of Picket.',
    'Its response to srvr:',
    '',
    ...lines,
  ];
}

function findingLines({ severity, text, ...rendered }: Finding): string[] {
  // A command gets a line of its own, and is not wrapped, so that it can be pasted.
  const { lines } = Remedy.from({ remedy: '', ...rendered });
  const steps = lines.flatMap(({ prose, command }, index) => {
    const line = index === 0 ? `Remedy: ${prose}` : prose;
    return command ? [...wrapText(line, GAP), `    ${command}`] : wrapText(`${line}.`, GAP);
  });
  return ['', ...wrapText(`${SEVERITY_LABELS[severity]}: ${text}.`, ''), ...steps];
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
  const { toldBySid, boards, reconfigured, automaticVoters } = status;
  if (toldBySid !== askedSid) {
    const asked = boards.find(({ sid }) => sid === askedSid);
    const state = asked?.catchUp && isServingRole(asked.role) ? 'is catching up' : 'has no leader';
    yield `The queried server ${askedSid} ${state}; this view is from server ${toldBySid}.`;
  }
  const unreported = boards.filter(
    (it) => it.health === null && it.role !== 'offline' && !it.lookupProblem,
  );
  for (const isServing of [true, false]) {
    const sids = unreported
      .filter(({ role }) => isServingRole(role) === isServing)
      .map(({ sid }) => sid);
    const reason = isServing
      ? 'Apache ZooKeeper does not report it'
      : `no leader has reported it to server ${toldBySid}; use --server to query it directly`;
    if (sids.length > 0) yield `The health of ${formatServers(sids)} is unknown: ${reason}.`;
  }
  if (status.heartbeat) yield formatHeartbeatTimeout(status.heartbeat);
  yield* encryptionNotes(boards);
  // In another server's view, the table may also have the queried one as a non-member.
  if (automaticVoters && toldBySid === askedSid) yield* formatVoterStatus(automaticVoters, boards);
  if (reconfigured && !(automaticVoters && reconfigured.matchesFile)) {
    const { version, matchesFile } = reconfigured;
    const file = `, not those in the zoo.cfg of server ${askedSid}: see ${picket('members')}`;
    yield `The members are those of reconfiguration ${version}${matchesFile ? '' : file}.`;
  }
  yield* bridgeNotes(status.mqtt, status.leaderSid);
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

/** Pads or truncates the text to exactly `width`. Truncated text ends in an ellipsis. */
function fitToWidth(text: string, width: number): string {
  return text.length <= width ? text.padEnd(width) : `${text.slice(0, width - 1)}…`;
}

/** Word-wraps and indents the text. Splits a word or a `picket help` only if no line holds it. */
function wrapText(text: string, indent: string): string[] {
  const width = COLUMNS_MAX - indent.length;
  const words = `\\S.{0,${width - 1}}(?=\\s|$)`;
  const pattern = `${words}(?<! (?:npx|node|help))(?! help )|${words}|\\S{${width}}`;
  const lines = text.match(new RegExp(pattern, 'gu')) ?? [];
  return lines.map((line) => `${indent}${line.trimEnd()}`);
}
