/**
 * Reads a dump. The YAML library needs kilobytes for each entry, so it gets one at a time. Where
 * YAML would silently drop a part of what was typed, as in `color: #fff`, this refuses the line.
 */
import { isMap, isNode, isScalar, isSeq, Lexer, parseDocument, type Scalar } from 'yaml';
import { parseAcl } from '../../../common/formats/acl-text.ts';
import { isValidId } from '../../../core/tree/acl/access.ts';
import type { Acl } from '../../../core/tree/acl/acl.ts';
import { childPath, isInSubtree, PATH_LENGTH_MAX, validatePath } from '../../../core/tree/path.ts';
import type { Data } from '../../../core/tree/txn.ts';
import type { Wanted } from '../../../server/changes/planner.ts';
import { DUMP_LIMITS, LIMITS_TEXT, ROOT_KEY, SKIP_TAG } from './dump-format.ts';

export interface Entry extends Wanted {
  readonly line: number;
  /** `apply` leaves it and its descendants alone. */
  readonly isSkipped?: boolean;
  readonly isEphemeral?: boolean;
}

/** The message has the remedy. */
export class LineError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

export const TOO_LARGE = `the subtree exceeds ${LIMITS_TEXT}; apply it in parts`;

/** Without the schema's types, `007` and `no` stay text. */
const YAML_OPTIONS = {
  schema: 'failsafe',
  resolveKnownTags: false,
  prettyErrors: false,
  uniqueKeys: false,
} as const;
const TAG_PREFIX = 'tag:yaml.org,2002:';
const ENTRY_TOKENS_MAX = 50_000;
const QUOTE_REMEDY = "put the value in 'single quotes'";
const ENTRY_REMEDY = 'write each znode as "path/to/name: value", without indentation';

/** Throws LineError. */
export function* parseDump(text: string, root: string): Generator<Entry> {
  let line = 1;
  for (const [index, part] of splitEntries(text).entries()) {
    const entries = [...new PartParser(part, line).parse(root)];
    // Only the comments at the top, and a `---` below them, have no entry.
    if (entries.length === 0 && index > 1) throw new LineError(line, ENTRY_REMEDY);
    yield* entries;
    line += countLineBreaks(part);
  }
}

export function countLineBreaks(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

class PartParser {
  private readonly text: string;
  private readonly firstLine: number;

  constructor(text: string, firstLine: number) {
    this.text = text;
    this.firstLine = firstLine;
  }

  *parse(root: string): Generator<Entry> {
    if (isTooLong(this.text)) this.fail(0, 'this entry is too long; check that it is a dump');
    if (/^(?:<{7}|={7}|>{7})(?: |$)/m.test(this.text))
      this.fail(0, 'this is a marker of a merge conflict; resolve that first');
    const { contents, errors } = parseDocument(this.text, YAML_OPTIONS);
    for (const { code, message, pos } of errors) {
      const hasTab = code === 'TAB_AS_INDENT' || this.text.includes('\n\t');
      const remedy = hasTab
        ? 'indent with spaces, not tabs'
        : `${QUOTE_REMEDY}, and ${ENTRY_REMEDY}`;
      // An open quote is noticed only at the end of the entry.
      const offset = code === 'MISSING_CHAR' ? 0 : Math.min(pos[0], this.text.trimEnd().length);
      this.fail(offset, `invalid YAML (${message.slice(0, 80)}); ${remedy}`);
    }
    if (contents === null || (isScalar(contents) && isBlank(contents))) return;
    if (!isMap(contents) || contents.flow) this.fail(contents, ENTRY_REMEDY);
    for (const { key, value } of contents.items) {
      const place = { path: this.parsePath(key, root), line: this.lineOf(key) };
      yield { ...place, ...this.parseValue(value ?? this.fail(key, ENTRY_REMEDY)) };
    }
  }

  private parsePath(key: unknown, root: string): string {
    const name = this.parseText(key);
    if (name === ROOT_KEY) return root;
    if (name.startsWith('/')) {
      const relative = name.slice(isInSubtree(name, root) ? childPath(root, '').length : 1);
      this.fail(key, `paths are relative to ${root}; write "${relative.slice(0, 80) || ROOT_KEY}"`);
    }
    if (isScalar(key) && key.type === 'PLAIN' && /^\s|\s$|\p{Cf}/u.test(name))
      this.fail(key, 'the path has an invisible character; retype it, or put it in quotes');
    const path = childPath(root, name);
    if (path.length > PATH_LENGTH_MAX)
      this.fail(key, `the path has over ${PATH_LENGTH_MAX} characters; shorten it`);
    const problem = name === '' ? 'path is empty' : validatePath(`/${name}`, false);
    if (problem !== null) this.fail(key, `the ${problem}; write it like "pump/speed"`);
    return path;
  }

  private parseValue(node: unknown): Omit<Entry, 'path' | 'line'> {
    if (isScalar(node) && node.tag === SKIP_TAG && node.value === '') return { isSkipped: true };
    if (!isMap(node) || node.flow) return { data: this.parseData(node) };
    const fields = new Map<string, unknown>();
    for (const { key, value } of node.items) {
      const name = this.parseText(key);
      if (!['data', 'acl', 'ephemeral'].includes(name))
        this.fail(key, `only data, acl and ephemeral can be indented; ${ENTRY_REMEDY}`);
      if (fields.has(name)) this.fail(key, `${name} is repeated; remove one`);
      fields.set(name, value ?? this.fail(key, `${name} has no value; add one`));
    }
    const [data, acl, ephemeral] = [fields.get('data'), fields.get('acl'), fields.get('ephemeral')];
    if (ephemeral !== undefined && this.parseText(ephemeral) !== 'true')
      this.fail(ephemeral, 'ephemeral can only be true; remove the line');
    return {
      data: data === undefined ? undefined : this.parseData(data),
      acl: acl === undefined ? undefined : this.parseAclList(acl),
      isEphemeral: ephemeral !== undefined,
    };
  }

  private parseData(node: unknown): Data {
    if (isScalar(node) && node.tag === `${TAG_PREFIX}null` && node.value === '') return null;
    if (!isScalar(node) || node.tag !== `${TAG_PREFIX}binary`)
      return Buffer.from(this.parseText(node));
    const base64 = String(node.value).replace(/\s/g, '');
    const data = Buffer.from(base64, 'base64');
    if (data.toString('base64') === base64) return data;
    return this.fail(node, 'the value is not valid base64; correct it, or remove !!binary');
  }

  private parseAclList(node: unknown): Acl[] {
    const remedy = 'write one entry on each line, like "- world:anyone:r" or "- sasl:ana:cdrwa"';
    if (!isSeq(node) || node.items.length === 0) this.fail(node, `acl must be a list; ${remedy}`);
    return node.items.map((item) => {
      // An id may contain commas, at which `parseAcl` would split it.
      const [, scheme = '', id = '', letters] =
        /^([^:]*):(.*):([^:]*)$/s.exec(this.parseText(item)) ?? [];
      const perms = parseAcl(`::${letters}`, () => {})?.[0]?.perms;
      if (perms !== undefined && isValidId({ scheme, id })) return { perms, id: { scheme, id } };
      return this.fail(item, `the ACL entry is not valid; ${remedy}`);
    });
  }

  private parseText(node: unknown): string {
    if (!isScalar(node) || node.tag !== undefined || node.anchor !== undefined)
      this.fail(node, `YAML does not read this as text; ${QUOTE_REMEDY}`);
    if (isBlank(node))
      this.fail(node, 'the value is missing; write "" for an empty one, and quote a leading #');
    const [start = 0, end] = node.range ?? [];
    if (node.type === 'PLAIN' && this.text.slice(start, end).includes('\n'))
      this.fail(node, `the value runs on into the next line; ${ENTRY_REMEDY}, or start it with |`);
    if (node.type === 'PLAIN' && /^[ \t]+#\S/.test(this.text.slice(end)))
      this.fail(node, `# starts a comment; ${QUOTE_REMEDY}, or put a space after the #`);
    const text = String(node.value);
    if (/\p{Cs}/u.test(text)) this.fail(node, 'a \\u escape is half of a pair; use !!binary');
    return text;
  }

  private lineOf(place: unknown): number {
    const offset = isNode(place) ? (place.range?.[0] ?? 0) : Number(place);
    return this.firstLine + countLineBreaks(this.text.slice(0, offset));
  }

  /** `place` is a node or an offset. */
  private fail(place: unknown, message: string): never {
    throw new LineError(this.lineOf(place), message);
  }
}

/** An entry starts on a line without indentation. A colon there follows a long key. */
function splitEntries(text: string): string[] {
  // The comments at the top and a `---` are parts too.
  const partsMax = DUMP_LIMITS.znodesMax + 2;
  const parts = text.split(/(?<=\n)(?=[^ \t\n#:])/, partsMax + 1);
  if (parts.length <= partsMax) return parts;
  throw new LineError(1 + countLineBreaks(parts.slice(0, -1).join('')), TOO_LARGE);
}

function isBlank({ type, value }: Scalar): boolean {
  return type === 'PLAIN' && !value;
}

function isTooLong(text: string): boolean {
  if (text.length > DUMP_LIMITS.entryCharsMax) return true;
  if (text.length < ENTRY_TOKENS_MAX) return false;
  let count = 0;
  for (const _ of new Lexer().lex(text)) if (++count > ENTRY_TOKENS_MAX) return true;
  return false;
}
