/**
 * `guardian.js DIR`: outlives a run and cleans up after it. It waits for its IPC channel to close,
 * which happens even if the lab is killed. The guardian writes nothing to disk, because the disk
 * may be full.
 */

import path from 'node:path';
import process from 'node:process';
import { clearOwnRun } from '../cleanup/clean.ts';
import { isRunName } from '../cleanup/run-name.ts';

const [dir = ''] = process.argv.slice(2);
if (!isRunName(path.basename(dir))) throw new Error(`${dir} is not a run directory`);

// A logout or shutdown signals both the lab and the guardian, and may close the terminal.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
process.stderr.on('error', () => undefined);

process.once('disconnect', () => clearOwnRun(dir));
// The lab creates nothing until it gets this message, so an earlier exit needs no cleanup.
process.send?.('ready', () => undefined);
