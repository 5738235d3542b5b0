/** For `node --import`: kills the process before its file operation number KILL_AT_STEP. */
import fs from 'node:fs';
import process from 'node:process';

const OPERATIONS = ['renameSync', 'rmSync', 'fsyncSync', 'copyFileSync', 'writevSync'] as const;

const { KILL_AT_STEP } = process.env;
let stepsLeft = Number(KILL_AT_STEP);
for (const name of OPERATIONS) {
  const original = fs[name];
  const counted = (...args: unknown[]): unknown => {
    stepsLeft -= 1;
    if (stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
    return Reflect.apply(original, fs, args);
  };
  Object.assign(fs, { [name]: counted });
}
