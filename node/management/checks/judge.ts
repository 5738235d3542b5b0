/** The checks that every command applies to a zoo.cfg, whether it is written or only planned. */
import { unknownWordsWarning } from '../../admin/words/four-letter.ts';
import type { ConfigReadResult } from '../../config/load-config.ts';
import { checkReconfigAccess } from './member-findings.ts';
import { checkPortNumbers } from './port-findings.ts';
import { checkStores } from './store-findings.ts';

const WHITELIST_KEY = '4lw.commands.whitelist';

/** Adds the rules that `readConfig` cannot apply. None depends on the server's data or state. */
export async function checkFile(read: ConfigReadResult): Promise<void> {
  const words = unknownWordsWarning(read.config.fourLetterWhitelist);
  if (words !== undefined) read.settings.warn(WHITELIST_KEY, words.replace(/^\S+: /, ''));
  checkPortNumbers(read);
  await checkStores(read);
  checkReconfigAccess(read);
}
