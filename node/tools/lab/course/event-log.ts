/**
 * An event log stored in znodes, for replicated state machines. Any number of clocks (clients that
 * send numbered inputs) can append to it. The ensemble orders the events and rejects duplicates.
 */
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { CreateMode, type MultiOp } from '../../../core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import { type CourseClient, ignoreError } from './course-client.ts';

const CLOCKS = '/clocks';
const EVENTS = '/events';

export interface ClockEvent {
  readonly clock: number;
  /** Each clock numbers its events from 1. */
  readonly tick: number;
  readonly input: string;
}

export async function addClock(client: CourseClient, clock: number): Promise<void> {
  for (const path of [EVENTS, CLOCKS, `${CLOCKS}/${clock}`]) await client.create(path);
}

/**
 * Returns true once the event is in the log, and false if it must be resent. The version of the
 * clock's znode counts its events, so a duplicate fails the version check.
 */
export async function append(client: CourseClient, event: ClockEvent): Promise<boolean> {
  const { clock, tick, input } = event;
  const writes: MultiOp[] = [
    { type: OpCode.setData, path: `${CLOCKS}/${clock}`, data: null, version: tick - 1 },
    {
      type: OpCode.create,
      path: `${EVENTS}/event-`,
      data: Buffer.from(`${clock} ${tick} ${input}`),
      acl: OPEN_ACL_UNSAFE,
      flags: CreateMode.persistentSequential,
      ttlMs: 0,
    },
  ];
  const response = client.attempt('write', (zk) => zk.multi(writes));
  const results = await ignoreError(ErrorCode.badVersion, response);
  if (results !== undefined) return results !== null;
  // BadVersion means a duplicate, or that earlier events were lost. Only a duplicate is a success.
  const stat = await client.attempt('read', (zk) => zk.exists(`${CLOCKS}/${clock}`));
  return stat?.version === tick;
}

/** Reads newer events from the log into `events`. Returns false if a read got no response. */
export async function readNewEvents(client: CourseClient, events: ClockEvent[]): Promise<boolean> {
  for (;;) {
    const path = `${EVENTS}/event-${String(events.length).padStart(10, '0')}`;
    const read = client.attempt('read', (zk) => zk.getData(path));
    const response = await ignoreError(ErrorCode.noNode, read);
    if (!response) return response === undefined;
    const [clock, tick, input = ''] = String(response.data).split(' ');
    events.push({ clock: Number(clock), tick: Number(tick), input });
  }
}
