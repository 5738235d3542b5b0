/**
 * Saves plans as files, so that a shrunk failure stays reproducible when the generator changes.
 * Increment the version when a field changes its meaning, and document here how older files are
 * handled.
 */
import type { Plan } from './plan.ts';
import { generatePlan } from './plan.ts';

export const PLAN_VERSION = 1;

export function encodePlan(plan: Plan): string {
  return `${JSON.stringify({ version: PLAN_VERSION, ...plan }, null, 2)}\n`;
}

/** Throws if the text is not a plan of this version. */
export function parsePlan(text: string): Plan {
  const file = new Map<string, unknown>(Object.entries(JSON.parse(text)));
  const version = file.get('version');
  if (version !== PLAN_VERSION) {
    throw new Error(`the plan has version ${String(version)}, expected ${PLAN_VERSION}`);
  }
  const seed = file.get('seed');
  if (typeof seed !== 'number') throw new Error('the plan has no seed');
  const faults = file.get('faults');
  if (!Array.isArray(faults)) throw new Error('the plan has no list of faults');
  for (const fault of faults) checkFault(fault);
  // Fields that an older file lacks default to the values for its seed. Subscribers and locks
  // would change its schedule.
  const plan: Plan = { ...generatePlan(seed), subscribers: 0, hasLocks: false };
  for (const [name, value] of Object.entries(plan)) {
    const fileValue = file.get(name) ?? value;
    if (typeof fileValue !== typeof value)
      throw new Error(`the plan's ${name} is not a ${typeof value}`);
    Object.assign(plan, { [name]: fileValue });
  }
  for (const name of ['reconfig', 'repair', 'voters', 'forbids', 'applications', 'preference'])
    if (file.has(name)) Object.assign(plan, { [name]: file.get(name) });
  return plan;
}

function checkFault(fault: unknown): void {
  const { kind, atMs, forMs }: { kind?: unknown; atMs?: unknown; forMs?: unknown } = Object(fault);
  if (typeof kind !== 'string' || typeof atMs !== 'number' || typeof forMs !== 'number') {
    throw new Error(`invalid fault: ${JSON.stringify(fault)}`);
  }
}
