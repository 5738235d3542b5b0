/**
 * Bodies of the board health packets that Picket peers exchange. Each is one CBOR map; unknown keys
 * are ignored. They are sent only to peers that have announced support.
 */

import { boardFactsOf } from '../core/boards/board-facts.ts';
import {
  BOARD_ROLES,
  type BoardHalt,
  type BoardReport,
  type BoardSummary,
  HEALTHS,
  type Health,
} from '../core/boards/board-report.ts';
import type { BoardsMessage } from '../core/zab/messages.ts';
import { decodeCbor, encodeCbor } from '../formats/cbor.ts';
import { JuteError } from './errors.ts';

/** Longer text is truncated, because it is displayed on one line. */
const TEXT_CHARS_MAX = 300;

export function encodeBoardBody(report: BoardReport): Uint8Array {
  const ends = report.ends.map((end) => ({ ...end, reason: truncate(end.reason) }));
  return encodeCbor({
    ...report,
    reason: truncate(report.reason),
    card: truncate(report.card),
    ends,
  });
}

export function decodeBoardBody(bytes: Uint8Array): BoardReport {
  const fields = fieldsOf(decode(bytes));
  const health = healthIn(fields);
  if (health === null) throw new JuteError('board report has no health');
  return {
    sid: count(fields, 'sid'),
    boot: text(fields, 'boot'),
    health,
    reason: text(fields, 'reason'),
    forMs: count(fields, 'forMs'),
    celsius: numberOrNull(fields, 'celsius'),
    card: text(fields, 'card'),
    facts: boardFactsOf(fields.get('facts')),
    zxid: count(fields, 'zxid'),
    asksToGo: fields.get('asksToGo') === true,
    ends: list(fields, 'ends').map((item) => endIn(fieldsOf(item))),
  };
}

function endIn(fields: ReadonlyMap<string, unknown>): BoardHalt {
  return {
    sid: count(fields, 'sid'),
    reason: text(fields, 'reason'),
    agoMs: count(fields, 'agoMs'),
  };
}

export function encodeBoardsBody({ news, mayFail, mayGo }: BoardsMessage): Uint8Array {
  const boards = news.map((board) => ({ ...board, reason: truncate(board.reason) }));
  return encodeCbor({ news: boards, mayFail, mayGo });
}

export function decodeBoardsBody(bytes: Uint8Array): Omit<BoardsMessage, 'type'> {
  const fields = fieldsOf(decode(bytes));
  const mayFail = fields.get('mayFail');
  if (typeof mayFail !== 'number') throw new JuteError('board summary has no mayFail');
  return {
    news: list(fields, 'news').map((item) => newsIn(fieldsOf(item))),
    mayFail,
    mayGo: list(fields, 'mayGo').filter((sid) => typeof sid === 'number'),
  };
}

function newsIn(fields: ReadonlyMap<string, unknown>): BoardSummary {
  const role = BOARD_ROLES.find((known) => known === fields.get('role'));
  if (role === undefined) throw new JuteError('board status has no role');
  const card = fields.get('card');
  return {
    sid: count(fields, 'sid'),
    role,
    health: healthIn(fields),
    reason: text(fields, 'reason'),
    forMs: numberOrNull(fields, 'forMs'),
    celsius: numberOrNull(fields, 'celsius'),
    card: typeof card === 'string' ? truncate(card) : null,
    facts: boardFactsOf(fields.get('facts')),
    behind: numberOrNull(fields, 'behind'),
    boot: text(fields, 'boot') || null,
    isSpare: fields.get('isSpare') === true,
  };
}

function decode(bytes: Uint8Array): unknown {
  try {
    return decodeCbor(bytes);
  } catch {
    throw new JuteError('board packet is not valid CBOR');
  }
}

function fieldsOf(item: unknown): ReadonlyMap<string, unknown> {
  if (typeof item !== 'object' || item === null)
    throw new JuteError('board packet: expected a map');
  return new Map(Object.entries(item));
}

function healthIn(fields: ReadonlyMap<string, unknown>): Health | null {
  return HEALTHS.find((known) => known === fields.get('health')) ?? null;
}

function count(fields: ReadonlyMap<string, unknown>, name: string): number {
  const value = fields.get(name);
  if (typeof value === 'number' && Number.isFinite(value) && value >= 0) return value;
  throw new JuteError(`board packet: ${name} is not a non-negative number`);
}

function numberOrNull(fields: ReadonlyMap<string, unknown>, name: string): number | null {
  const value = fields.get(name);
  return typeof value === 'number' && Number.isFinite(value) ? value : null;
}

function text(fields: ReadonlyMap<string, unknown>, name: string): string {
  const value = fields.get(name);
  return typeof value === 'string' ? truncate(value) : '';
}

function list(fields: ReadonlyMap<string, unknown>, name: string): readonly unknown[] {
  const value = fields.get(name);
  return Array.isArray(value) ? value : [];
}

function truncate(value: string): string {
  return value.slice(0, TEXT_CHARS_MAX);
}
