/**
 * `npm run suite -- arm [4] [16]`: runs the ARM trial with each page size, in KiB. The default is
 * both.
 */
import path from 'node:path';
import { errorMessage } from '../../../node/core/system-error.ts';
import { fetchNodeForPackage } from '../../helpers/commands/debian-package.ts';
import { buildArmImage, buildCardImage } from '../rig/card-image.ts';
import { rigSkipReason } from '../rig/requirements.ts';
import { runInLab } from '../rig/run-in-lab.ts';
import { CPU_BY_PAGE_KIB } from './arm-board.ts';

const TRIAL = ['--test-reporter=spec', path.join(import.meta.dirname, 'trial.js')];
/** The lab has namespaces for the two native boards. The ARM board joins through a tap device. */
const NATIVE_BOARDS = 2;

try {
  const known = Object.keys(CPU_BY_PAGE_KIB);
  const chosen = process.argv.slice(2);
  if (chosen.some((pageKib) => !known.includes(pageKib))) {
    throw new Error(`usage: npm run suite -- arm [PAGE-KIB...], with ${known.join(' or ')}`);
  }
  const skipReason = rigSkipReason();
  if (skipReason !== undefined) throw new Error(`no virtual boards on this machine: ${skipReason}`);
  // The lab is an isolated network, so download everything first.
  await buildCardImage(false);
  await buildArmImage();
  await fetchNodeForPackage();
  await fetchNodeForPackage('arm64');
  for (const pageKib of chosen.length > 0 ? chosen : known) {
    if (!(await runInLab(NATIVE_BOARDS, TRIAL, [pageKib]))) process.exitCode = 1;
  }
} catch (error) {
  process.stdout.write(`${errorMessage(error)}\n`);
  process.exitCode = 1;
}
