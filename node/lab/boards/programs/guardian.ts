/**
 * `guardian.js DIR`: outlives a run, and clears it away. The kernel closes the channel to the lab
 * however the lab ends. Nothing is written to a disk here, which may be full.
 */

import path from 'node:path';
import process from 'node:process';
import { clearOwnRun } from '../cleanup/clean.ts';
import { isRunName } from '../cleanup/run-name.ts';

const [dir = ''] = process.argv.slice(2);
if (!isRunName(path.basename(dir))) throw new Error(`${dir} is not the folder of a run`);

// A logout or a shutdown signals lab and guardian together, and may take the terminal away.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
process.stderr.on('error', () => undefined);

process.once('disconnect', () => clearOwnRun(dir));
// A lab that has ended before this has made nothing.
process.send?.('ready', () => undefined);
