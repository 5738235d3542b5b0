/** When the lab repeats an order to `picket power`. A script stands for a host that refuses. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { type Launch, picketPower } from '../../../node/lab/boards/real/picket-power.ts';

async function afterOneRefusal(action: string, text: string): Promise<string | undefined> {
  const scripts = ['echo "$0"; exit 36'];
  const launch: Launch = () => spawn('sh', ['-c', scripts.pop() ?? '', JSON.stringify({ text })]);
  return (await picketPower(launch, 'zoo.cfg', action, '2')).problem;
}

test('on is repeated after any refusal, and off only while the host is busy', async () => {
  const problems = await Promise.all([
    afterOneRefusal('on', 'The command came too late.'),
    afterOneRefusal('off', 'Board 3 is being switched. Try again after that.'),
    afterOneRefusal('off', 'The ensemble needs board 2.'),
  ]);
  assert.deepEqual(problems, [undefined, undefined, 'The ensemble needs board 2.']);
});
