/** What is said about the keys of a file that Picket does not know, or does not act on. */

import { templateIn } from '../near-misses.ts';
import type { Settings } from '../settings.ts';
import { findKnownKey, nearestKnownKey } from './known-keys.ts';

/** A file with more is no zoo.cfg, and looking for a similar key takes a millisecond each. */
const UNKNOWN_KEYS_MAX = 50;

/** Warns where the owner may want to act. Returns one line for the other keys, if there are any. */
export function nameUnusedKeys(settings: Settings): string | undefined {
  const needless: string[] = [];
  let unknown = 0;
  for (const [key, { value }] of settings.entries()) {
    // The second half of a line end in UTF-16; the line before it gets the warning.
    if (key === '\0' && value === '') continue;
    const known = findKnownKey(key);
    if (known === undefined) {
      unknown += 1;
      if (unknown <= UNKNOWN_KEYS_MAX) settings.warn(key, aboutUnknown(key, value));
    } else if (known.status === 'supported') settings.warnOfNearMiss(key);
    else if (known.status === 'notApplicable' && known.sameAs.length === 0) needless.push(key);
    else if (!known.sameAs.includes(value)) settings.warn(key, `has no effect: ${known.note}`);
  }
  if (unknown > UNKNOWN_KEYS_MAX) {
    settings.warn('file', `has ${unknown} unknown keys in all; is it a zoo.cfg?`);
  }
  if (needless.length === 0) return undefined;
  return `Picket does not need these keys, and they may stay: ${needless.join(', ')}`;
}

function aboutUnknown(key: string, value: string): string {
  if (/\w\0\w\0/.test(key)) {
    const cause = "is written in UTF-16, as by PowerShell's >>, and the rest of the file is not";
    return `has no effect: ${key.replaceAll('\0', '')} ${cause}; type the line again in an editor`;
  }
  // The value of a misspelt key may be a secret, so it counts only where the key begins a template.
  const template = /^[{<$]/.test(key) ? templateIn(`${key} ${value}`) : undefined;
  if (template !== undefined) return template;
  if (/^(\/\/|;)/.test(key)) return 'has no effect; a comment begins with #';
  const near = nearestKnownKey(key);
  const hint = near === undefined ? '' : `; did you mean ${near}?`;
  const isCase = near?.toLowerCase() === key.toLowerCase();
  const remark = isCase ? ' Upper and lower case count' : '';
  return `is no key that Picket or ZooKeeper knows; it has no effect${hint}${remark}`;
}
