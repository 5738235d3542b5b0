/** Preloaded into `picket lab`: kills it after it creates its Nth process, directory or file. */
import { ChildProcess } from 'node:child_process';
import fs from 'node:fs';

const { KILL_AT_STEP } = process.env;
let stepsLeft = Number(KILL_AT_STEP);

function countCalls(owner: object, name: string): void {
  const apply = (original: () => unknown, self: unknown, args: unknown[]): unknown => {
    const result = Reflect.apply(original, self, args);
    stepsLeft -= 1;
    if (stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
    return result;
  };
  Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), { apply }));
}

countCalls(ChildProcess.prototype, 'spawn');
for (const name of ['mkdirSync', 'writeFileSync', 'renameSync']) countCalls(fs, name);
