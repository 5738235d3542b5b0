/** Constructors for findings, and helpers for their evidence. */
import { isObject, tryParseJson } from '../../../common/formats/json.ts';
import type { Boards } from '../boards/boards.ts';
import { Violation } from '../checkers/violation.ts';
import type { Finding } from '../record.ts';
import { toSentence } from '../report/format.ts';

const EVIDENCE_MAX = 8;
const VIOLATIONS_MAX = 10;
const COMMON_FIELDS = ['level', 'time', 'pid', 'hostname', 'sid'];
const LOG_LINES = 3;
const LOG_LINE_MAX = 500;

export function heldFinding(...evidence: string[]): Finding {
  return { verdict: 'held', evidence: truncateEvidence(evidence) };
}

export function untestedFinding(...evidence: string[]): Finding {
  return { verdict: 'not tried', evidence: truncateEvidence(evidence) };
}

export function brokenFinding(evidence: readonly string[], atMs?: number): Finding {
  const when = atMs === undefined || !Number.isFinite(atMs) ? {} : { atMs: Math.round(atMs) };
  return { verdict: 'broken', evidence: truncateEvidence(evidence), ...when };
}

/** The verdict for a list of violations. It is `not tried` if `checkedCount` is 0. */
export function createFinding(
  checkedCount: number,
  violations: readonly string[],
  evidence: string,
): Finding {
  if (violations.length > 0) {
    const omittedCount = violations.length - VIOLATIONS_MAX;
    const rest = omittedCount > 0 ? [`And ${omittedCount} more.`] : [];
    return { verdict: 'broken', evidence: [...violations.slice(0, VIOLATIONS_MAX), ...rest] };
  }
  if (checkedCount === 0) return untestedFinding('Nothing in this run exercised this guarantee.');
  return { verdict: 'held', evidence: [evidence] };
}

/** Runs a checker. Returns a `broken` finding if it throws a Violation, else null. */
export function catchViolation(check: () => void): Finding | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof Violation) return brokenFinding([error.text], error.atMs);
    throw error;
  }
}

/** The last lines of a server's log, if it is readable. */
export function logLines(boards: Boards, sid: number): string[] {
  const log = boards.log(sid, LOG_LINES);
  return 'value' in log
    ? log.value.map(
        (line) =>
          `Log of board ${sid}: ${formatLogLine(line).replace(/\s+/g, ' ').slice(0, LOG_LINE_MAX)}`,
      )
    : [];
}

/** Formats a JSON log line: the message first, then the fields, without the common ones. */
function formatLogLine(line: string): string {
  const entry = tryParseJson(line);
  if (!isObject(entry)) return line;
  const { msg, ...fields } = entry;
  const extras = Object.entries(fields).filter(([name]) => !COMMON_FIELDS.includes(name));
  return [msg, ...extras.map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(' ');
}

function truncateEvidence(evidence: readonly string[]): string[] {
  const omittedCount = evidence.length - EVIDENCE_MAX;
  return [
    ...evidence.slice(0, EVIDENCE_MAX),
    ...(omittedCount > 0 ? [`${omittedCount} more lines are omitted`] : []),
  ].map(toSentence);
}
