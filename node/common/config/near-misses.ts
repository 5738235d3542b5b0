/**
 * Detects near misses: zoo.cfg lines that Java's properties format reads differently than the
 * author probably intended. Examples are unexpanded templates, trailing comments, quotes, and
 * Windows or shell paths. The value is never corrected, because a server may already have data
 * under that exact name.
 */
import process from 'node:process';
import { hasTrait } from './keys/key-traits.ts';
import type { Property } from './properties.ts';
import { normalizePunctuation } from './text-file.ts';

const TEMPLATES = [
  /\{[{%].{0,80}?[}%]\}/, // Jinja, Go
  /[$#]?\{[^{}]{1,80}\}/, // shells, Ruby, Python
  /\$(?!SYS\b)\(?[A-Za-z_]\w*\)?/, // shells, Kubernetes; $SYS is an MQTT topic
  /([%@])[A-Z_]{3}\w*\1|%\(\w+\)s/, // Windows, Maven, older Python
  /<{1,2}[^<>]{1,80}>+|\[[A-Za-z]+ [\w ]+\]/, // ERB, and <host> or [your path] from tutorials
];
const COMMENT = /\s(#|\/\/|;\s[a-z]+(\s|$))|\d#/i;
const HOST_KEY = /^server\.|(Address|Host)$/;

export const QUOTES_REASON = 'the quotes are read as part of the value; remove them';

/** Returns the cause and the remedy, or undefined if the line looks intentional. */
export function detectNearMiss({
  key,
  value,
  rawValue,
  continuations,
}: Property): string | undefined {
  if (hasTrait(key, 'path') && continuations.some((it) => /^\s*(#|[\w.]+\s*=)/.test(it))) {
    return 'the backslash at the end of this line joins the next line to the path; remove it';
  }
  const template = detectTemplate(`${key} ${value.split(COMMENT, 1)[0]}`);
  if (template !== undefined) return template;
  if (COMMENT.test(value)) {
    return 'a trailing comment is read as part of the value; move it to a separate line';
  }
  if (/^(["']).*\1$/.test(normalizePunctuation(value))) return QUOTES_REASON;
  if (hasTrait(key, 'path')) return detectWindowsPath(key, rawValue) ?? detectPathNearMiss(value);
  const scheme = /^[a-z]+:\/\//i.exec(value)?.[0];
  if (scheme !== undefined && HOST_KEY.test(key))
    return `takes a host, not a URL; remove ${scheme}`;
  const joinedKey = /^(?:[\w.-]+:\d+:)?\d+\s*([a-z][\w.]*)=/i.exec(value)?.[1];
  if (joinedKey === undefined || key.startsWith('picket.')) return undefined;
  return `two lines have run together; start a new line before ${joinedKey}`;
}

export function detectTemplate(text: string): string | undefined {
  const found = TEMPLATES.find((pattern) => pattern.test(text))?.exec(text)?.[0];
  if (found === undefined) return undefined;
  return `${found} is an unexpanded template; replace it with the actual value`;
}

/** A hint to append to an error about a value like CLIENT_PORT. Empty for other values. */
export function placeholderHint(value: string): string {
  const word = /^[A-Z_]{6,}(?=\/|$)/.exec(value)?.[0];
  return word === undefined ? '' : `; is ${word} an unexpanded template?`;
}

export function detectWindowsPath(key: string, rawValue: string): string | undefined {
  const isWindowsPath = hasTrait(key, 'path') && /^[a-z]\\?:[\\/]|^\\\\/i.test(rawValue);
  if (!isWindowsPath || process.platform === 'win32') return undefined;
  return `${rawValue} is a Windows path; use a path on this machine that starts with /`;
}

function detectPathNearMiss(value: string): string | undefined {
  if (value.startsWith('~')) {
    return 'only a shell expands ~ to the home directory; write the full path';
  }
  if (normalizePunctuation(value) === value) return undefined;
  const intended = normalizePunctuation(value);
  return `the path contains a typographic or invisible character; did you mean ${intended}?`;
}
