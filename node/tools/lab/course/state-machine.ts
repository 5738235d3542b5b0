/**
 * The `state-machine` workload: clients ("clocks") periodically send inputs to a turnstile state
 * machine with one replica per board. The state depends on the input order, so replicas agree only
 * if they see the same order.
 */

import { formatCount, pluralize } from '../../../core/quantities.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Figure } from '../report/figure.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { CourseClient } from './course-client.ts';
import { addClock, append, type ClockEvent, readNewEvents } from './event-log.ts';
import { ClientLoops } from './loops.ts';

const SAME_ORDER = 'all replicas take the same steps in the same order';
const NO_LOST_EVENTS = 'no clock event is lost';
const NO_DUPLICATES = 'no clock event is applied twice';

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
  guarantees: [SAME_ORDER, NO_LOST_EVENTS, NO_DUPLICATES],
  async start(context) {
    const loops = new ClientLoops(context);
    const sent: SendLog = { acknowledged: [], resendCount: 0 };
    for (let clock = 1; clock <= context.clientCount; clock += 1) {
      await startClock(context, loops, clock, sent);
    }
    const createReplica = (name: string, boards?: number[]): Replica & { client: CourseClient } => {
      return { name, steps: [], client: new CourseClient(context, name, boards) };
    };
    const replicas = context.boardIds.map((board) => createReplica(`replica ${board}`, [board]));
    for (const { client, steps } of replicas)
      loops.repeat(TICK_MS, () => readNewEvents(client, steps));
    return {
      async finish() {
        await loops.stop();
        // The replicas never reread an event, so only a new one notices if the log has lost it.
        replicas.push(createReplica('new replica'));
        const laggingReplicas: string[] = [];
        const catchUps = replicas.map(async ({ name, client, steps }) => {
          const isDone = await context.until(context.waitTimeoutMs, async () => {
            const syncResult = await client.attempt('read', (zk) => zk.sync('/'));
            return syncResult !== null && readNewEvents(client, steps);
          });
          if (!isDone) laggingReplicas.push(name);
        });
        await Promise.all(catchUps);
        const findings = checkReplicas(replicas, sent);
        if (laggingReplicas.length > 0) {
          const reason = `${laggingReplicas.join(', ')} could not read the whole log.`;
          findings[NO_LOST_EVENTS] = { ...untestedFinding(reason), isAboutLoss: true };
        }
        return { findings, exhibits: createFigures(replicas) };
      },
    };
  },
};

interface SendLog {
  readonly acknowledged: ClockEvent[];
  resendCount: number;
}

async function startClock(
  context: WorkloadContext,
  loops: ClientLoops,
  clock: number,
  sent: SendLog,
): Promise<void> {
  const client = new CourseClient(context, `clock ${clock}`);
  await addClock(client, clock);
  const createEvent = (tick: number): ClockEvent => {
    return { clock, tick, input: context.prng.pick(['coin', 'push']) };
  };
  let event = createEvent(1);
  loops.repeat(TICK_MS, async () => {
    if (await append(client, event)) {
      sent.acknowledged.push(event);
      event = createEvent(event.tick + 1);
    } else {
      sent.resendCount += 1;
    }
  });
}

export function checkReplicas(
  replicas: readonly Replica[],
  sent: SendLog,
): Record<string, Finding> {
  const [longest] = replicas.toSorted((a, b) => b.steps.length - a.steps.length);
  const reference = longest?.steps.map(eventText) ?? [];
  const acknowledged = sent.acknowledged.map(eventText);
  const differences: string[] = [];
  const losses: string[] = [];
  const duplicates: string[] = [];
  for (const { name, steps } of replicas) {
    const order = steps.map(eventText);
    const mismatch = order.findIndex((event, index) => event !== reference[index]);
    if (mismatch >= 0) {
      differences.push(
        `Step ${mismatch + 1} is ${order[mismatch]} in ${name}, ` +
          `${reference[mismatch]} in ${longest?.name}.`,
      );
    }
    const applied = new Set<string>();
    for (const event of order) {
      if (applied.has(event)) duplicates.push(`${name} applied ${event} twice.`);
      applied.add(event);
    }
    for (const event of acknowledged) {
      if (!applied.has(event)) losses.push(`${name} is missing the acknowledged ${event}.`);
    }
  }
  const orderEvidence = `No two replicas differ in any of ${pluralize(reference.length, 'step')}.`;
  const allEvents = pluralize(acknowledged.length, 'acknowledged event');
  const lossEvidence = `Each replica has all ${allEvents}.`;
  const resent = pluralize(sent.resendCount, 'event');
  const duplicateEvidence = `No step was applied twice, with ${resent} resent.`;
  return {
    [SAME_ORDER]: createFinding(reference.length, differences, orderEvidence),
    [NO_LOST_EVENTS]: {
      ...createFinding(acknowledged.length, losses, lossEvidence),
      isAboutLoss: true,
    },
    [NO_DUPLICATES]: createFinding(reference.length, duplicates, duplicateEvidence),
  };
}

function createFigures(replicas: readonly Replica[]): Figure[] {
  const allSteps = replicas.at(-1)?.steps ?? [];
  const rows = [...allSteps.entries()].slice(-STEPS_SHOWN).map(([index, event]) => {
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
