/**
 * Automatic voters on four real servers with fake kernel files and accelerated board clocks. Cases
 * build on each other.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { detectVolatileStorage } from '../../../node/storage/log/file-system.ts';
import {
  FAKE_SIGNALS_ONLY,
  MountedBoard,
  mountedBoardsSkipReason,
  TMPFS_DIR,
} from '../../helpers/boards/mounted-board.ts';
import { doctorReport } from '../../helpers/commands/doctor-command.ts';
import { fileOf } from '../../helpers/commands/recover-command.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { awaitVoters, startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import type { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const PROGRAM = path.resolve(import.meta.dirname, '../../helpers/boards/quick-board.js');
const WAIT_MS = 60_000;

describe('a standby', { skip: mountedBoardsSkipReason() ?? false, timeout: 300_000 }, () => {
  let board: MountedBoard;
  let ensemble: PicketEnsemble;
  const move = (from: string, to: string): void =>
    fs.renameSync(path.join(board.tree.root, from), path.join(board.tree.root, to));
  const awaitLog = (text: string) =>
    until(text, WAIT_MS, () => ensemble.log(4, 10_000).includes(text));

  async function awaitStatus(pattern: RegExp): Promise<void> {
    const args = ['status', '--server', `127.0.0.1:${ensemble.server(2).clientPort}`];
    let text = '';
    await until(`status to show ${pattern}`, WAIT_MS, async () => {
      text = (await runPicket(args)).stdout;
      return pattern.test(text.replaceAll(/\s+/g, ' '));
    }).catch((error) => assert.fail(`${error}\n${text}`));
  }

  before(async () => {
    board = new MountedBoard();
    board.tree.setLowVoltage(true);
    move('sys/class/hwmon/hwmon1', 'voltage');
    ensemble = await startWithVoters(4, {
      observers: 1,
      clientAddresses: true,
      main: new Map([[4, PROGRAM]]),
      commandPrefix: (sid) => (sid === 4 ? board.commandPrefix : []),
      env: board.env,
      config: FAKE_SIGNALS_ONLY,
    });
  });
  after(async () => {
    await ensemble?.stop();
    board.remove();
  });

  it('reports a sensor that vanishes while hot, and drops its fault', async () => {
    board.setTemperature(82);
    await awaitLog('over its limit');
    move('sys/class/thermal/thermal_zone0', 'heat');
    await awaitLog('no longer counts as a fault');
    await awaitLog('is not monitored: the sensor has disappeared');
    await awaitStatus(
      /A sensor needs attention.*server 4: the board signal "heat" is not monitored/,
    );
    const { findings } = await doctorReport({ file: fileOf(ensemble, 2) });
    assert.ok(findings.some(({ text }) => text.startsWith('server 4: the board signal "heat"')));
    move('heat', 'sys/class/thermal/thermal_zone0');
    board.setTemperature(50);
    await awaitLog('is monitored again');
  });

  it('halts for undervoltage from a late driver, and returns to replace a dead voter', async () => {
    move('voltage', 'sys/class/hwmon/hwmon1');
    await until('the halt', WAIT_MS, () => ensemble.exitCode(4) === ExitCode.failStop);
    await ensemble.restart(4, false);
    await awaitLog('this server is not joining the ensemble yet');
    await ensemble.kill(1, 'SIGKILL');
    await awaitLog('the leader is short of voters');
    await awaitVoters(ensemble, [2, 3, 4]);
  });

  const skip = detectVolatileStorage(os.tmpdir()) !== null && 'needs TMPDIR on a disk';
  it('is not promoted from tmpfs, and is degraded if it votes from there', { skip }, async (t) => {
    const memory = fs.mkdtempSync(path.join(TMPFS_DIR, 'picket-volatile-'));
    t.after(() => fs.rmSync(memory, { recursive: true }));
    const moveToMemory = (sid: number): void => {
      const [data, copy] = [fileOf(ensemble, sid, 'data'), path.join(memory, `${sid}`)];
      fs.cpSync(data, copy, { recursive: true, filter: (it) => !fs.statSync(it).isSocket() });
      fs.rmSync(data, { recursive: true });
      fs.symlinkSync(copy, data);
    };
    await ensemble.kill(3);
    for (const sid of [1, 3]) moveToMemory(sid);
    await ensemble.restart(1);
    await awaitStatus(/no standby can replace server 3; server 1 has its data on volatile storage/);
    await ensemble.restart(3);
    await awaitStatus(/ 3 \S+ following degraded .* it votes, but a power loss erases its data/);
  });
});
