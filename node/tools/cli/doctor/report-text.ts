/** The text output of `picket doctor`: the findings, and then what was measured. */

import { formatHeartbeatTimeout } from '../../../core/boards/board-format.ts';
import type { Finding } from '../../../core/boards/finding.ts';
import { printable } from '../../../core/printable.ts';
import { pluralize } from '../../../core/quantities.ts';
import { formatReading } from '../board/board-text.ts';
import { formatTable } from '../common/table-lines.ts';
import type { SensorSource } from './board-findings.ts';
import type { DoctorReport } from './examination.ts';
import type { FlushResult } from './flush-test.ts';

const NO_VALUE = '–';
const OUTPUT_CHARS_MAX = 100;

/** Findings are not wrapped, so that their commands can be pasted. */
export function reportLines(report: DoctorReport): string[] {
  const { findings, board } = report;
  const signals = Object.entries(board.signals)
    // Only a running server measures these.
    .filter(([signal]) => !['clock', 'pauses', 'flushes'].includes(signal))
    .map(([signal, reading]) => [signal, formatReading(reading)]);
  const parts = [
    [formatHeadline(findings)],
    ...findings.map(findingLines),
    serverLines(report),
    report.open ? [`${report.open.text} ${report.open.command}`] : [],
    report.heartbeat ? [formatHeartbeatTimeout(report.heartbeat)] : [],
    [`Flush test: ${formatFlush(report.flush)}.`],
    [`Sensors of this ${board.model}:`, ...formatTable(signals)],
    ['Sensor files and programs:', ...board.sources.map(formatSource)],
  ];
  return parts
    .filter((lines) => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))
    .map(printable);
}

function formatHeadline(findings: readonly Finding[]): string {
  const counts = (['error', 'warning'] as const).flatMap((severity) => {
    const { length } = findings.filter((it) => it.severity === severity);
    return length === 0 ? [] : [pluralize(length, severity)];
  });
  if (counts.length === 0) return 'No problems found.';
  const hasMultipleErrors = findings[1]?.severity === 'error';
  const advice = hasMultipleErrors ? ' Start with the first: the others may follow from it.' : '';
  return `Found ${counts.join(' and ')}.${advice}`;
}

function findingLines({ severity, text, remedy }: Finding): string[] {
  return [`${severity}: ${text}`, ...(remedy === undefined ? [] : [`  remedy: ${remedy}`])];
}

function serverLines({ servers, sid: ownSid }: DoctorReport): string[] {
  if (servers.length === 0) return [];
  const header = ['server', 'host', 'role', 'election', 'quorum', 'client', 'clock', 'version'];
  const rows = servers.map(({ sid, host, role, ports, clockOffsetMs, software }) => {
    const clock = clockOffsetMs === null ? null : `${Math.round(clockOffsetMs / 1000) || 0} s`;
    const cells = [host, role, ports.election, ports.quorum, ports.client, clock, software];
    return [sid === ownSid ? `${sid} (this)` : String(sid), ...cells.map((it) => it ?? NO_VALUE)];
  });
  return formatTable([header, ...rows], '');
}

function formatFlush(result: FlushResult): string {
  if ('skipped' in result) return `skipped, because ${result.skipped}`;
  if ('error' in result) return `failed (${result.error})`;
  return `median ${result.medianMs} ms, maximum ${result.maxMs} ms, of ${result.count}`;
}

function formatSource({ source, output, error = 'missing or unreadable' }: SensorSource): string {
  const text = (output ?? `${NO_VALUE} ${error}`).replaceAll('\n', ' | ');
  const ellipsis = text.length > OUTPUT_CHARS_MAX ? '…' : '';
  return `  ${source}: ${text.slice(0, OUTPUT_CHARS_MAX)}${ellipsis}`;
}
