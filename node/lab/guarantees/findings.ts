/** Constructors for findings, and helpers for their evidence. */
import type { Boards } from '../boards/boards.ts';
import { Violation } from '../checkers/violation.ts';
import type { Finding } from '../record.ts';
import { toSentence } from '../report/format.ts';

const EVIDENCE_MAX = 8;
const VIOLATIONS_MAX = 10;
const COMMON_FIELDS = ['level', 'time', 'pid', 'hostname', 'sid'];
const LOG_LINES = 3;
const LOG_LINE_MAX = 500;

export function held(...evidence: string[]): Finding {
  return { verdict: 'held', evidence: shortened(evidence) };
}

export function notTried(...evidence: string[]): Finding {
  return { verdict: 'not tried', evidence: shortened(evidence) };
}

export function broken(evidence: readonly string[], atMs?: number): Finding {
  const when = atMs === undefined || !Number.isFinite(atMs) ? {} : { atMs: Math.round(atMs) };
  return { verdict: 'broken', evidence: shortened(evidence), ...when };
}

/** The verdict for a list of violations. If no items were `checked`, it is `not tried`. */
export function findingOf(checked: number, violations: readonly string[], proof: string): Finding {
  if (violations.length > 0) {
    const more = violations.length - VIOLATIONS_MAX;
    const rest = more > 0 ? [`And ${more} more.`] : [];
    return { verdict: 'broken', evidence: [...violations.slice(0, VIOLATIONS_MAX), ...rest] };
  }
  if (checked === 0) return notTried('Nothing in this run exercised this guarantee.');
  return { verdict: 'held', evidence: [proof] };
}

/** Runs a checker. Returns a `broken` finding if it throws a Violation, else null. */
export function violationOf(check: () => void): Finding | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof Violation) return broken([error.text], error.atMs);
    throw error;
  }
}

/** The last lines of a server's log, if it is readable. */
export function logLines(boards: Boards, sid: number): string[] {
  const log = boards.log(sid, LOG_LINES);
  return 'value' in log
    ? log.value.map(
        (line) =>
          `Log of board ${sid}: ${readable(line).replace(/\s+/g, ' ').slice(0, LOG_LINE_MAX)}`,
      )
    : [];
}

/** Formats a JSON log line: the message first, then the fields, without the common ones. */
function readable(line: string): string {
  try {
    const { msg, ...fields } = JSON.parse(line);
    const facts = Object.entries(fields).filter(([name]) => !COMMON_FIELDS.includes(name));
    return [msg, ...facts.map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(' ');
  } catch {
    return line;
  }
}

function shortened(evidence: readonly string[]): string[] {
  const more = evidence.length - EVIDENCE_MAX;
  return [
    ...evidence.slice(0, EVIDENCE_MAX),
    ...(more > 0 ? [`${more} more lines are omitted`] : []),
  ].map(toSentence);
}
