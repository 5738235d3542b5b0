/** `picket history PATH`: the journal's changes to a znode or subtree, then its stored states. */
import { isUtf8 } from 'node:buffer';
import process from 'node:process';
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../../client/session/srvr-response.ts';
import { aclText } from '../../../common/formats/acl-text.ts';
import { printable } from '../../../core/printable.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { ownerKind, ttlOf } from '../../../core/tree/owner.ts';
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { type Change, isSameZnode } from '../../../storage/history/subtree.ts';
import type { State, Timeline } from '../../../storage/history/timeline.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { readBoardAccess } from '../../management/connection/board-access.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { withReserve } from '../../management/connection/reserve.ts';
import { resolveCommandTarget } from '../../management/connection/target.ts';
import { BoardPast, type PastOptions } from './board-past.ts';
import {
  describeBeginning,
  describeCopy,
  formatAcl,
  formatContent,
  formatMoment,
  formatValue,
  typeOf,
} from './history-text.ts';
import { formatLocalTime } from './when.ts';

export interface HistoryOptions extends PastOptions, Omit<ConnectionOptions, 'config'> {
  readonly recursive: boolean;
  readonly json: boolean;
}

type Entry =
  | Change
  /** A znode in a stored state. Without `znode`, it did not exist there. */
  | { kind: 'state'; path: string; state: State; znode: ZnodeRecord | undefined }
  | Gap;

/** Changes between two zxids are missing, or may be. */
interface Gap {
  readonly kind: 'gap';
  readonly reason: 'unconfirmed' | 'states' | 'copy' | 'beginning' | 'foreign';
  readonly after: Zxid | null;
  readonly upTo: Zxid | null;
  readonly message: string;
}

const QUERY_TIMEOUT_MS = 2000;
const CHUNK_LENGTH = 64 * 1024;

export function runHistory(path: string, options: HistoryOptions): Promise<number> {
  return runTool('history', async (progress) => {
    const scope = { path, hasDescendants: options.recursive, hasAncestors: false };
    const past = new BoardPast(scope, options, progress);
    const named = await past.readNamedBackup();
    const groups = named?.isForeign
      ? listForeign(path, await past.load(named))
      : listEntries(path, await past.readTimeline(await queryAppliedZxid(past, options), named));
    let output = '';
    let count = 0;
    let isKnown = false;
    const flush = async (): Promise<void> => {
      progress.clear();
      await new Promise((resolve) => process.stdout.write(output, resolve));
      output = '';
    };
    output += options.json ? '[' : `${formatRow(HEADINGS, options)}\n`;
    for await (const group of groups) {
      for (const entry of group) {
        isKnown ||= entry.kind === 'state' ? entry.znode !== undefined : entry.kind !== 'gap';
        output += options.json
          ? `${count > 0 ? ',' : ''}\n${printable(JSON.stringify(toJson(entry)))}`
          : `${printable(toText(entry, options))}\n`;
        count += 1;
        if (output.length > CHUNK_LENGTH) await flush();
      }
      // Loading the next state may take long. Progress would erase an unfinished line of JSON.
      if (!options.json) await flush();
    }
    if (options.json) output += '\n]\n';
    await flush();
    if (isKnown) return ExitCode.ok;
    throw new CommandError(`this board has no record of ${path}`, ExitCode.noZnode);
  });
}

/** 0 if the server does not say. */
async function queryAppliedZxid(past: BoardPast, options: HistoryOptions): Promise<Zxid> {
  if (!past.isServerRunning) return 0;
  const context = { opensSession: false, board: await readBoardAccess(options.config) };
  const target = await resolveCommandTarget('history', options, context);
  const [host] = withReserve(target, past.directories.dataDir, target.hosts[0]).hosts;
  const text = host && (await sendFourLetterWord('srvr', { ...host, timeoutMs: QUERY_TIMEOUT_MS }));
  return parseSrvr(text ?? '').zxid;
}

/** Newest first, in groups between which a file is loaded. */
async function* listEntries(path: string, timeline: Timeline): AsyncGenerator<Entry[]> {
  const { changes, base, start, end, unconfirmed, copiedAt } = timeline;
  const gap = (reason: Gap['reason'], after: Zxid | null, upTo: Zxid | null, message: string) =>
    ({ kind: 'gap', reason, after, upTo, message }) as const;
  if (unconfirmed > 0) {
    const message = `Writes after zxid ${formatZxid(end)} are not known to be committed yet.`;
    yield [gap('unconfirmed', end, null, message)];
  }
  yield changes.filter(({ zxid }) => zxid > base.zxid).reverse();
  if (base.zxid === 0) return;
  yield listState(path, base, null);
  yield changes.filter(({ zxid }) => zxid <= base.zxid).reverse();
  /** The last state that was loaded, and the last that the output has mentioned. */
  let [newer, listed]: [State, Moment] = [base, base];
  let unchanged = 0;
  const gapsDownTo = (moment: Moment, message: string): Gap[] => {
    const upTo = Math.min(start, listed.zxid);
    listed = moment;
    const gaps: Gap[] = [gap('states', moment.zxid, upTo, message)];
    if (moment.zxid < copiedAt && copiedAt <= upTo)
      gaps.push(gap('copy', moment.zxid, copiedAt, describeCopy(timeline)));
    return gaps;
  };
  const summarizeUnchanged = (): Gap[] => {
    if (unchanged === 0) return [];
    const states = unchanged === 1 ? 'The state of' : `The ${unchanged} states back to`;
    const same = `${states} ${formatMoment(newer)} ${unchanged === 1 ? 'is' : 'are'} the same.`;
    unchanged = 0;
    return gapsDownTo(newer, `${same} Changes in between may be missing.`);
  };
  for await (const state of timeline.loadOlder()) {
    const entries = listState(path, state, newer);
    const span = `between ${formatMoment(state)} and ${formatMoment(newer)}`;
    const message = `It changed ${span}. Those changes may be missing.`;
    if (entries.length === 0) unchanged += 1;
    else yield [...summarizeUnchanged(), ...gapsDownTo(state, message), ...entries];
    newer = state;
  }
  const message = `${describeBeginning(timeline, newer)}.`;
  yield [...summarizeUnchanged(), gap('beginning', null, Math.min(start, newer.zxid), message)];
}

function* listForeign(path: string, state: State): Generator<Entry[]> {
  const message = 'This backup is not known to be of this ensemble, so it is listed alone.';
  const gap: Gap = { kind: 'gap', reason: 'foreign', after: state.zxid, upTo: null, message };
  yield [gap, ...listState(path, state, null)];
}

/** The znodes in which `state` differs from `newer`, or all. Their zxid works with `--to`. */
function listState(root: string, state: State, newer: State | null): Entry[] {
  const paths = new Set([...state.znodes.keys(), ...(newer?.znodes.keys() ?? [root])]);
  return [...paths]
    .filter((it) => newer === null || !isSameZnode(state.znodes.get(it), newer.znodes.get(it)))
    .sort()
    .map((path) => ({ kind: 'state', path, state, znode: state.znodes.get(path) }));
}

type Row = Record<'time' | 'zxid' | 'change' | 'session' | 'path' | 'value', string>;

const HEADINGS: Row = {
  time: 'TIME',
  zxid: 'ZXID',
  change: 'CHANGE',
  session: 'SESSION',
  path: 'PATH',
  value: 'VALUE',
};

/** The widths are fixed, because rows are printed while later ones are still being read. */
function formatRow(row: Row, { recursive }: HistoryOptions): string {
  const cells = [row.time.padEnd(19), row.zxid.padEnd(12), row.change.padEnd(6)];
  cells.push(row.session.padEnd(17), ...(recursive ? [row.path.padEnd(16)] : []), row.value);
  return cells.join('  ').trimEnd();
}

function toText(entry: Entry, options: HistoryOptions): string {
  if (entry.kind === 'gap') return `-- ${entry.message}`;
  const { zxid, timeMs } = entry.kind === 'state' ? entry.state : entry;
  const row = {
    time: formatLocalTime(timeMs),
    zxid: formatZxid(zxid),
    change: kindOf(entry),
    session: 'session' in entry && !entry.session.isNone ? `${entry.session}` : '-',
    path: entry.path,
    value: describeValue(entry),
  };
  return formatRow(row, options);
}

function kindOf(entry: Entry): string {
  return entry.kind === 'state' && entry.znode === undefined ? 'absent' : entry.kind;
}

function describeValue(entry: Exclude<Entry, Gap>): string {
  if (entry.kind === 'create') return formatContent(entry.data, entry.acl, entry.owner);
  if (entry.kind === 'set') return formatValue(entry.data);
  if (entry.kind === 'acl') return formatAcl(entry.acl);
  if (entry.kind !== 'state' || entry.znode === undefined) return '';
  return formatContent(entry.znode.data, entry.znode.acl, entry.znode.ephemeralOwner);
}

function toJson(entry: Entry): object {
  if (entry.kind === 'gap') {
    const format = (zxid: Zxid | null): string | null => (zxid === null ? null : formatZxid(zxid));
    return { ...entry, after: format(entry.after), upTo: format(entry.upTo) };
  }
  const { zxid, timeMs } = entry.kind === 'state' ? entry.state : entry;
  const time = new Date(timeMs).toJSON();
  const head = { kind: kindOf(entry), zxid: formatZxid(zxid), time, path: entry.path };
  if (entry.kind !== 'state')
    return { ...head, session: `${entry.session}`, ...contentFields(entry) };
  const { znode, state } = entry;
  const content = znode && contentFields({ ...znode, owner: znode.ephemeralOwner });
  return { ...head, file: state.stored?.file ?? null, ...content };
}

/** `data` and `encoding` are as in `picket get --json`. */
function contentFields(content: {
  path: string;
  data?: Data;
  acl?: AclList;
  owner?: SessionId;
}): object {
  const { data, acl, owner } = content;
  const encoding = data && !isUtf8(data) ? 'base64' : 'utf8';
  return {
    ...(data !== undefined && { data: data && Buffer.from(data).toString(encoding), encoding }),
    ...(acl && { acl: aclText(acl) }),
    ...(owner && { type: typeOf(owner) }),
    ...(owner && ownerKind(owner) === 'ttl' && { ttlMs: ttlOf(owner) }),
  };
}
