/**
 * `picket doctor`: examines a board and its ensemble, whether or not the local server runs, and
 * prints findings with remedies. It must never disturb a serving ensemble or change its files.
 */
import process from 'node:process';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { notify, runCommand } from '../../management/command/report.ts';
import { bundleFileName, writeBundle } from './bundle.ts';
import { type ExaminationOptions, examine } from './examination.ts';
import { reportLines } from './report-text.ts';

export interface DoctorOptions extends ExaminationOptions {
  readonly json: boolean;
  /** The archive to write; true for a default name. */
  readonly bundle?: string | true;
}

/**
 * Forces the exit this long after the output, in case a dead board's name lookup is still pending.
 */
const EXIT_DELAY_MS = 500;

export function runDoctor(file: string, options: DoctorOptions): Promise<number> {
  return runCommand('doctor', async () => {
    const archive = options.bundle === undefined ? undefined : bundleFileName(options.bundle);
    const examination = await examine(file, options);
    const { report } = examination;
    const text = options.json ? JSON.stringify(report, null, 2) : reportLines(report).join('\n');
    try {
      // Write the archive first: the process exits if a reader such as `head` closes stdout.
      if (archive !== undefined) await writeBundle(archive, examination);
    } finally {
      await new Promise((resolve) => process.stdout.write(`${text}\n`, resolve));
    }
    if (archive !== undefined) {
      notify('doctor', `wrote ${archive}. It contains host names; review it before you share it.`);
    }
    return report.findings[0]?.severity === 'error' ? ExitCode.problemFound : ExitCode.ok;
  }).finally(() => setTimeout(() => process.exit(), EXIT_DELAY_MS).unref());
}
