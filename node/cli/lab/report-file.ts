/** Puts the HTML report of a run into a file of its own. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import type { RunRecord } from '../../lab/record.ts';
import { htmlReport } from '../../lab/report/html-report.ts';

export class ReportError extends Error {
  constructor(directory: string, cause: unknown) {
    super(
      `No report can be written to ${path.resolve(directory)} (${errorCode(cause)}); ` +
        'name another directory with --reports.',
    );
  }
}

/** Called before the first run, so that no run is made in vain. */
export function prepareReports(directory: string): void {
  try {
    fs.mkdirSync(directory, { recursive: true });
    fs.accessSync(directory, fs.constants.W_OK);
  } catch (error) {
    throw new ReportError(directory, error);
  }
}

/** Never replaces a file: a repeated run must not destroy the evidence of the first. */
export function writeReport(directory: string, record: RunRecord): string {
  const html = htmlReport(record);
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
