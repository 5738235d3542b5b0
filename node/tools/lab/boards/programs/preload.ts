/**
 * Preloaded into each Picket server in the lab (`node --import`). Gives the process a private wall
 * clock, fake sensors, and an SD card that can be slow or read-only.
 */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import { impairCard, redirectSensors } from '../preload/board-fs.ts';
import { captureVotes } from '../preload/capture-votes.ts';
import { type BoardCondition, type PreloadSetup, SETUP_ENV } from '../preload/messages.ts';
import { redirectPeers } from '../preload/redirect-peers.ts';

if (isMainThread) install(JSON.parse(process.env[SETUP_ENV] ?? ''));

function install(setup: PreloadSetup): void {
  let { condition } = setup;
  process.on('message', (changed: BoardCondition) => {
    condition = changed;
  });
  // Exit when the lab process does, even if its cleanup process (guardian.ts) was killed too.
  process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.channel?.unref();
  shiftDate(() => condition.clockAheadMs);
  const { memoryBytes } = setup;
  if (memoryBytes !== undefined) os.totalmem = () => memoryBytes;
  redirectSensors(setup.sensors);
  impairCard(setup, () => condition);
  if (Object.keys(setup.relays).length > 0) redirectPeers(setup.relays);
  syncBuiltinESMExports();
  if (setup.election === null) return;
  captureVotes(setup.election, (vote) => process.send?.(vote, () => undefined));
}

function shiftDate(aheadMs: () => number): void {
  const { now } = Date;
  Date.now = () => now() + Math.round(aheadMs());
  globalThis.Date = new Proxy(Date, {
    construct: (real, args, target) => {
      return Reflect.construct(real, args.length === 0 ? [Date.now()] : args, target);
    },
  });
}
