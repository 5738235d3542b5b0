/**
 * Judges a zoo.cfg, written or only planned, for every command and the playbooks. An error keeps a
 * server from starting. A bad value that does not is a warning, so that an ensemble that has it
 * keeps running, but whatever changes the file refuses to introduce it.
 */

import type { ConfigProblem, ProblemId } from '../../../common/config/config-error.ts';
import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { keyOf } from '../../../common/config/settings.ts';
import { unknownWordsWarning } from '../../../server/admin/words/four-letter.ts';
import { checkReconfigAccess } from './member-findings.ts';
import { checkPortNumbers } from './port-findings.ts';
import { checkPreferredDomain } from './preference-findings.ts';
import { checkStores } from './store-findings.ts';

const WHITELIST_KEY = '4lw.commands.whitelist';
/** These values work as written, so an operator may insist on them. */
const FORCIBLE_CODES: readonly ProblemId['code'][] = ['wrong-unit', 'exceeds-memory'];
const REFUSED_CODES: readonly ProblemId['code'][] = [
  ...FORCIBLE_CODES,
  'too-many-members',
  'store-unusable',
  'port-in-use',
  'port-denied',
  'address-unavailable',
  'file-denied',
  'file-hidden',
];

/** Adds the rules that `readConfig` cannot apply. None needs the server or its data. */
export async function checkFile(read: ConfigReadResult): Promise<void> {
  const words = unknownWordsWarning(read.config.fourLetterWhitelist);
  if (words !== undefined) read.settings.warn(WHITELIST_KEY, words.replace(/^\S+: /, ''));
  checkPortNumbers(read);
  await checkStores(read);
  checkReconfigAccess(read);
  await checkPreferredDomain(read);
}

/** Whether the warning is a reason to refuse a change that gives its key this value. */
export function isRefusedIfNew({ key, id, isIgnored }: ConfigProblem): boolean {
  if (id !== undefined) return REFUSED_CODES.includes(id.code);
  return isIgnored === true || !hasTrait(keyOf(key), 'risky');
}

export function isForcible({ id }: ConfigProblem): boolean {
  return id !== undefined && FORCIBLE_CODES.includes(id.code);
}
