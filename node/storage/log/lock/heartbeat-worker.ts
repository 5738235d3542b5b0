/**
 * The worker thread that heartbeat.ts starts. It ends when the process exits. This file ships
 * unbundled, so it may import only Node's built-in modules.
 */
import fs from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import type { HeartbeatOptions } from './heartbeat.ts';

const { file, owner, beatMs }: HeartbeatOptions = workerData;

const timer = setInterval(() => {
  try {
    const text = fs.readFileSync(file, 'utf8');
    if (text.startsWith(`${owner} `)) {
      const count = text.slice(owner.length + 1).trimEnd();
      // Overwrite in place at a constant length, so that a reader never sees a truncated file.
      const next = String(Number(count) + 1).padStart(count.length, '0');
      fs.writeFileSync(file, `${owner} ${next}\n`, { flag: 'r+' });
      return;
    }
  } catch {
    // Retry at the next beat: a network file system may recover. If not, the journal fails too.
    return;
  }
  clearInterval(timer);
  parentPort?.postMessage('lost');
}, beatMs);
