/**
 * `picket server FILE` whose board lives faster than its peer: the minutes for which a signal has
 * to be bad or good go by in seconds, with as many looks as ever. The peer itself keeps its own
 * time, and so do its pauses and the waits of its journal.
 */
import { loadConfigFile } from '../../../node/config/load-config.ts';
import type { Clock } from '../../../node/core/clock.ts';
import { systemClock } from '../../../node/net/system-clock.ts';
import { createLogger } from '../../../node/runtime/logger.ts';
import { serve } from '../../../node/server/serve.ts';

const TIMES_FASTER = 20;

const startMs = performance.now();
const aheadMs = (): number => (performance.now() - startMs) * (TIMES_FASTER - 1);
const nowMs = (): number => performance.now() + aheadMs();

const boardClock: Clock = {
  nowMs,
  monotonicMs: nowMs,
  // A date that somebody sets is set here, too.
  wallMs: () => Date.now() + aheadMs(),
  after: (delayMs, action) => systemClock.after(delayMs / TIMES_FASTER, action),
  afterTurn: systemClock.afterTurn,
};

const { config } = loadConfigFile(process.argv[3] ?? '');
process.exitCode = await serve(config, createLogger(), 'test', boardClock);
