/** Gathers the findings of `picket check`: those in the file, then those on this machine. */
import { unknownWordsWarning } from '../../admin/words/four-letter.ts';
import { type ConfigReading, readConfig, readConfigText } from '../../config/load-config.ts';
import { checkData } from './data-findings.ts';
import { checkPortNumbers, tryPorts } from './port-findings.ts';

const WORDS_KEY = '4lw.commands.whitelist';

/** Throws ConfigError when the file itself cannot be read. */
export async function examine(file: string): Promise<ConfigReading> {
  const reading = readConfig(readConfigText(file), { file, mayBeElsewhere: true });
  const words = unknownWordsWarning(reading.config.fourLetterWhitelist);
  if (words !== undefined) reading.settings.warn(WORDS_KEY, words.replace(`${WORDS_KEY}: `, ''));
  checkPortNumbers(reading);
  if (reading.ownSid !== 'elsewhere') await tryPorts(reading, checkData(reading) === 'in use');
  return reading;
}
