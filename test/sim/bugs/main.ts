/** `npm run suite -- bugs [BUG...]`: injects each seeded bug and checks that it is found. */
import { errorMessage } from '../../../node/core/system-error.ts';
import type { Bug } from './bug.ts';
import { BUGS } from './bugs.ts';
import { searchForBug } from './hunt.ts';

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function report(bug: Bug): Promise<void> {
  const startMs = performance.now();
  let line: string;
  try {
    const detection = await searchForBug(bug);
    if (detection === null) {
      line = `NOT FOUND ${bug.test === undefined ? `in ${bug.seedsMax} seeds` : `by ${bug.test}`}`;
      process.exitCode = 1;
    } else if (bug.test !== undefined) line = detection.text;
    else {
      line = `seed ${detection.seed} of ${bug.seedsMax}: ${detection.text.split('\n')[0]}`;
    }
  } catch (error) {
    line = `FAILED: ${errorMessage(error)}`;
    process.exitCode = 1;
  }
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  print(`${bug.name} (${seconds} s): ${line}`);
}

const names = process.argv.slice(2);
const unknown = names.find((it) => !BUGS.some(({ name }) => name === it));
if (unknown !== undefined) throw new Error(`there is no seeded bug ${JSON.stringify(unknown)}`);
const selectedBugs = names.length === 0 ? BUGS : BUGS.filter(({ name }) => names.includes(name));
const queue = [...selectedBugs];
async function work(): Promise<void> {
  for (let bug = queue.shift(); bug !== undefined; bug = queue.shift()) await report(bug);
}
await Promise.all([work(), work()]);
print(`${selectedBugs.length} bugs`);
