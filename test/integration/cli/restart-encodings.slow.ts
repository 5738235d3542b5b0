/** `picket restart` keeps a server running if only its older version can read its files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import process from 'node:process';
import { after, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';

after(killAll);

const skip = releaseSkipReason(LAST_RELEASE) ?? false;
test('a file that does not decode is named before the server stops', { skip }, async () => {
  const program = [process.execPath, buildReleased(LAST_RELEASE).main];
  const board = await SetupBoard.create();
  board.set(`picket.sasl.jaasFile=${board.path('jaas')}`);
  board.set(`picket.cluster.keyFile=${board.path('key')}`);
  const [config, jaas] = [board.read(), '// für\nServer { M required user_a="Tür"; };'];
  fs.writeFileSync(board.file, config, 'utf16le');
  fs.writeFileSync(board.path('jaas'), jaas, 'latin1');
  fs.writeFileSync(board.path('key'), 'der Schlüssel aller Boards', 'latin1');
  const old = board.start('server', { program }, false);
  await old.waitFor(/picket is up/);

  const refuses = async (pattern: RegExp): Promise<void> => {
    await board.refuses('restart --force', ExitCode.invalidInvocation, pattern);
    assert.doesNotThrow(() => process.kill(old.pid, 0));
  };
  await refuses(/zoo\.cfg: has zero bytes on line 1; .* UTF-8/);
  fs.writeFileSync(board.file, `# für\n${config}`, 'latin1');
  await refuses(/jaas has text that is not UTF-8 on line 2; .* UTF-8/);
  fs.writeFileSync(board.path('jaas'), jaas);
  await board.succeeds('restart --force', /is serving/);
});
