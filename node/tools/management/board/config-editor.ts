/** Edits zoo.cfg. The other lines, the line endings and the encoding stay as they are. */
import fs from 'node:fs';
import path from 'node:path';
import { type Property, parseProperties } from '../../../common/config/properties.ts';
import { keyOf } from '../../../common/config/settings.ts';
import { decodeText, isUtf16, readFileBytes } from '../../../common/config/text-file.ts';
import { realPath } from '../../../common/formats/optional-files.ts';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import type { Permissions } from '../../../storage/log/disk.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';

export interface FileEdit {
  readonly file: string;
  readonly bytes: Buffer;
  readonly text: string;
  readonly removedKeys: readonly string[];
  readonly addedLines: readonly string[];
}

/**
 * Turns obsolete lines into comments, and appends new ones under a heading. Both name `command`,
 * and are read later to tell how the board was set up. `changesOften` selects the keys whose old
 * line is dropped when they get a new one, so that the file does not keep growing.
 */
export function editConfig(
  command: string,
  file: string,
  isObsolete: (key: string) => boolean,
  addedLines: string[],
  changesOften: (key: string) => boolean = () => false,
): FileEdit {
  const lines = new ConfigLines(readFileBytes(file));
  const obsolete = lines.entries.filter(({ key }) => isObsolete(key));
  for (const entry of obsolete) {
    const { key } = entry;
    const isDropped = changesOften(key) && addedLines.some((it) => it.startsWith(`${key}=`));
    lines.rewrite(entry, (old) => (isDropped ? '' : `# Before picket ${command}: ${old}`));
  }
  const bytes = lines.encode(addedLines, `# Added by picket ${command}`);
  const removedKeys = [...new Set(obsolete.map(({ key }) => key))];
  return { file, bytes, text: decodeText(bytes), removedKeys, addedLines };
}

/** A value takes the place of its key's last line, and the key's other lines are deleted. */
export function setLines(bytes: Buffer, values: Readonly<Record<string, string | null>>): Buffer {
  const lines = new ConfigLines(bytes);
  const added: string[] = [];
  for (const [key, value] of Object.entries(values)) {
    const old = lines.entries.filter((it) => keyOf(it.key) === key);
    for (const entry of old) lines.rewrite(entry, () => '');
    if (value === null) continue;
    const written = `${key}=${escapePropertyValue(value)}`;
    const last = old.at(-1);
    if (last === undefined) added.push(written);
    else lines.rewrite({ ...last, continuations: [] }, () => written + lines.newline);
  }
  return lines.encode(added);
}

export function isWritable({ file }: Pick<FileEdit, 'file'>): boolean {
  const target = realPath(file) ?? file;
  return [target, path.dirname(target)].every((it) => !accessErrorCode(it, fs.constants.W_OK));
}

/** Replaces the file atomically and durably, and by default keeps its owner and mode. */
export function writeEdit(
  { file, bytes }: Pick<FileEdit, 'file' | 'bytes'>,
  permissions: Permissions = fs.statSync(file),
): void {
  const target = fs.realpathSync(file);
  const options = { permissions, temporary: `${target}.recovery` };
  replaceFileSync(new OsDisk(), target, bytes, options);
}

type Entry = Pick<Property, 'key' | 'line' | 'continuations'>;

/** New text is ASCII: a file that is not UTF-16 is held as Latin-1, which keeps its bytes. */
class ConfigLines {
  readonly entries: readonly Entry[];
  readonly newline: string;
  /** Each with its line ending. */
  private readonly lines: string[];
  private readonly toBytes: (text: string) => Buffer;

  constructor(bytes: Buffer) {
    const { entries, problems } = parseProperties(decodeText(bytes));
    this.entries = [...entries, ...problems.map((it) => ({ ...it, continuations: [] }))];
    const encoding = isUtf16(bytes) ? 'utf16le' : 'latin1';
    const isSwapped = isUtf16(bytes) && bytes[0] === 0xfe;
    const swap = (it: Buffer): Buffer => (isSwapped ? Buffer.from(it).swap16() : it);
    const raw = swap(bytes).toString(encoding);
    const mark = /^(\ufeff|\xef\xbb\xbf)/.exec(raw)?.[0] ?? '';
    this.newline = raw.includes('\r') ? '\r\n' : '\n';
    this.lines = raw.slice(mark.length).match(/[^\r\n]*(\r\n?|\n)|[^\r\n]+/g) ?? [];
    this.toBytes = (edited) => swap(Buffer.from(mark + edited, encoding));
  }

  rewrite({ line, continuations }: Entry, change: (old: string) => string): void {
    const old = this.lines.slice(line - 1, line + continuations.length);
    this.lines.splice(line - 1, old.length, ...old.map(change));
  }

  /** Appends `added`, below `heading` unless the last paragraph has it already. */
  encode(added: readonly string[], heading?: string): Buffer {
    const text = this.lines.join('');
    if (added.length === 0) return this.toBytes(text);
    const ended = /[^\r\n]$/.test(text) ? text + this.newline : text;
    const kept = ended.split(/\r\n?|\n/).slice(0, -1);
    // A blank line ends a continuation.
    const gap = kept.at(-1)?.endsWith('\\') ? [''] : [];
    const paragraph = gap.length > 0 ? [] : kept.slice(kept.lastIndexOf('') + 1);
    const start = heading === undefined || paragraph.includes(heading) ? gap : ['', heading];
    const escaped = added.map((line) => line.replace(/[^ -~]+/g, escapePropertyValue));
    return this.toBytes(ended + [...start, ...escaped, ''].join(this.newline));
  }
}
