/**
 * `npm run suite -- old-programs`: runs the last release's tests of the library against today's
 * package. They must fail exactly as differences.ts lists.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import process from 'node:process';
import { LAST_RELEASE, releaseSkipReason } from '../../../helpers/apache/released.ts';
import { checkOutWithTodaysPackage } from './checkout.ts';
import { DIFFERENCES } from './differences.ts';
import { compare, runTests } from './results.ts';

const print = (line: string) => process.stdout.write(`${LAST_RELEASE.version}: ${line}\n`);

assert.ifError(releaseSkipReason(LAST_RELEASE));
const files = await checkOutWithTodaysPackage(LAST_RELEASE);
print(`running ${files.map((it) => path.basename(it, '.js')).join(', ')}`);
const results = await runTests(files);
const problems = compare(results, DIFFERENCES);
for (const { test, reason } of DIFFERENCES) print(`listed: ${test}\n    ${reason}`);
for (const problem of problems) print(`FAILED: ${problem.replaceAll('\n', '\n    ')}`);
const passed = results.filter(({ failure }) => failure === undefined).length;
print(`${passed} of ${results.length} tests passed, ${problems.length} unexpected results`);
if (problems.length > 0) process.exitCode = 1;
