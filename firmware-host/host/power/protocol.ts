/**
 * Power commands and the host agent's responses. The same messages are used on the local socket of
 * `picket power` and between host agents over the network.
 */

import * as v from 'valibot';
import {
  decode,
  FLAG,
  integer,
  list,
  object,
  optional,
  orNull,
  text,
} from '../../../node/common/formats/schema.ts';
import type { Cancel, Timers } from '../../../node/core/clock.ts';
import { SID_MAX } from '../../../node/core/tree/sessions/session-id-generator.ts';
import type { Fields } from '../../../node/server/net/local/local-link.ts';
import { OFF_MS_MAX, OFF_MS_MIN } from './off-times.ts';

/** Only agents send `busy` (asks which board is being switched) and `shutDown` (halts a board). */
export const POWER_ACTIONS = ['status', 'on', 'off', 'cycle', 'busy', 'shutDown'] as const;
export type PowerAction = (typeof POWER_ACTIONS)[number];

/** `needed`: the board is not safe to take down. `notHere`: another agent must switch it. */
export const POWER_RESULTS = ['done', 'needed', 'failed', 'notHere'] as const;
export type PowerResult = (typeof POWER_RESULTS)[number];

const SID = integer(0, SID_MAX);
const TEXT = text(600);

const COMMAND = v.pipe(
  object({
    /** The action. The field name is part of the wire format. */
    deed: v.picklist(POWER_ACTIONS),
    /** The id of the board's server. Ignored by `status` and `busy`. */
    sid: SID,
    /** How long the power stays off. */
    forMs: integer(0, OFF_MS_MAX),
    /** A `cycle` without `--for`: the agent that knows the relay may extend `forMs`. */
    isDefaultTime: optional(v.boolean()),
    /** `--now`: cuts the power without a shutdown. */
    isNow: v.boolean(),
    /** `--anyway`: the confirmation number of the `needed` outcome that it overrides. */
    anyway: orNull(integer()),
    /**
     * Identifies a command between host agents. After a lost connection, the sender can reattach to
     * the command by sending `busy` with the same id.
     */
    id: optional(integer()),
  }),
  v.check(({ deed, forMs }) => forMs >= OFF_MS_MIN || (deed !== 'off' && deed !== 'cycle')),
);

/** The power state of one board. Null means unknown. */
const STATE = object({
  sid: SID,
  relay: TEXT,
  isOn: orNull(v.boolean()),
  /** How long it has been off. */
  offForMs: orNull(integer()),
  returnsInMs: orNull(integer()),
  /** Why the state is unknown, or empty. */
  problem: TEXT,
});

const OUTCOME = object({
  /** The result code. The field name is part of the wire format. */
  end: v.picklist(POWER_RESULTS),
  /** User-facing sentences. */
  text: TEXT,
  /** For `needed`: the confirmation number that overrides the refusal. */
  number: orNull(integer()),
  /** The result of a `status` command. */
  boards: list(STATE, SID_MAX + 1),
  /** The result of a `busy` query: the board that is being switched. */
  switching: orNull(SID),
  /** With `failed`: another command is in progress, so this one can be retried later. */
  isBusy: FLAG,
});

const MESSAGE = v.variant('type', [
  /** A user-facing description of the current step. */
  object({ type: v.literal('step'), text: TEXT }),
  /** A heartbeat, which may report progress on the current step. */
  object({ type: v.literal('beat'), text: optional(TEXT) }),
  object({ type: v.literal('outcome'), outcome: OUTCOME }),
]);

export type PowerCommand = v.InferOutput<typeof COMMAND>;
export type PowerState = v.InferOutput<typeof STATE>;
export type PowerOutcome = v.InferOutput<typeof OUTCOME>;
export type PowerMessage = v.InferOutput<typeof MESSAGE>;

/** `isProgress` marks a progress report on the current step, as opposed to a new step. */
export type ReportProgress = (text: string, isProgress?: boolean) => void;

/** The heartbeat interval during a command, and the timeout for declaring the agent hung. */
export const HEARTBEAT_MS = 1000;
export const HEARTBEAT_TIMEOUT_MS = 5000;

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
  return decode(COMMAND, Object.fromEntries(fields));
}

/** Returns null for a message type that this version does not know. */
export function decodePowerMessage(fields: Fields): PowerMessage | null {
  return decode(MESSAGE, Object.fromEntries(fields));
}
