/** Reports the keys that Picket does not recognize or does not act on. */

import { detectTemplate } from '../near-misses.ts';
import type { Settings } from '../settings.ts';
import { findKnownKey, nearestKnownKey } from './known-keys.ts';

/** Caps the warnings, as each spelling suggestion takes 1 ms. A real zoo.cfg stays below this. */
const UNKNOWN_KEYS_MAX = 50;

/** Warns about keys that may need attention. Returns one line that lists any harmless ones. */
export function reportUnusedKeys(settings: Settings): string | undefined {
  const unneeded: string[] = [];
  let unknownCount = 0;
  for (const [key, { value }] of settings.entries()) {
    const known = findKnownKey(key);
    if (known === undefined) {
      unknownCount += 1;
      if (unknownCount <= UNKNOWN_KEYS_MAX) settings.warn(key, unknownKeyWarning(key, value));
    } else if (known.status === 'supported') settings.warnAboutNearMiss(key);
    else if (known.status === 'notApplicable' && known.equivalentValues.length === 0)
      unneeded.push(key);
    else if (!known.equivalentValues.includes(value))
      settings.warn(key, `has no effect: ${known.note}`);
  }
  if (unknownCount > UNKNOWN_KEYS_MAX) {
    settings.warn('file', `has ${unknownCount} unknown keys in total; is it a zoo.cfg?`);
  }
  if (unneeded.length === 0) return undefined;
  return `Picket does not need these keys, but they are harmless: ${unneeded.join(', ')}`;
}

function unknownKeyWarning(key: string, value: string): string {
  // The value may be a secret, so include it only if the key looks like an unexpanded template.
  const template = /^[{<$]/.test(key) ? detectTemplate(`${key} ${value}`) : undefined;
  if (template !== undefined) return template;
  if (/^(\/\/|;)/.test(key)) return 'has no effect; comments start with #';
  const suggestion = nearestKnownKey(key);
  const hint = suggestion === undefined ? '' : `; did you mean ${suggestion}?`;
  const differsOnlyInCase = suggestion?.toLowerCase() === key.toLowerCase();
  const caseHint = differsOnlyInCase ? ' Keys are case-sensitive' : '';
  return `is not a Picket or ZooKeeper key; it has no effect${hint}${caseHint}`;
}
