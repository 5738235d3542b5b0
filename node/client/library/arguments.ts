/** Validates arguments, because JavaScript callers have no type checker to catch a typo. */

import { isInteger } from '../../common/formats/json.ts';
import { pathProblem } from '../session/client-path.ts';
import { PicketError } from './errors.ts';

/** What a value must be, and a test for it. */
export type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];
export type Rules = Readonly<Record<string, Rule>>;

/** The maximum for a timer delay and for a znode version. */
const INT32_MAX = 0x7fffffff;

export const BOOLEAN: Rule = ['true or false', (value) => typeof value === 'boolean'];
export const STRING: Rule = ['a string', (value) => typeof value === 'string'];
export const FUNCTION: Rule = ['a function', (value) => typeof value === 'function'];
export const ARRAY: Rule = ['an array', Array.isArray];
export const OBJECT: Rule = ['an object', (value) => typeof value === 'object' && value !== null];
export const NAME: Rule = [
  'a valid znode name, without "/"',
  (value) => typeof value === 'string' && /^[^/]+$/.test(value) && !pathProblem(`/${value}`),
];

export const STREAM_RULES: Rules = {
  signal: ['an AbortSignal', (value) => value instanceof AbortSignal],
};
export const CALL_RULES: Rules = {
  ...STREAM_RULES,
  timeoutMs: [
    `a number from 1 to ${INT32_MAX}, or Infinity`,
    (value) => typeof value === 'number' && value > 0 && (value <= INT32_MAX || value === Infinity),
  ],
};
export const READ_RULES: Rules = { ...CALL_RULES, sync: BOOLEAN };
export const ACL_RULES: Rules = { ...CALL_RULES, acl: ARRAY };
export const UPDATE_RULES: Rules = {
  ...ACL_RULES,
  guard: [
    'a lock, as lock, lead or semaphore passes it to its callback or resolves to it',
    (value) => typeof Object(value).path === 'string' && !pathProblem(Object(value).path),
  ],
};
export const RECIPE_RULES: Rules = { ...ACL_RULES, containerAncestors: BOOLEAN };
export const CONNECT_RULES: Rules = {
  ...ACL_RULES,
  sessionTimeoutMs: integer(1, 1_000_000_000),
  login: OBJECT,
  sasl: OBJECT,
  tls: [
    'true, false, an object or a function',
    (value) => [BOOLEAN, OBJECT, FUNCTION].some(([, isValid]) => isValid(value)),
  ],
  allowReadOnly: BOOLEAN,
  learnServers: BOOLEAN,
  failoverDuringWrites: BOOLEAN,
  requestBytesMax: integer(1024),
  onError: FUNCTION,
};
const PEM: Rule = [
  'PEM text, not a file name',
  (value) =>
    (typeof value === 'string' || value instanceof Uint8Array) &&
    Buffer.from(value).includes('-----BEGIN '),
];
const TLS_VERSION = oneOf('TLSv1.2', 'TLSv1.3');
export const TLS_RULES: Rules = {
  ca: [PEM[0], (value) => [value].flat().every(PEM[1])],
  cert: PEM,
  key: PEM,
  passphrase: STRING,
  servername: STRING,
  checkServerIdentity: FUNCTION,
  minVersion: TLS_VERSION,
  maxVersion: TLS_VERSION,
  ciphers: STRING,
};
export const VERSION_ONLY_RULES: Rules = { version: integer(-INT32_MAX - 1) };
export const VERSION_RULES: Rules = { ...CALL_RULES, ...VERSION_ONLY_RULES };

export function integer(min: number, max = INT32_MAX): Rule {
  return [`an integer from ${min} to ${max}`, (value) => isInteger(value, min, max)];
}

export function oneOf(...choices: readonly string[]): Rule {
  return [`one of ${choices.join(', ')}`, (value) => choices.some((choice) => choice === value)];
}

/** The message omits the value, which may be a password. */
export function check(name: string, value: unknown, [expected, isValid]: Rule): void {
  if (!isValid(value)) throw badArguments(`${name} must be ${expected}`);
}

export function checkOptions(options: object | undefined, rules: Rules): void {
  if (options === undefined) return;
  check('options', options, OBJECT);
  if (options instanceof AbortSignal) throw badArguments('pass the signal as { signal }');
  for (const [name, value] of Object.entries(options)) {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
    if (rule === undefined) {
      const known = Object.keys(rules).join(', ');
      throw badArguments(`unknown option ${JSON.stringify(name)}; the options are ${known}`);
    }
    if (value !== undefined) check(name, value, rule);
  }
}

export function checkPath(path: string, isSequential = false): void {
  check('path', path, STRING);
  const problem = pathProblem(path, isSequential);
  // Strip the raw path from `problem`: PicketError adds it to the message in escaped form.
  if (problem !== undefined) throw badArguments(problem.replace(/^.* caused by /s, ''), path);
}

export function badArguments(detail: string, path?: string): PicketError {
  return new PicketError('BadArguments', { detail, path });
}
