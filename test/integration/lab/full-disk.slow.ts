/** Filling a disk needs root, so this test fails the server's writes and mocks the free space. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { runScenario } from '../../../node/tools/lab/run/run-scenario.ts';
import { parseScenario } from '../../../node/tools/lab/scenario/read-scenario.ts';

test('the run aborts immediately if a server exits because the local disk is full', async (t) => {
  const ignore = (): void => undefined;
  const scenario = parseScenario(
    'f',
    'boards: 1\nsteps: make the card of board 1 read-only for 10m',
  );
  const { outcome, summary } = await runScenario({
    scenario,
    seed: 1,
    version: '',
    command: '',
    boards: { kind: 'processes' },
    waitTimeoutMs: 60_000,
    signal: AbortSignal.timeout(30_000),
    listener: {
      onStart: ignore,
      onPrompt: ignore,
      onEnd: ignore,
      onEvent: ({ type }) => {
        if (type === 'fault') t.mock.method(OsDisk.prototype, 'freeBytesSync', () => 0);
      },
    },
  });
  assert.equal(outcome, 'aborted');
  assert.match(summary, /free some space/);
});
