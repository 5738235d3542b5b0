/** Edits zoo.cfg. Lines that no longer apply become comments, and all others stay as they are. */
import fs from 'node:fs';
import path from 'node:path';
import { parseProperties } from '../../config/properties.ts';
import { readTextFile } from '../../config/text-file.ts';
import { realPath } from '../../formats/optional-files.ts';
import { accessErrorCode } from '../../log/denied-access.ts';
import type { Permissions } from '../../log/disk.ts';
import { OsDisk } from '../../log/os-disk.ts';
import { replaceFileSync } from '../../log/replace-file.ts';

export interface FileEdit {
  readonly file: string;
  readonly text: string;
  readonly removedKeys: readonly string[];
  readonly addedLines: readonly string[];
}

/**
 * `command` is the subcommand that the comments name. `changesOften` selects the keys whose old
 * line is dropped when they get a new one, so that the file does not keep growing.
 */
export function editConfig(
  command: string,
  file: string,
  isObsolete: (key: string) => boolean,
  addedLines: string[],
  changesOften: (key: string) => boolean = () => false,
): FileEdit {
  const { text } = readTextFile(file);
  const lines: (string | null)[] = text.split(/\r\n|\r|\n/);
  const obsolete = parseProperties(text).entries.filter(({ key }) => isObsolete(key));
  for (const { key, line, continuations } of obsolete) {
    const isDropped = changesOften(key) && addedLines.some((it) => it.startsWith(`${key}=`));
    for (let index = line - 1; index < line + continuations.length; index += 1)
      lines[index] = isDropped ? null : `# Before picket ${command}: ${lines[index]}`;
  }
  if (lines.at(-1) === '') lines.pop();
  const kept = lines.filter((it) => it !== null);
  const heading = `# Added by picket ${command}`;
  const hasHeading =
    kept.slice(kept.lastIndexOf('')).includes(heading) && !kept.at(-1)?.endsWith('\\');
  // Start with a blank line, in case the file's last line ends with a continuation backslash.
  const added = addedLines.length === 0 || hasHeading ? addedLines : ['', heading, ...addedLines];
  return {
    file,
    text: [...kept, ...added, ''].join(fs.readFileSync(file).includes('\r') ? '\r\n' : '\n'),
    removedKeys: [...new Set(obsolete.map(({ key }) => key))],
    addedLines,
  };
}

export function isWritable({ file }: Pick<FileEdit, 'file'>): boolean {
  const target = realPath(file) ?? file;
  return [target, path.dirname(target)].every((it) => !accessErrorCode(it, fs.constants.W_OK));
}

/** Replaces the file atomically and durably, and by default keeps its owner and mode. */
export function writeEdit(
  { file, text }: { readonly file: string; readonly text: string | Uint8Array },
  permissions: Permissions = fs.statSync(file),
): void {
  const target = fs.realpathSync(file);
  const options = { permissions, temporary: `${target}.recovery` };
  replaceFileSync(new OsDisk(), target, text, options);
}
