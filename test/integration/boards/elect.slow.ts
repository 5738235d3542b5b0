/** `picket elect` beside a real server on a hot board. The trial `failing-board` has three. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import {
  FAKE_SIGNALS_ONLY,
  MountedBoard,
  mountedBoardsSkipReason,
} from '../../helpers/boards/mounted-board.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const skip = mountedBoardsSkipReason() ?? false;

test('elect follows its board, except with --no-board-health', { skip }, async (t) => {
  const board = new MountedBoard();
  const ensemble = await PicketEnsemble.start(1, {
    main: path.resolve(import.meta.dirname, '../../helpers/boards/quick-board.js'),
    commandPrefix: () => board.commandPrefix,
    env: board.env,
    config: [...FAKE_SIGNALS_ONLY, 'maxSessionTimeout=60000'],
  });
  t.after(() => ensemble.stop().then(() => board.remove()));
  const start = (...options: string[]) => {
    const server = ['--server', ensemble.connectString, '--session-timeout', '60'];
    const program = startPicket(['elect', '/pump', ...server, ...options, '--', 'sleep', '600']);
    t.after(() => program.stop());
    return program;
  };
  const following = start();
  await following.waitFor(/leading/);
  board.setTemperature(86);
  await following.waitFor(/no healthy contender waits: the processor was at 86 °C[^;]*\n/);
  const ignoring = start('--no-board-health');
  await following.waitFor(/stepping down.*standing back/s);
  await ignoring.waitFor(/leading/);
  assert.doesNotMatch(ignoring.output, /processor/);
});
