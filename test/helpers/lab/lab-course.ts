/** Runs a bundled course scenario on process boards through the `picket` command. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { RunRecord, Verdict } from '../../../node/tools/lab/record.ts';
import { ROOT, readFile } from '../repository/source-files.ts';
import { tempDir } from '../system/temp-dir.ts';

export interface CourseRun extends RunRecord {
  readonly html: string;
}

/** `edit` modifies the scenario text before the run. */
export async function runCourse(
  name: string,
  outcome: RunRecord['outcome'],
  edit = (text: string): string => text,
  flags: readonly string[] = [],
): Promise<CourseRun> {
  const cwd = tempDir();
  fs.writeFileSync(path.join(cwd, 'own.yaml'), edit(readFile(`deploy/lab/${name}.yaml`).text));
  const args = [path.join(ROOT, 'deploy/bin/picket.js'), 'lab', 'run', 'own.yaml', '--json'];
  const [json, view] = await new Promise<[string, string]>((resolve) => {
    execFile(process.execPath, [...args, ...flags], { cwd, maxBuffer: 2 ** 26 }, (_, ...output) =>
      resolve(output),
    );
  });
  const record: RunRecord & { report: string } = JSON.parse(json || '{}');
  assert.equal(record.outcome, outcome, view);
  return { ...record, html: fs.readFileSync(path.resolve(cwd, record.report), 'utf8') };
}

/** The names of the guarantees that got this verdict. */
export function withVerdict({ promises }: RunRecord, verdict: Verdict): string[] {
  return promises.filter((it) => it.verdict === verdict).map(({ promise }) => promise);
}
