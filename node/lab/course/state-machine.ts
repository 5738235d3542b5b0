/**
 * The `state-machine` workload: clocks send inputs to a turnstile state machine with one replica
 * per board. The state depends on the input order, so replicas agree only if they see the same
 * order.
 */

import { findingOf, notTried } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Exhibit } from '../report/exhibit.ts';
import { counted, formatCount } from '../report/format.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { CourseClient } from './course-client.ts';
import { addClock, append, type ClockEvent, readOn } from './event-log.ts';
import { Loops } from './loops.ts';

const SAME_ORDER = 'all replicas take the same steps in the same order';
const NONE_LOST = 'no clock event is lost';
const NONE_TWICE = 'no clock event is applied twice';

const TICK_MS = 50;
const STEPS_SHOWN = 8;

export interface Replica {
  readonly name: string;
  readonly steps: ClockEvent[];
}

interface Turnstile {
  readonly isOpen: boolean;
  readonly passed: number;
}

/** A coin unlocks the turnstile. A push lets one person through if it is open, then locks it. */
function nextState({ isOpen, passed }: Turnstile, { input }: ClockEvent): Turnstile {
  if (input === 'coin') return { isOpen: true, passed };
  return { isOpen: false, passed: isOpen ? passed + 1 : passed };
}

export const STATE_MACHINE: Workload = {
  name: 'state-machine',
  guarantees: [SAME_ORDER, NONE_LOST, NONE_TWICE],
  async start(context) {
    const loops = new Loops(context);
    const sent: Sent = { acknowledged: [], repetitions: 0 };
    for (let clock = 1; clock <= context.clientCount; clock += 1) {
      await startClock(context, loops, clock, sent);
    }
    const replicaOf = (name: string, boards?: number[]): Replica & { client: CourseClient } => {
      return { name, steps: [], client: new CourseClient(context, name, boards) };
    };
    const replicas = context.boardIds.map((board) => replicaOf(`replica ${board}`, [board]));
    for (const { client, steps } of replicas) loops.repeat(TICK_MS, () => readOn(client, steps));
    return {
      async finish() {
        await loops.stop();
        // A fresh replica detects the loss of events that the others have already read.
        replicas.push(replicaOf('new replica'));
        const behind: string[] = [];
        const catchingUp = replicas.map(async ({ name, client, steps }) => {
          const isDone = await context.until(context.waitTimeoutMs, async () => {
            const synced = await client.attempt('read', (zk) => zk.sync('/'));
            return synced !== null && readOn(client, steps);
          });
          if (!isDone) behind.push(name);
        });
        await Promise.all(catchingUp);
        const findings = checkReplicas(replicas, sent);
        if (behind.length > 0) {
          const why = `${behind.join(', ')} could not read the whole log.`;
          findings[NONE_LOST] = { ...notTried(why), isAboutLoss: true };
        }
        return { findings, exhibits: exhibitsOf(replicas) };
      },
    };
  },
};

interface Sent {
  readonly acknowledged: ClockEvent[];
  repetitions: number;
}

async function startClock(
  context: WorkloadContext,
  loops: Loops,
  clock: number,
  sent: Sent,
): Promise<void> {
  const client = new CourseClient(context, `clock ${clock}`);
  await addClock(client, clock);
  const eventAt = (tick: number): ClockEvent => {
    return { clock, tick, input: context.prng.pick(['coin', 'push']) };
  };
  let event = eventAt(1);
  loops.repeat(TICK_MS, async () => {
    if (await append(client, event)) {
      sent.acknowledged.push(event);
      event = eventAt(event.tick + 1);
    } else {
      sent.repetitions += 1;
    }
  });
}

export function checkReplicas(replicas: readonly Replica[], sent: Sent): Record<string, Finding> {
  const [longest] = replicas.toSorted((a, b) => b.steps.length - a.steps.length);
  const order = longest?.steps.map(eventText) ?? [];
  const acknowledged = sent.acknowledged.map(eventText);
  const differences: string[] = [];
  const lost: string[] = [];
  const twice: string[] = [];
  for (const { name, steps } of replicas) {
    const own = steps.map(eventText);
    const at = own.findIndex((event, index) => event !== order[index]);
    if (at >= 0) {
      differences.push(
        `Step ${at + 1} is ${own[at]} in ${name}, ${order[at]} in ${longest?.name}.`,
      );
    }
    const applied = new Set<string>();
    for (const event of own) {
      if (applied.has(event)) twice.push(`${name} applied ${event} twice.`);
      applied.add(event);
    }
    for (const event of acknowledged) {
      if (!applied.has(event)) lost.push(`${name} is missing the acknowledged ${event}.`);
    }
  }
  const compared = `No two replicas differ in any of ${counted(order.length, 'step')}.`;
  const complete = `Each replica has all ${counted(acknowledged.length, 'acknowledged event')}.`;
  const once = `No step was applied twice, with ${counted(sent.repetitions, 'event')} resent.`;
  return {
    [SAME_ORDER]: findingOf(order.length, differences, compared),
    [NONE_LOST]: { ...findingOf(acknowledged.length, lost, complete), isAboutLoss: true },
    [NONE_TWICE]: findingOf(order.length, twice, once),
  };
}

function exhibitsOf(replicas: readonly Replica[]): Exhibit[] {
  const all = replicas.at(-1)?.steps ?? [];
  const rows = [...all.entries()].slice(-STEPS_SHOWN).map(([index, event]) => {
    const states = replicas.map(({ steps }) =>
      index < steps.length ? stateText(steps.slice(0, index + 1)) : '–',
    );
    return [formatCount(index + 1), eventText(event), ...states];
  });
  const caption =
    'The state of each replica after each step. A coin opens the turnstile; a push lets one ' +
    'person through if it is open, then locks it. The new replica read the whole log after the ' +
    'faults.';
  const columns = ['Step', 'Event', ...replicas.map(({ name }) => name)];
  return [{ type: 'table', title: 'The last steps', caption, columns, rows }];
}

function stateText(steps: readonly ClockEvent[]): string {
  const { isOpen, passed } = steps.reduce(nextState, { isOpen: false, passed: 0 });
  return `${isOpen ? 'open' : 'locked'}, ${passed} passed`;
}

function eventText({ clock, tick, input }: ClockEvent): string {
  return `tick ${tick} of clock ${clock} (${input})`;
}
