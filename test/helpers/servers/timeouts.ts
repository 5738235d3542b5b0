/**
 * The timeouts of test servers. By default they suit a busy machine and short tests. With
 * PICKET_SHIPPED_TIMEOUTS=1 they are those that users get, unless a test sets its own.
 */
import process from 'node:process';

const { PICKET_SHIPPED_TIMEOUTS } = process.env;

export const hasShippedTimeouts = PICKET_SHIPPED_TIMEOUTS === '1';

/** As in deploy/zoo.cfg.sample. */
export const SHIPPED_TICKS = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5 } as const;

export const TICKS = hasShippedTimeouts
  ? SHIPPED_TICKS
  : ({ tickTimeMs: 500, initLimit: 20, syncLimit: 10 } as const);

/** For zoo.cfg lines that only protect a test from a busy machine, and are not its subject. */
export function unlessShipped(...lines: string[]): string[] {
  return hasShippedTimeouts ? [] : lines;
}

/** The zoo.cfg lines for TICKS, with the values that a test sets instead. */
export function tickLines({
  tickTimeMs = TICKS.tickTimeMs,
  initLimit = TICKS.initLimit,
  syncLimit = TICKS.syncLimit,
}: Partial<Record<keyof typeof TICKS, number>> = {}): string[] {
  return [`tickTime=${tickTimeMs}`, `initLimit=${initLimit}`, `syncLimit=${syncLimit}`];
}
