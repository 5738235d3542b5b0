/**
 * A log of clock events in znodes, for replicated state machines. Any number of clocks append to
 * it, the ensemble decides the order, and an event that is sent again is not appended again.
 */
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { CreateMode, type MultiOp } from '../../core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../core/tree/acl/acl.ts';
import { type CourseClient, unless } from './course-client.ts';

const CLOCKS = '/clocks';
const EVENTS = '/events';

export interface ClockEvent {
  readonly clock: number;
  /** Each clock counts its events from 1. */
  readonly tick: number;
  readonly input: string;
}

export async function addClock(client: CourseClient, clock: number): Promise<void> {
  for (const path of [EVENTS, CLOCKS, `${CLOCKS}/${clock}`]) await client.create(path);
}

/**
 * True once the event is in the log; false if it has to be sent again. The version of the clock's
 * znode counts its events, so the ensemble refuses one that it has already.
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
  const answer = client.attempt('write', (zk) => zk.multi(writes));
  const results = await unless(ErrorCode.badVersion, answer);
  if (results !== undefined) return results !== null;
  // The version is wrong, too, if the boards have lost earlier events. That is no acknowledgement.
  const stat = await client.attempt('read', (zk) => zk.exists(`${CLOCKS}/${clock}`));
  return stat?.version === tick;
}

/** Adds the events that follow `known` to it. False if an answer did not come. */
export async function readOn(client: CourseClient, known: ClockEvent[]): Promise<boolean> {
  for (;;) {
    const path = `${EVENTS}/event-${String(known.length).padStart(10, '0')}`;
    const answer = await unless(
      ErrorCode.noNode,
      client.attempt('read', (zk) => zk.getData(path)),
    );
    if (!answer) return answer === undefined;
    const [clock, tick, input = ''] = String(answer.data).split(' ');
    known.push({ clock: Number(clock), tick: Number(tick), input });
  }
}
