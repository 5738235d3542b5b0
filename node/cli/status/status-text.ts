/** What `picket status` prints for people: a sentence, a table of the boards, and what to know. */
import type { BoardRole } from '../../core/boards/board-report.ts';
import { lethalText, serversText, sharedText } from '../../core/boards/domains.ts';
import { listed } from '../../core/zab/voter-list.ts';
import type { BoardStatus, EnsembleStatus } from './ensemble-status.ts';

const COLUMNS_MAX = 80;
const GAP = '  ';
const NOTHING = '–';
const UNKNOWN = 'not known';
const HEADER = ['server', 'host', 'role', 'health', 'temp', 'behind', 'card'] as const;
const HOST = 1;
/** Below this, a host name is not cut. */
const HOST_MIN = 12;
const INDENT = ' '.repeat('server'.length + GAP.length);
const ABSENT: ReadonlySet<BoardRole | null> = new Set(['offline', 'waiting', null]);

/** `askedSid` is the server that was asked. `hasFacts`: it also says what each board is. */
export function statusLines(status: EnsembleStatus, askedSid: number, hasFacts = false): string[] {
  const notes = [...notesOn(status, askedSid)].flatMap((note) => wrapped(note, ''));
  return [
    ...wrapped(summaryOf(status), ''),
    '',
    ...tableOf(status.boards, hasFacts),
    ...(notes.length === 0 ? [] : ['', ...notes]),
  ];
}

/** `40 s`, `12 min`, `3 h`, `2 days`. */
export function durationText(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  const hours = Math.floor(seconds / 3600);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

function summaryOf(status: EnsembleStatus): string {
  const { state, leaderSid, mayFail } = status;
  const { own, remembered } = status.voters;
  if (leaderSid === null && remembered.some((list) => list !== own)) {
    return 'This server has no leader, and its zoo.cfg has other voters than it last served with.';
  }
  if (leaderSid === null) return `No server leads, so nothing can be written. ${outlookOf(status)}`;
  const spares = mayFail === null ? '' : `, and ${sparesText(mayFail)}`;
  const leads = `server ${leaderSid} leads${spares}.`;
  return state === 'well'
    ? `All is well: ${leads}`
    : `The ensemble works, but not all boards are well: ${leads}`;
}

function sparesText(mayFail: number): string {
  if (mayFail === 0) return 'no further board may fail';
  return mayFail === 1 ? 'any one more board may fail' : `any ${mayFail} more boards may fail`;
}

/** What has to happen before there is a leader. */
function outlookOf({ boards, hasGroups }: EnsembleStatus): string {
  const voters = boards.filter(({ isObserver }) => !isObserver);
  const present = voters.filter(({ role }) => !ABSENT.has(role)).length;
  const verb = present === 1 ? 'is' : 'are';
  const there = `${present} of ${voters.length} voting servers ${verb} there`;
  const missing = Math.floor(voters.length / 2) + 1 - present;
  if (hasGroups) return `${there}.`;
  if (missing > 0) return `${there}; ${missing} more must come back.`;
  return `${there} and look for a leader; a new ensemble waits for all.`;
}

function tableOf(boards: readonly BoardStatus[], hasFacts: boolean): string[] {
  const rows = [HEADER, ...boards.map(cellsOf)];
  const widths = HEADER.map((_, column) => {
    return Math.max(...rows.map((cells) => (cells[column] ?? '').length));
  });
  const tooWide =
    widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length) - COLUMNS_MAX;
  const host = widths[HOST] ?? 0;
  widths[HOST] = Math.min(host, Math.max(HOST_MIN, host - tooWide));
  return rows.flatMap((cells, row) => {
    const padded = cells.map((cell, column) => cut(cell, widths[column] ?? 0));
    const line = cut(padded.join(GAP).trimEnd(), COLUMNS_MAX).trimEnd();
    const board = boards[row - 1];
    if (board === undefined) return [line];
    return [line, ...storyOf(board), ...(hasFacts ? factLines(board) : [])];
  });
}

function cellsOf(board: BoardStatus): readonly string[] {
  const { sid, host, role, health, celsius, behind, card } = board;
  return [
    String(sid),
    host,
    role ?? UNKNOWN,
    health ?? (role === 'offline' ? NOTHING : UNKNOWN),
    celsius === null ? NOTHING : `${Math.round(celsius)} °C`,
    behind === null ? NOTHING : String(behind),
    card ?? NOTHING,
  ];
}

/** Why a board is not well, and since when. */
function storyOf({ reason, forMs, health }: BoardStatus): string[] {
  if (health === 'sound' || (reason === '' && forMs === null)) return [];
  const duration = forMs === null ? '' : `for ${durationText(forMs)}`;
  if (reason === '') return wrapped(`nothing was heard of it ${duration}`, INDENT);
  if (duration === '') return wrapped(reason, INDENT);
  return wrapped(`${reason} (${duration})`, INDENT);
}

function factLines({ facts, role }: BoardStatus): string[] {
  const lines = Object.values(facts).flatMap((fact) => wrapped(fact, INDENT));
  if (lines.length > 0 || role === 'offline') return lines;
  return wrapped('no host runs there that could say what this board is', INDENT);
}

function* notesOn(status: EnsembleStatus, askedSid: number): Generator<string> {
  const { toldBySid, boards, domains } = status;
  if (toldBySid !== askedSid) {
    yield `Server ${askedSid}, which was asked, has no leader; server ${toldBySid} has told this.`;
  }
  const mute = boards.filter(({ role, health }) => health === null && role !== 'offline');
  if (mute.length > 0) {
    const servers = serversText(mute.map(({ sid }) => sid));
    const who = 'Apache ZooKeeper and earlier versions of Picket do not say';
    yield `Nothing is known of the health of ${servers}: ${who}.`;
  }
  yield* notesOnVoters(status, askedSid);
  for (const domain of domains.lethal) yield `Warning: ${lethalText(domain)}.`;
  for (const domain of domains.shared) yield `Note: ${sharedText(domain)}.`;
}

function* notesOnVoters({ voters, boards }: EnsembleStatus, askedSid: number): Generator<string> {
  const { own, others, remembered } = voters;
  for (const { sid, voters: list } of others) {
    const here = `${listed(own)} at server ${askedSid}`;
    yield `Warning: server ${sid} has other voters in its zoo.cfg: ${listed(list)}, not ${here}.`;
  }
  const former = remembered.filter((list) => list !== own);
  const isLooking = boards.some(({ sid, role }) => sid === askedSid && role === 'looking');
  if (former.length === 0 || !isLooking) return;
  const last = former.map(listed).join(' and ');
  const both = `it needs a majority of them as well as of its zoo.cfg (${listed(own)})`;
  yield `Server ${askedSid} last served with the voters ${last}, and ${both}: see picket members.`;
}

/** Exactly as wide; a text that does not fit ends in …. */
function cut(text: string, width: number): string {
  return text.length <= width ? text.padEnd(width) : `${text.slice(0, width - 1)}…`;
}

/** Lines of whole words, each with `indent` before it; a word that is too long is broken. */
function wrapped(text: string, indent: string): string[] {
  const width = COLUMNS_MAX - indent.length;
  const lines = text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)|\\S{${width}}`, 'gu')) ?? [];
  return lines.map((line) => `${indent}${line.trimEnd()}`);
}
