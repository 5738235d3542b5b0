/**
 * Marker files in the run directory for real boards that the run has taken down. Each file is
 * flushed before the board is touched, so that the cleanup can always restore the board.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type Launch, runPicketPower } from './picket-power.ts';

/** A `relay` file contains the path of the `zoo.cfg`; the others contain an operator prompt. */
export type MarkerKind = 'relay' | 'power' | 'cable' | 'stop';

const MARKER_FILE = /^off-(relay|power|cable|stop)-(\d+)$/;

export function writeMarker(dir: string, kind: MarkerKind, sid: number, text: string): void {
  const tempFile = path.join(dir, 'draft');
  fs.writeFileSync(tempFile, text, { flush: true, mode: 0o600 });
  fs.renameSync(tempFile, markerPath(dir, kind, sid));
}

export function removeMarker(dir: string, kind: MarkerKind, sid: number): void {
  fs.rmSync(markerPath(dir, kind, sid), { force: true });
}

export interface RestoreReport {
  readonly switchedOn: string[];
  /** Manual steps for the operator. */
  readonly manualSteps: string[];
  /** Relays that are still off. Their marker files are kept. */
  readonly failures: string[];
}

export async function restoreBoards(dir: string): Promise<RestoreReport> {
  const report: RestoreReport = { switchedOn: [], manualSteps: [], failures: [] };
  const launch: Launch = ([program, ...args]) => spawn(program, args, { detached: true });
  for (const name of fs.readdirSync(dir)) {
    const [, kind, sid] = MARKER_FILE.exec(name) ?? [];
    if (sid === undefined) continue;
    const text = fs.readFileSync(path.join(dir, name), 'utf8');
    if (kind !== 'relay') {
      report.manualSteps.push(text);
      continue;
    }
    const { problem } = await runPicketPower(launch, text, 'on', sid);
    if (problem === undefined) {
      removeMarker(dir, kind, Number(sid));
      report.switchedOn.push(`Switched on: the relay of board ${sid}`);
    } else report.failures.push(`board ${sid} may be off (${problem}); run picket lab clean`);
  }
  return report;
}

function markerPath(dir: string, kind: MarkerKind, sid: number): string {
  return path.join(dir, `off-${kind}-${sid}`);
}
