/**
 * Power commands and the host agent's responses. The same messages are used on the local socket of
 * `picket power` and between host agents over the network.
 */

import { fieldsOf, integerOf, itemsOf, textOf } from '../../../node/common/formats/json.ts';
import type { Cancel, Timers } from '../../../node/core/clock.ts';
import { SID_MAX } from '../../../node/core/tree/sessions/session-id-generator.ts';
import type { Fields } from '../../../node/server/net/local/local-link.ts';

/** Only agents send `busy` (asks which board is being switched) and `shutDown` (halts a board). */
export const POWER_ACTIONS = ['status', 'on', 'off', 'cycle', 'busy', 'shutDown'] as const;
export type PowerAction = (typeof POWER_ACTIONS)[number];

/** The longest off time, which is the maximum that the supervisor allows. */
export const OFF_MS_MAX = 24 * 3_600_000;
/** The shortest off time. After a shorter cut, a board might not restart. */
export const OFF_MS_MIN = 5000;
/**
 * How long a supply may keep a halted board powered without mains. An estimate: its capacitors hold
 * about 2.5 J, and it draws about 50 mW together with a Pi 5 that has `POWER_OFF_ON_HALT=1`.
 */
export const DISCHARGE_MS = 60_000;

export interface PowerCommand {
  /** The action. The field name is part of the wire format. */
  readonly deed: PowerAction;
  /** The id of the board's server. Ignored by `status` and `busy`. */
  readonly sid: number;
  /** How long the power stays off. */
  readonly forMs: number;
  /**
   * A `cycle` without `--for`: the agent that knows the relay may extend `forMs`. Versions before
   * 0.7.0 ignore the field.
   */
  readonly isDefaultTime?: boolean;
  /** `--now`: cuts the power without a shutdown. */
  readonly isNow: boolean;
  /** `--anyway`: the confirmation number from an earlier `needed` outcome, which it overrides. */
  readonly anyway: number | null;
  /**
   * Identifies a command between host agents. After a lost connection, the sender can reattach to
   * the command by sending `busy` with the same id. Version 0.2.0 ignores the field and answers
   * `busy` with an empty text.
   */
  readonly id?: number;
}

/** The power state of one board. Null means unknown. */
export interface PowerState {
  readonly sid: number;
  readonly relay: string;
  readonly isOn: boolean | null;
  /** How long it has been off. */
  readonly offForMs: number | null;
  readonly returnsInMs: number | null;
  /** Why the state is unknown, or empty. */
  readonly problem: string;
}

/** `needed`: the board is not safe to take down. `notHere`: another agent must switch it. */
export const POWER_RESULTS = ['done', 'needed', 'failed', 'notHere'] as const;
export type PowerResult = (typeof POWER_RESULTS)[number];

export interface PowerOutcome {
  /** The result code. The field name is part of the wire format. */
  readonly end: PowerResult;
  /** User-facing sentences. */
  readonly text: string;
  /** For `needed`: the confirmation number that overrides the refusal. */
  readonly number: number | null;
  /** The result of a `status` command. */
  readonly boards: readonly PowerState[];
  /** The result of a `busy` query: the board that is being switched. */
  readonly switching: number | null;
  /**
   * With `failed`: another command is in progress, so this one can be retried later. Older host
   * agents omit this field. Older clients look for "Try again after that" or "Try again when that
   * is done" in `text` instead, so `text` must keep those phrases.
   */
  readonly isBusy: boolean;
}

export type PowerMessage =
  /** A user-facing description of the current step. */
  | { readonly type: 'step'; readonly text: string }
  /**
   * A heartbeat. It also carries progress text, because version 0.2.0 rejects new message types.
   */
  | { readonly type: 'beat'; readonly text?: string }
  | { readonly type: 'outcome'; readonly outcome: PowerOutcome };

/** `isProgress` marks a progress report on the current step, as opposed to a new step. */
export type ReportProgress = (text: string, isProgress?: boolean) => void;

/** The heartbeat interval during a command, and the timeout for declaring the agent hung. */
export const HEARTBEAT_MS = 1000;
export const HEARTBEAT_TIMEOUT_MS = 5000;

const TEXT_MAX = 600;

export function createCommand(action: PowerAction, sid = 0): PowerCommand {
  return { deed: action, sid, forMs: 0, isNow: false, anyway: null };
}

export function outcome(
  end: PowerResult,
  text: string,
  extraFields: Partial<PowerOutcome> = {},
): PowerOutcome {
  return { end, text, number: null, boards: [], switching: null, isBusy: false, ...extraFields };
}

export function progressMessage(text: string, isProgress = false): PowerMessage {
  return { type: isProgress ? 'beat' : 'step', text };
}

/** Sends heartbeats while `execute` runs, and then sends its outcome. */
export async function respondWithHeartbeats(
  timers: Timers,
  send: (message: PowerMessage) => void,
  execute: () => Promise<PowerOutcome>,
): Promise<void> {
  let cancel: Cancel = () => undefined;
  const heartbeat = (): void => {
    send({ type: 'beat' });
    cancel = timers.after(HEARTBEAT_MS, heartbeat);
  };
  heartbeat();
  const result = await execute();
  cancel();
  send({ type: 'outcome', outcome: result });
}

export function forwardProgress(message: PowerMessage, report: ReportProgress): void {
  if (message.type !== 'outcome' && message.text !== undefined)
    report(message.text, message.type === 'beat');
}

/** Returns null for an invalid command, or one from a later version. */
export function decodePowerCommand(fields: Fields): PowerCommand | null {
  const action = POWER_ACTIONS.find((known) => known === fields.get('deed'));
  const sid = integerOf(fields.get('sid'), 0, SID_MAX);
  const forMs = integerOf(fields.get('forMs'), 0, OFF_MS_MAX);
  const isNow = fields.get('isNow');
  if (action === undefined || sid === null || forMs === null || typeof isNow !== 'boolean')
    return null;
  const cutsPower = action === 'off' || action === 'cycle';
  if (cutsPower && forMs < OFF_MS_MIN) return null;
  const anyway = integerOf(fields.get('anyway'));
  const time = fields.get('isDefaultTime') === true ? { forMs, isDefaultTime: true } : { forMs };
  const command = { deed: action, sid, ...time, isNow, anyway };
  const id = integerOf(fields.get('id'));
  return id === null ? command : { ...command, id };
}

/** Returns null for a message type that this version does not know. */
export function decodePowerMessage(fields: Fields): PowerMessage | null {
  switch (fields.get('type')) {
    case 'beat':
      return fields.has('text')
        ? progressMessage(textOf(fields.get('text'), TEXT_MAX), true)
        : { type: 'beat' };
    case 'step':
      return { type: 'step', text: textOf(fields.get('text'), TEXT_MAX) };
    case 'outcome': {
      const { end: rawEnd, text, ...rest } = fieldsOf(fields.get('outcome'));
      const end = POWER_RESULTS.find((known) => known === rawEnd);
      if (end === undefined) return null;
      const { number, boards, switching, isBusy } = rest;
      const extraFields = {
        number: integerOf(number),
        boards: itemsOf(boards, SID_MAX + 1).flatMap(decodePowerState),
        switching: integerOf(switching, 0, SID_MAX),
        isBusy: isBusy === true,
      };
      return { type: 'outcome', outcome: outcome(end, textOf(text, TEXT_MAX), extraFields) };
    }
    default:
      return null;
  }
}

function decodePowerState(item: unknown): PowerState[] {
  const { sid, relay, isOn, offForMs, returnsInMs, problem } = fieldsOf(item);
  const validSid = integerOf(sid, 0, SID_MAX);
  if (validSid === null) return [];
  return [
    {
      sid: validSid,
      relay: textOf(relay, TEXT_MAX),
      isOn: typeof isOn === 'boolean' ? isOn : null,
      offForMs: integerOf(offForMs),
      returnsInMs: integerOf(returnsInMs),
      problem: textOf(problem, TEXT_MAX),
    },
  ];
}
