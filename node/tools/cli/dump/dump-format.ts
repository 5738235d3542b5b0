/**
 * Writes a dump: YAML with one entry for each znode, under its relative path. A value gets the
 * plainest style that survives an editor, which may convert line ends and trim lines. The styles
 * are chosen here, so that no update of a library changes the files in a user's repository.
 */
import { aclText } from '../../../common/formats/acl-text.ts';
import { escapeChar } from '../../../core/printable.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { decodeText } from '../../../server/admin/web-ui/content.ts';

/** They keep both commands within the memory of a board. */
export const DUMP_LIMITS = {
  znodesMax: 100_000,
  bytesMax: 32 * 1024 * 1024,
  /** Holds any value of 1 MiB. */
  entryCharsMax: 4 * 1024 * 1024,
} as const;
export const LIMITS_TEXT = `${DUMP_LIMITS.znodesMax} znodes or ${DUMP_LIMITS.bytesMax} bytes`;

export const ROOT_KEY = '.';
export const SKIP_TAG = '!skip';

export interface Dumped {
  readonly data: Data;
  readonly acl: AclList | undefined;
  readonly isEphemeral: boolean;
}

/** Whitespace other than a space, and what a reader would not see or an editor may drop. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}\ufffd-\uffff]/gu;
/** YAML's limit for a key without a `?` is 1024 characters. */
const KEY_LENGTH_MAX = 1000;

/** Without `znode`, the entry says that it could not be read. */
export function formatEntry(relativePath: string, znode: Dumped | undefined): string {
  const name = relativePath === '' ? ROOT_KEY : formatLine(relativePath);
  const key = name.length > KEY_LENGTH_MAX ? `? ${name}\n:` : `${name}:`;
  if (znode === undefined) return `${key} ${SKIP_TAG} # could not be read\n`;
  const { data, acl, isEphemeral } = znode;
  if (acl === undefined && !isEphemeral) return `${key} ${formatData(data, '  ')}\n`;
  const lines = [
    key,
    `  data: ${formatData(data, '    ')}`,
    ...(isEphemeral ? ['  ephemeral: true'] : []),
    ...(acl ? ['  acl:', ...acl.map((it) => `    - ${formatLine(aclText([it]))}`)] : []),
  ];
  return `${lines.join('\n')}\n`;
}

/** Puts each subtree directly behind its parent, in every locale. */
export function sortPaths(paths: Iterable<string>): string[] {
  const keys = Array.from(paths, (it) => it.replaceAll('/', '\0'));
  return keys.sort().map((it) => it.replaceAll('\0', '/'));
}

function formatData(data: Data, indent: string): string {
  if (data === null) return '!!null';
  const text = decodeText(data);
  if (text === null) return `!!binary ${Buffer.from(data).toString('base64')}`;
  const isBlock =
    text.includes('\n') &&
    !/^\s|[ \t](?:\n|$)|\n\n$/.test(text) &&
    text.replace(/[\t\n]/g, '').search(INVISIBLE) < 0;
  if (!isBlock) return formatLine(text);
  const lines = text.replace(/\n$/, '').replace(/^(?=.)/gm, indent);
  return `${text.endsWith('\n') ? '|' : '|-'}\n${lines}`;
}

function formatLine(text: string): string {
  if (text.search(INVISIBLE) < 0) {
    if (/^[-+.]?[\w/\P{ASCII}]/u.test(text) && !/: | #|[: ]$/.test(text)) return text;
    if (/["\\]/.test(text)) return `'${text.replaceAll("'", "''")}'`;
  }
  return JSON.stringify(text).replace(INVISIBLE, (it) => it.split('').map(escapeChar).join(''));
}
