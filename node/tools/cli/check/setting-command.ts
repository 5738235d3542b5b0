/**
 * `picket setting`: prints values from a zoo.cfg as the server parses them, one per line. Scripts
 * such as zkServer.sh need it because `grep` handles neither UTF-16 nor the format's escapes.
 * Errors in other lines are ignored, so that a server can be stopped while its file is being
 * corrected.
 */
import process from 'node:process';
import { findKnownKey } from '../../../common/config/keys/known-keys.ts';
import { Findings, Settings } from '../../../common/config/settings.ts';
import { readTextFile } from '../../../common/config/text-file.ts';
import { statOf } from '../../../common/formats/optional-files.ts';
import { printable } from '../../../core/printable.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { runCommand } from '../../management/command/report.ts';

/** The first word is the file, unless it is a key. After --config, only a path counts as a file. */
export function splitArguments(
  words: readonly string[],
  hasConfigOption: boolean,
): { file?: string; keys: readonly string[] } {
  const [first = '', ...keys] = words;
  const isPath = /\/|\.cfg$/.test(first) || (keys.length > 0 && statOf(first)?.isFile());
  const isKey = hasConfigOption || findKnownKey(first) !== undefined || /^server\.\d+$/.test(first);
  return isKey && !isPath ? { keys: words } : { file: first, keys };
}

export function runSetting(file: string, keys: readonly string[]): Promise<number> {
  return runCommand('setting', () => {
    const settings = new Settings(file, readTextFile(file), new Findings());
    for (const key of keys) {
      const value = settings.text(key) ?? '';
      const isRaw = !process.stdout.isTTY && !value.includes('\n');
      process.stdout.write(`${isRaw ? value : printable(value)}\n`);
    }
    return ExitCode.ok;
  });
}
