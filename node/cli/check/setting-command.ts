/**
 * `picket setting`: prints values of a zoo.cfg as a peer reads them, one a line. Scripts such as
 * zkServer.sh need it, because `grep` knows neither UTF-16 nor the escapes of that format. Mistakes
 * in other lines do not matter: a peer must be stoppable while its file is being corrected.
 */
import process from 'node:process';
import { Findings, Settings } from '../../config/settings.ts';
import { readWrittenFile, WrittenFileError } from '../../config/written-text.ts';
import { printable } from '../../core/printable.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';

export function runSetting(file: string, keys: readonly string[]): number {
  try {
    const settings = new Settings(file, readWrittenFile(file).text, new Findings());
    for (const key of keys) {
      const value = settings.text(key) ?? '';
      const isRaw = !process.stdout.isTTY && !value.includes('\n');
      process.stdout.write(`${isRaw ? value : printable(value)}\n`);
    }
    return ExitCode.ok;
  } catch (error) {
    if (!(error instanceof WrittenFileError)) throw error;
    process.stderr.write(`${printable(error.message)}\n`);
    return ExitCode.invalidInvocation;
  }
}
