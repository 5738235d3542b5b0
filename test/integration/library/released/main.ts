/**
 * `npm run suite -- old-programs [VERSION...]`: runs each release's tests of the library against
 * today's package. They must fail exactly as differences.ts lists.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import process from 'node:process';
import { isBefore, RELEASES, releaseSkipReason } from '../../../helpers/apache/released.ts';
import { checkOutWithTodaysPackage } from './checkout.ts';
import { DIFFERENCES } from './differences.ts';
import { compare, runTests } from './results.ts';

const FIRST_WITH_LIBRARY = '0.3.0';

const releases = RELEASES.filter((it) => !isBefore(it, FIRST_WITH_LIBRARY));
const known = releases.map(({ version }) => version);
const versions = process.argv.length > 2 ? process.argv.slice(2) : known;
for (const version of [...versions, ...DIFFERENCES.flatMap((it) => it.versions)]) {
  assert.ok(known.includes(version), `${version} is not among the releases ${known.join(', ')}`);
}
for (const release of releases.filter(({ version }) => versions.includes(version))) {
  const print = (line: string) => process.stdout.write(`${release.version}: ${line}\n`);
  assert.ifError(releaseSkipReason(release));
  const files = await checkOutWithTodaysPackage(release);
  print(`running ${files.map((it) => path.basename(it, '.js')).join(', ')}`);
  const results = await runTests(files);
  const listed = DIFFERENCES.filter((it) => it.versions.includes(release.version));
  const problems = compare(results, listed);
  for (const { test, reason } of listed) print(`listed: ${test}\n    ${reason}`);
  for (const problem of problems) print(`FAILED: ${problem.replaceAll('\n', '\n    ')}`);
  const passed = results.filter(({ failure }) => failure === undefined).length;
  print(`${passed} of ${results.length} tests passed, ${problems.length} unexpected results`);
  if (problems.length > 0) process.exitCode = 1;
}
