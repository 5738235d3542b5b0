/** Runs `picket doctor` as a subprocess, and checks the finding that it ranks first. */
import assert from 'node:assert/strict';
import type { FindingCode } from '../../../node/core/boards/finding.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { until } from '../system/processes.ts';
import { MAIN, runPicket } from './run-picket.ts';

export interface DoctorCall {
  readonly file: string;
  readonly args?: readonly string[];
  /** A command prefix, such as `unshare` with its options. */
  readonly prefix?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export function runDoctor({ file, args = [], prefix = [], env = {} }: DoctorCall) {
  return runPicket(['doctor', file, ...args], {
    env,
    program: [...prefix, process.execPath, MAIN],
  });
}

export async function doctorReport(call: DoctorCall): Promise<DoctorReport> {
  const { code, output } = await runDoctor({ ...call, args: [...(call.args ?? []), '--json'] });
  assert.ok(output.startsWith('{'), output);
  const report: DoctorReport = JSON.parse(output);
  const hasError = report.findings.some(({ severity }) => severity === 'error');
  assert.equal(code, hasError ? ExitCode.problemFound : ExitCode.ok);
  return report;
}

/** Repeats the examination, because servers need a moment to notice a fault. */
export async function awaitFirstFinding(
  call: DoctorCall,
  code: FindingCode,
  pattern: RegExp,
): Promise<DoctorReport> {
  let last: DoctorReport | undefined;
  return await until(`${code} ${pattern} to come first`, 30_000, async () => {
    last = await doctorReport(call);
    const [first] = last.findings;
    return first?.code === code && pattern.test(first.text) && last;
  }).catch((error) => {
    throw new Error(`${error}\n${JSON.stringify(last?.findings, null, 2)}`);
  });
}
