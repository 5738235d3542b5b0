/**
 * All that is wrong with a configuration file, in one error: nobody should have to restart the
 * server on a board without a screen once for every mistake.
 */

import { printable } from '../core/printable.ts';

/** Characters of a line that a message repeats. */
const SHOWN_MAX = 200;

export interface ConfigProblem {
  readonly file: string;
  /** Undefined for something that is missing from the file. */
  readonly line: number | undefined;
  readonly key: string;
  /** What the file says; undefined where nothing is said or where it is a secret. */
  readonly value: string | undefined;
  /** What is allowed, or what to do. */
  readonly message: string;
}

export class ConfigError extends Error {
  readonly problems: readonly ConfigProblem[];
  /** What else was found in the file. A warning often names the cause of a problem. */
  readonly warnings: readonly string[];

  constructor(problems: readonly ConfigProblem[], warnings: readonly string[] = []) {
    super(problems.map(formatProblem).join('\n'));
    this.name = 'ConfigError';
    this.problems = problems;
    this.warnings = warnings;
  }
}

/** `zoo.cfg:3: clientPort=99999: must be a port from 1 to 65535` */
export function formatProblem({ file, line, key, value, message }: ConfigProblem): string {
  const where = line === undefined ? file : `${file}:${line}`;
  const what = value === undefined ? key : `${key}=${value}`;
  const shown = what.length > SHOWN_MAX ? `${what.slice(0, SHOWN_MAX)}…` : what;
  return printable(`${where}: ${shown}: ${message}`);
}
