/**
 * For `node --import`: kills the process at step number KILL_AT_STEP. There is a step before each
 * file operation, and before and after sending a reconfiguration or a message of an invitation.
 */
import fs from 'node:fs';
import net from 'node:net';
import process from 'node:process';

const OPERATIONS = ['renameSync', 'rmSync', 'fsyncSync', 'copyFileSync', 'writevSync'] as const;
const MESSAGE = /server\.\d+=|\{"(step|version)":/;

const { KILL_AT_STEP } = process.env;
let stepsLeft = Number(KILL_AT_STEP);
for (const name of OPERATIONS) {
  const original = fs[name];
  const counted = (...args: unknown[]): unknown => {
    step();
    return Reflect.apply(original, fs, args);
  };
  Object.assign(fs, { [name]: counted });
}

const { write } = net.Socket.prototype;
net.Socket.prototype.write = function (this: net.Socket, ...args: unknown[]): boolean {
  const [bytes] = args;
  if (bytes instanceof Uint8Array && MESSAGE.test(Buffer.from(bytes).toString())) {
    step();
    setImmediate(step);
  }
  return Reflect.apply(write, this, args);
};

function step(): void {
  stepsLeft -= 1;
  if (stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
}
