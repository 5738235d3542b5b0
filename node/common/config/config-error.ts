/** Lists all problems of a configuration file in one error, to avoid one restart per problem. */

import { printable } from '../../core/printable.ts';

const QUOTE_CHARS_MAX = 200;

/** Identifies a finding in `picket check --json`. Scripts rely on these values. */
export type ProblemId =
  | { readonly code: 'port-in-use'; readonly port: number }
  | { readonly code: 'address-unavailable' | 'name-is-loopback'; readonly host: string }
  | { readonly code: 'certificate-host'; readonly host: string }
  | { readonly code: 'certificate-expiry'; readonly expiresAtMs: number }
  | { readonly code: 'store-unusable' | 'store-entry' | 'port-denied' }
  | { readonly code: 'data-in-use' | 'data-volatile' | 'write-amplification' }
  | { readonly code: 'data-unusable'; readonly isRepairable?: true }
  | { readonly code: 'jvm-flag' | 'jvm-flag-unsupported' | 'jvm-flags-unread' | 'default-differs' }
  | { readonly code: 'wrong-unit' | 'exceeds-memory' | 'too-many-members' }
  | { readonly code: 'file-denied' | 'file-hidden' }
  | { readonly code: 'myid-missing' | 'cannot-vote' | 'key-changed' };

/** The `key` of a problem that concerns the whole file. */
export const WHOLE_FILE_KEY = 'file';

export interface ConfigProblem {
  readonly file: string;
  /** Undefined if the key is missing from the file. */
  readonly line: number | undefined;
  readonly key: string;
  /** The value in the file; undefined if it is missing or secret. */
  readonly value: string | undefined;
  /** The allowed values, or the remedy. */
  readonly message: string;
  readonly id?: ProblemId | undefined;
  /** See `Settings.warnIgnored`. */
  readonly isIgnored?: true;
}

export class ConfigError extends Error {
  readonly problems: readonly ConfigProblem[];
  /** The warnings for the same file, which often explain the cause of a problem. */
  readonly warnings: readonly string[];

  constructor(problems: readonly ConfigProblem[], warnings: readonly string[] = []) {
    super(problems.map(formatProblem).join('\n'));
    this.name = 'ConfigError';
    this.problems = problems;
    this.warnings = warnings;
  }
}

/** Formats a problem, for example `zoo.cfg:3: clientPort=99999: must be a port from 1 to 65535`. */
export function formatProblem({ file, line, key, value, message }: ConfigProblem): string {
  if (key === WHOLE_FILE_KEY && line === undefined) return printable(`${file}: ${message}`);
  const location = line === undefined ? file : `${file}:${line}`;
  const setting = value === undefined ? key : `${key}=${value}`;
  const excerpt =
    setting.length > QUOTE_CHARS_MAX ? `${setting.slice(0, QUOTE_CHARS_MAX)}…` : setting;
  return printable(`${location}: ${excerpt}: ${message}`);
}
