/** Makes findings, and the evidence that several of them share. */
import type { Boards } from '../boards/boards.ts';
import { Violation } from '../checkers/violation.ts';
import type { Finding } from '../record.ts';
import { sentence } from '../report/words.ts';

const EVIDENCE_MAX = 8;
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

/** The finding if a checker objects, else null. */
export function objection(check: () => void): Finding | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof Violation) return broken([error.text], error.atMs);
    throw error;
  }
}

/** The end of a peer's log, where it can be read. */
export function logLines(boards: Boards, sid: number): string[] {
  const log = boards.log(sid, LOG_LINES);
  return 'value' in log
    ? log.value.map(
        (line) =>
          `Log of board ${sid}: ${readable(line).replace(/\s+/g, ' ').slice(0, LOG_LINE_MAX)}`,
      )
    : [];
}

/** Picket logs JSON. Its message comes first here, and the fields that every line has are left out. */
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
    ...(more > 0 ? [`${more} more lines are left out`] : []),
  ].map(sentence);
}
