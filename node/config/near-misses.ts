/**
 * Recognises what people meant by a line of zoo.cfg that Java's format reads otherwise: a template,
 * a comment behind a value, quotes, a path for Windows or for a shell. The value is never changed,
 * because a peer may have its data under exactly that name.
 */
import { isUtf8 } from 'node:buffer';
import process from 'node:process';
import type { Property } from './properties.ts';
import { plainPunctuation } from './written-text.ts';

const TEMPLATES = [
  /\{[{%].{0,80}?[}%]\}/, // Jinja, Go
  /[$#]?\{[^{}]{1,80}\}/, // shells, Ruby, Python
  /\$(?!SYS\b)\(?[A-Za-z_]\w*\)?/, // shells, Kubernetes; $SYS is a topic of MQTT
  /([%@])[A-Z_]{3}\w*\1|%\(\w+\)s/, // Windows, Maven, older Python
  /<{1,2}[^<>]{1,80}>+|\[[A-Za-z]+ [\w ]+\]/, // ERB, and <host> or [your path] of tutorials
];
const COMMENT = /\s(#|\/\/|;\s[a-z]+(\s|$))|\d#/i;
const HOST_KEY = /^server\.|(Address|Host)$/;
const PATH_KEY = /(Dir|File)$|^picket\.supervisor\.port$/;

/** Cause and remedy; undefined for a line that looks as it was meant. */
export function nearMiss({ key, value, rawValue, continuations }: Property): string | undefined {
  if (PATH_KEY.test(key) && continuations.some((it) => /^\s*(#|[\w.]+\s*=)/.test(it))) {
    return 'the backslash at the end of this line joins the next line to the path; remove it';
  }
  const template = templateIn(`${key} ${value.split(COMMENT, 1)[0]}`);
  if (template !== undefined) return template;
  if (COMMENT.test(value)) {
    return 'a comment behind a value is read as part of the value; move it to a line of its own';
  }
  if (/^(["']).*\1$/.test(plainPunctuation(value))) {
    return 'the quotes are read as part of the value; remove them';
  }
  if (PATH_KEY.test(key)) return windowsPathIn(key, rawValue) ?? nearMissInPath(value);
  const scheme = /^[a-z]+:\/\//i.exec(value)?.[0];
  if (scheme !== undefined && HOST_KEY.test(key))
    return `takes a host, not a URL; remove ${scheme}`;
  const joined = /^(?:[\w.-]+:\d+:)?\d+\s*([a-z][\w.]*)=/i.exec(value)?.[1];
  if (joined === undefined || key.startsWith('picket.')) return undefined;
  return `two lines have run together; begin a new one before ${joined}`;
}

export function templateIn(text: string): string | undefined {
  const found = TEMPLATES.find((form) => form.test(text))?.exec(text)?.[0];
  if (found === undefined) return undefined;
  return `${found} is a template that was not filled in; write what it stands for`;
}

/** A remark to add to a complaint about a value like CLIENT_PORT; empty for other values. */
export function placeholderRemark(value: string): string {
  const word = /^[A-Z_]{6,}(?=\/|$)/.exec(value)?.[0];
  return word === undefined ? '' : `; is ${word} a template that was not filled in?`;
}

export function windowsPathIn(key: string, rawValue: string): string | undefined {
  const isWindowsPath = PATH_KEY.test(key) && /^[a-z]\\?:[\\/]|^\\\\/i.test(rawValue);
  if (!isWindowsPath || process.platform === 'win32') return undefined;
  return `${rawValue} is a Windows path; write a path of this machine, beginning with /`;
}

function nearMissInPath(value: string): string | undefined {
  // One Latin-1 byte anywhere, also in a comment, has the whole file read as Latin-1.
  const bytes = Buffer.from(value, 'latin1');
  if (bytes.toString('latin1') === value && isUtf8(bytes) && bytes.toString() !== value) {
    return `the file mixes UTF-8 and Latin-1; did you mean ${bytes}? Then save all of it as UTF-8`;
  }
  if (value.startsWith('~')) {
    return '~ stands for the home directory only in a shell; write the whole path';
  }
  if (plainPunctuation(value) === value) return undefined;
  const meant = plainPunctuation(value);
  return `has a typographic or invisible character, which stays in a path; did you mean ${meant}?`;
}
