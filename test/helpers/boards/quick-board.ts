/**
 * Runs `picket server FILE` with an accelerated board clock: the minutes for which a signal must be
 * bad or good pass in seconds, with the same number of polls. The server itself, its pauses and its
 * flushes use real time.
 */
import { loadConfigFile } from '../../../node/common/config/load-config.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import type { Clock } from '../../../node/core/clock.ts';
import { serve } from '../../../node/server/main/serve.ts';
import { createLogger } from '../../../node/server/runtime/logger.ts';

const SPEEDUP = 20;

const startMs = performance.now();
const offsetMs = (): number => (performance.now() - startMs) * (SPEEDUP - 1);
const nowMs = (): number => performance.now() + offsetMs();

const boardClock: Clock = {
  nowMs,
  monotonicMs: nowMs,
  // Changes to the system time apply here too.
  wallMs: () => Date.now() + offsetMs(),
  after: (delayMs, action) => systemClock.after(delayMs / SPEEDUP, action),
  afterIteration: systemClock.afterIteration,
};

const { config } = loadConfigFile(process.argv[3] ?? '');
process.exitCode = await serve(config, createLogger(), 'test', boardClock);
