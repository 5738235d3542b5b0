/** The worker thread that server/main/start-check.ts starts. */
import { parentPort, workerData } from 'node:worker_threads';
import { OsDisk } from '../../log/os-disk.ts';
import { dryRun } from './dry-run.ts';

parentPort?.postMessage(dryRun(new OsDisk(), workerData));
