/**
 * Encodes the host agent's messages and decodes the supervisor's, as specified in `hw/protocol.md`.
 * A message that violates the specification is rejected. `boot` identifies one run (incarnation) of
 * the supervisor, `now` is its clock, and `hello` is a heartbeat.
 */
import { decodeCbor, encodeCbor } from '../../node/common/formats/cbor.ts';
import { isInteger } from '../../node/common/formats/json.ts';

const VERSION = 1;
const KINDS = { hello: 1, command: 2, status: 16, powerLoss: 17, refusal: 18 } as const;
const UINT32_MAX = 2 ** 32 - 1;

export const BOARDS_MAX = 6;

/** Indexed by the supervisor's state number. */
const POWER_STATES = ['neverPowered', 'powered', 'lost', 'off', 'unknown'] as const;

/**
 * - `neverPowered`: has had no power since the supervisor started.
 * - `lost`: has lost power, or has none yet after being switched on.
 * - `off`: switched off by the supervisor.
 * - `unknown`: the wire to the board's 5 V rail is broken, or no board is connected.
 */
export type RailState = (typeof POWER_STATES)[number];

export interface BoardPower {
  readonly state: RailState;
  readonly millivolts: number;
  /** Seconds until the power is restored; 0 for a board that is not switched off. */
  readonly restoreInSeconds: number;
}

export interface SupervisorStatus {
  readonly kind: 'status';
  /** The `from` and `seq` of the request that this answers; both are 0 in a periodic status. */
  readonly to: number;
  readonly seq: number;
  readonly boot: number;
  readonly now: number;
  readonly errors: number;
  /** Index 0 is board 1. */
  readonly boards: readonly BoardPower[];
}

export interface PowerLossMessage {
  readonly kind: 'powerLoss';
  readonly boot: number;
  /** Each report is sent three times, with `count` 0, 1 and 2. */
  readonly count: number;
  readonly board: number;
  readonly now: number;
}

export interface SupervisorRefusal {
  readonly kind: 'refusal';
  readonly to: number;
  readonly seq: number;
  readonly boot: number;
  readonly now: number;
  readonly reason: number;
}

export type SupervisorMessage = SupervisorStatus | PowerLossMessage | SupervisorRefusal;

export interface SupervisorCommand {
  readonly from: number;
  readonly seq: number;
  readonly boot: number;
  /** The command's expiry time, on the supervisor's clock. */
  readonly until: number;
  readonly board: number;
  readonly isOff: boolean;
  /** When the power comes back, on the supervisor's clock; 0 in a command that switches on. */
  readonly back: number;
}

export function encodeHello(from: number, seq: number): Uint8Array {
  return encodeItems([VERSION, KINDS.hello, from, seq]);
}

export function encodeCommand(command: SupervisorCommand): Uint8Array {
  const { from, seq, boot, until, board, isOff, back } = command;
  const fields = [from, seq, boot, until, board, isOff ? 1 : 0, back];
  return encodeItems([VERSION, KINDS.command, ...fields]);
}

/** Returns null for an unknown kind, and for the kinds that host agents send (hello, command). */
export function readMessage([, kind, ...rest]: readonly number[]): SupervisorMessage | null {
  if (kind === KINDS.status) return readStatus(rest);
  if (kind === KINDS.powerLoss) return readPowerLoss(rest);
  return kind === KINDS.refusal ? readRefusal(rest) : null;
}

export function encodeItems(items: readonly number[]): Uint8Array {
  return encodeCbor(items);
}

/** Returns null unless this is a message of this version: one array of integers below 2³². */
export function decodeItems(bytes: Uint8Array): number[] | null {
  const items = tryDecodeCbor(bytes);
  if (!Array.isArray(items) || !items.every(isUint32) || items[0] !== VERSION) return null;
  // The shortest encoding is unique, so re-encoding detects any non-canonical message.
  return Buffer.compare(encodeItems(items), bytes) === 0 ? items : null;
}

function tryDecodeCbor(bytes: Uint8Array): unknown {
  try {
    return decodeCbor(bytes);
  } catch {
    return null;
  }
}

function isUint32(item: unknown): item is number {
  return isInteger(item, 0, UINT32_MAX);
}

function isBoard(number: number): boolean {
  return number >= 1 && number <= BOARDS_MAX;
}

function readStatus(items: readonly number[]): SupervisorStatus | null {
  const [to = 0, seq = 0, boot = 0, now = 0, errors = 0, ...rest] = items;
  const boards: BoardPower[] = [];
  for (let at = 0; at < 3 * BOARDS_MAX; at += 3) {
    const [number = -1, millivolts, restoreInSeconds] = rest.slice(at, at + 3);
    const state = POWER_STATES[number];
    if (state === undefined || millivolts === undefined || restoreInSeconds === undefined)
      return null;
    boards.push({ state, millivolts, restoreInSeconds });
  }
  return { kind: 'status', to, seq, boot, now, errors, boards };
}

function readPowerLoss([boot, count, board, now]: readonly number[]): PowerLossMessage | null {
  if (boot === undefined || count === undefined || board === undefined || now === undefined) {
    return null;
  }
  return isBoard(board) ? { kind: 'powerLoss', boot, count, board, now } : null;
}

function readRefusal(items: readonly number[]): SupervisorRefusal | null {
  const [to, seq, boot, now, reason] = items;
  if (to === undefined || seq === undefined || boot === undefined || now === undefined) return null;
  return reason === undefined ? null : { kind: 'refusal', to, seq, boot, now, reason };
}
