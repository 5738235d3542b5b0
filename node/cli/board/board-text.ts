/** The text output of `picket board`: the health, each signal, and the fault policy. */

import os from 'node:os';
import type { Reading } from '../../../firmware-host/signals/signal.ts';
import { formatAction } from '../../../firmware-host/signals/signal-format.ts';
import { durationText } from '../../core/boards/board-format.ts';
import { printable } from '../../core/printable.ts';
import type { BoardInspection } from './board-inspection.ts';
import { tableLines } from './table-lines.ts';

export function boardLines(report: BoardInspection): string[] {
  const rows = Object.entries(report.signals).map(([signal, reading]) => {
    const isCached = signal === 'wear' && reading.state === 'known';
    return [signal, `${now(reading)}${isCached ? ' (as of the last boot)' : ''}`];
  });
  const table = tableLines([['signal', 'now'], ...rows]);
  const facts = tableLines(Object.entries(report.facts));
  const parts = [[...summaryOf(report)], table, facts, report.policy];
  return parts
    .filter((lines) => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))
    .map(printable);
}

function* summaryOf(report: BoardInspection): Generator<string> {
  const { health, model, isReadOnly, findings, lastFaults } = report;
  if (health === 'sound') yield `this ${model} is healthy: no known faults`;
  else yield `this ${model} is ${health === 'failed' ? 'unhealthy' : 'degraded'}:`;
  if (isReadOnly) yield "  the journal's disk is read-only: a server exits with code 21";
  for (const finding of findings) {
    yield `  ${finding.reason}`;
    const who = finding.isActedOn ? 'the server' : 'a server with a host agent';
    yield `  if this persists, ${who} ${formatAction(finding)}`;
  }
  for (const { reason, atSeconds, returnedAtSeconds } of lastFaults) {
    const ago = durationText(1000 * (os.uptime() - atSeconds));
    const since = returnedAtSeconds === null ? '' : '; it has rejoined';
    yield `a server on this board halted ${ago} ago: ${reason}${since}`;
  }
}

function now(reading: Reading): string {
  if (reading.state === 'known') return reading.text;
  return `${reading.state === 'unknown' ? 'unknown' : '–'}  ${reading.why}`;
}
