/**
 * `uplink.js DELAY_MS FD FD`: passes frames between two tap devices with a constant delay, since
 * some kernels lack netem. An IPC message starts an outage of that many milliseconds. The frames of
 * the benchmark's clients are exempt from both, so that a client is local to every site.
 */
import fs from 'node:fs';
import { DelayLine } from '../../../node/tools/lab/boards/speed/link-speed.ts';

const FRAME_BYTES_MAX = 2048;
const MAC_BYTES = 6;

const [delayMs = 0, siteTap = 0, bridgeTap = 0] = process.argv.slice(2).map(Number);
/** The clients use the address of the bridge. */
const clientMac = Buffer.from('020000000002', 'hex');
let outageEndMs = 0;

process.on('message', (forMs: number) => {
  outageEndMs = performance.now() + forMs;
});
// A normal exit would wait for the threads that are blocked in a read.
process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
forward(siteTap, bridgeTap, new DelayLine());
forward(bridgeTap, siteTap, new DelayLine());
process.send?.('ready');

function forward(from: number, to: number, line: DelayLine): void {
  const frame = Buffer.allocUnsafe(FRAME_BYTES_MAX);
  fs.read(from, frame, 0, frame.length, null, (error, length) => {
    if (error) throw error;
    const deliver = (): void => {
      try {
        fs.writeSync(to, frame, 0, length);
      } catch {
        // A device that is not up yet drops the frame.
      }
    };
    const nowMs = performance.now();
    if ([0, MAC_BYTES].some((at) => clientMac.equals(frame.subarray(at, at + MAC_BYTES))))
      deliver();
    else if (nowMs >= outageEndMs) line.push(deliver, 0, nowMs + delayMs);
    forward(from, to, line);
  });
}
