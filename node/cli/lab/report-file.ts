/** Writes the HTML report of a run to a new file. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import type { RunRecord } from '../../lab/record.ts';
import { renderHtmlReport } from '../../lab/report/html-report.ts';

export class ReportError extends Error {
  constructor(directory: string, cause: unknown) {
    super(
      `Cannot write a report to ${path.resolve(directory)} (${errorCode(cause)}); choose ` +
        'another directory with --reports.',
    );
  }
}

/** Called before the first run, so that an unwritable directory fails early. */
export function prepareReports(directory: string): void {
  try {
    fs.mkdirSync(directory, { recursive: true });
    fs.accessSync(directory, fs.constants.W_OK);
  } catch (error) {
    throw new ReportError(directory, error);
  }
}

/** Never overwrites a file: repeating a run must not destroy the first report. */
export function writeReport(directory: string, record: RunRecord): string {
  const html = renderHtmlReport(record);
  for (let copy = 1; ; copy += 1) {
    const file = path.resolve(
      directory,
      `lab-${record.scenario.name}-${record.seed}${copy > 1 ? `-${copy}` : ''}.html`,
    );
    try {
      fs.writeFileSync(file, html, { flag: 'wx' });
      return file;
    } catch (error) {
      if (errorCode(error) === 'EEXIST') continue;
      if (errorCode(error) === 'ENOSPC') fs.rmSync(file, { force: true });
      throw new ReportError(directory, error);
    }
  }
}
