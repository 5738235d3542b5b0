/** The text output of `picket board`: the health, each signal, and the fault policy. */

import os from 'node:os';
import type { Reading } from '../../../common/signals/signal.ts';
import { formatAction } from '../../../common/signals/signal-format.ts';
import { formatAge } from '../../../core/boards/board-format.ts';
import { printable } from '../../../core/printable.ts';
import { formatTable } from '../common/table-lines.ts';
import type { BoardInspection } from './board-inspection.ts';

export function formatBoardReport(report: BoardInspection): string[] {
  const rows = Object.entries(report.signals).map(([signal, reading]) => {
    const isCached = signal === 'wear' && reading.state === 'known';
    return [signal, `${formatReading(reading)}${isCached ? ' (as of the last boot)' : ''}`];
  });
  const table = formatTable([['signal', 'now'], ...rows]);
  const facts = formatTable(Object.entries(report.facts));
  const parts = [[...formatSummary(report)], table, facts, report.policy];
  return parts
    .filter((lines) => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))
    .map(printable);
}

function* formatSummary(report: BoardInspection): Generator<string> {
  const { health, model, isReadOnly, findings, lastFaults } = report;
  const detail =
    findings.length === 0 ? ': no known faults' : ', with faults that are only logged:';
  if (health === 'sound') yield `this ${model} is healthy${detail}`;
  else yield `this ${model} is ${health === 'failed' ? 'unhealthy' : 'degraded'}:`;
  if (isReadOnly) yield "  the journal's disk is read-only: a server exits with code 21";
  for (const finding of findings) {
    yield `  ${finding.reason}`;
    const subject = finding.isActedOn ? 'the server' : 'a server with a host agent';
    yield `  if this persists, ${subject} ${formatAction(finding)}`;
  }
  for (const { reason, atSeconds, returnedAtSeconds } of lastFaults) {
    const ago = formatAge(1000 * (os.uptime() - atSeconds));
    const rejoinNote = returnedAtSeconds === null ? '' : '; it has rejoined';
    yield `a server on this board halted ${ago} ago: ${reason}${rejoinNote}`;
  }
}

export function formatReading(reading: Reading): string {
  if (reading.state === 'known') return reading.text;
  return `${reading.state === 'unknown' ? 'unknown' : '–'}  ${reading.why}`;
}
