/** Recognizes numbers that a server accepts, but that were meant in another unit. */
import { parseInteger, type Settings } from './settings.ts';

const milliseconds = (min: number) => ({ unit: 'milliseconds', min, max: Infinity });

/** Only keys whose own range lets the mistake through. 0 and -1 have special meanings. */
const WORKING_RANGES = {
  tickTime: milliseconds(20),
  maxSessionTimeout: milliseconds(400),
  cnxTimeout: milliseconds(100),
  'fastleader.maxNotificationInterval': milliseconds(100),
  'nio.sessionlessCnxnTimeout': milliseconds(100),
  'ssl.handshakeDetectionTimeoutMillis': milliseconds(100),
  'admin.idleTimeout': milliseconds(100),
  'znode.container.maxNeverUsedIntervalMs': milliseconds(100),
  throttled_op_wait_time: milliseconds(20),
  'picket.heartbeat.intervalMs': milliseconds(10),
  'picket.heartbeat.limitMs': milliseconds(100),
  'picket.leader.stallLimitMs': milliseconds(100),
  'picket.clients.electionPatienceMs': milliseconds(100),
  largeRequestMaxBytes: { unit: 'bytes', min: 1024, max: Infinity },
  syncLimit: { unit: 'ticks', min: 1, max: 999 },
};

export function checkUnits(settings: Settings): void {
  for (const [key, { unit, min, max }] of Object.entries(WORKING_RANGES)) {
    const value = parseInteger(settings.text(key) ?? '');
    const isOutside = value > max || (value > 0 && value < min);
    if (!isOutside || settings.isInvalid(key)) continue;
    const bound = value > max ? `at most ${max}` : `at least ${min}`;
    const hint = unit === 'milliseconds' ? ` (for ${value} seconds, write ${1000 * value})` : '';
    settings.warn(key, `the value means ${value} ${unit}${hint}; use ${bound}`, {
      code: 'wrong-unit',
    });
  }
}
