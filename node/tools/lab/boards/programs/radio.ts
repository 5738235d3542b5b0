/**
 * `radio.js FD FD`: passes the frames of a virtual board between two tap devices, with jitter. Each
 * IPC message sets the median delay. Unlike netem, which some kernels lack, this gives virtual
 * boards the same delays as process boards.
 */
import fs from 'node:fs';
import process from 'node:process';
import { DelayLine } from '../speed/link-speed.ts';

const FRAME_BYTES_MAX = 2048;

const [boardTap, bridgeTap] = [Number(process.argv[2]), Number(process.argv[3])];
let jitterMs = 0;

process.on('message', (medianMs: number) => {
  jitterMs = medianMs;
  sendReady();
});
// A normal exit would wait for the threads that are blocked in a read.
process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
forward(boardTap, bridgeTap, new DelayLine());
forward(bridgeTap, boardTap, new DelayLine());
sendReady();

function forward(from: number, to: number, line: DelayLine): void {
  const frame = Buffer.allocUnsafe(FRAME_BYTES_MAX);
  fs.read(from, frame, 0, frame.length, null, (error, length) => {
    if (error) throw error;
    line.push(() => writeFrame(to, frame.subarray(0, length)), jitterMs);
    forward(from, to, line);
  });
}

function writeFrame(tap: number, frame: Buffer): void {
  try {
    fs.writeSync(tap, frame);
  } catch {
    // A device that is not up yet drops the frame.
  }
}

function sendReady(): void {
  process.send?.('ready', () => undefined);
}
