/** Preloaded into a server: flushes wait until the time in the file STALL_FILE, if it exists. */
import fs from 'node:fs';
import process from 'node:process';
import { impairCard } from '../../../node/lab/boards/preload/board-fs.ts';

const { STALL_FILE: slowMark = '' } = process.env;
const condition = { clockAheadMs: 0, flushDelayMs: 0, isReadOnly: false };
impairCard({ dataDir: '/', slowMark, condition, sensors: '', relays: {}, election: null }, () => {
  const endMs = fs.existsSync(slowMark) ? Number(fs.readFileSync(slowMark, 'utf8')) : 0;
  return { ...condition, flushDelayMs: Math.max(0, endMs - Date.now()) };
});
