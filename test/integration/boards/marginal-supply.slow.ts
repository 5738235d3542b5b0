/** A real server on a board whose undervoltage does not end. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { LOG_BYTES_MIN } from '../../../node/storage/log/snapshots/retention.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { fileOf } from '../../helpers/commands/recover-command.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const skip = mountedBoardsSkipReason() ?? false;

test('a board with undervoltage', { skip }, async (t) => {
  const board = new MountedBoard();
  board.tree.setLowVoltage(true);
  const commandPrefix = (): readonly string[] => board.commandPrefix;
  const ensemble = await PicketEnsemble.start(1, { commandPrefix, env: board.env });
  t.after(() => ensemble.stop().finally(() => board.remove()));
  const awaitLog = (text: string) => until(text, WAIT_MS, () => ensemble.log(1).includes(text));
  await awaitLog('voltage was low');

  await t.test('takes snapshots', async (t) => {
    const connectString = `127.0.0.1:${ensemble.server(1).clientPort}`;
    const client = new ZooKeeperClient({ connectString });
    t.after(() => client.close());
    await client.connect();
    const value = randomBytes(1_000_000);
    for (let bytes = 0; bytes <= LOG_BYTES_MIN; bytes += value.length)
      await client.setData('/', value);
    await awaitLog('wrote a snapshot');
  });

  await t.test('takes backups', async () => {
    const file = fileOf(ensemble, 1, 'tree.backup');
    const args = ['backup', file, '--allow-same-disk', '--json', '--config', fileOf(ensemble, 1)];
    assert.match(await picketOutput(args), /"znodes"/);
  });
});
