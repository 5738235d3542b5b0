/** Recognizes numbers that a server accepts, but that were meant in another unit. */

import { parseInteger } from './keys/key-formats.ts';
import { KEY_ROWS } from './keys/picket-keys.ts';
import type { Settings } from './settings.ts';

const milliseconds = (min: number) => ({ unit: 'milliseconds', min, max: Infinity });

/** ZooKeeper's keys whose own range lets the mistake through. 0 and -1 have special meanings. */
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
  largeRequestMaxBytes: { unit: 'bytes', min: 1024, max: Infinity },
  syncLimit: { unit: 'ticks', min: 1, max: 999 },
};

export function checkUnits(settings: Settings): void {
  const ranges = Object.entries(WORKING_RANGES);
  for (const [key, { unit, workingMin: min }] of KEY_ROWS)
    if (unit && min) ranges.push([key, { unit, min, max: Infinity }]);
  for (const [key, { unit, min, max }] of ranges) {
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
