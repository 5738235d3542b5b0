/** MQTT defaults and validation of the base topic. The subscriber also uses it, in browsers. */

export const DEFAULT_BASE = 'picket';
export const REPLAY_BYTES_DEFAULT = 8 * 1024 * 1024;
export const BASE_BYTES_MAX = 256;
/** Every broker accepts 100 topic levels. The base may use 50, leaving 50 for the znode path. */
const BASE_LEVELS_MAX = 50;
/** Wildcards and characters that brokers reject, as the body of a regex character class. */
export const INVALID_TOPIC_CHARS = '+#\\u0000-\\u001f\\u007f-\\u009f\\ufdd0-\\ufdef\\ufffe\\uffff';
const INVALID_BASE_PATTERN = new RegExp(`^\\$|[${INVALID_TOPIC_CHARS}\\p{Surrogate}]`, 'u');

export const BASE_RULE =
  'must be a topic without + and #, control characters, empty levels or a leading $, of at most ' +
  `${BASE_BYTES_MAX} bytes and ${BASE_LEVELS_MAX} levels, like site1/${DEFAULT_BASE}`;

export function isValidBaseTopic(base: string): boolean {
  const levels = base.split('/');
  return (
    new TextEncoder().encode(base).length <= BASE_BYTES_MAX &&
    levels.length <= BASE_LEVELS_MAX &&
    !levels.includes('') &&
    !INVALID_BASE_PATTERN.test(base)
  );
}
