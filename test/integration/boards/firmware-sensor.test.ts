/**
 * The host agent's readings from `vcgencmd` as a real process: output, timeout, and missing
 * program.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, beforeEach, test } from 'node:test';
import { runProgram } from '../../../firmware-host/host/sensors/run-program.ts';
import { readBoardModel } from '../../../node/common/signals/board-model.ts';
import { readFirmware } from '../../../node/common/signals/sources/firmware.ts';
import { BoardPrograms, setPath } from '../../helpers/boards/board-programs.ts';
import { BoardTree } from '../../helpers/boards/board-tree.ts';
import { readFile } from '../../helpers/repository/source-files.ts';

let programs: BoardPrograms;
let tree: BoardTree;

beforeEach(() => {
  programs = new BoardPrograms();
  programs.install();
  tree = new BoardTree('pi5');
});
afterEach(() => {
  programs.remove();
  tree.remove();
});

async function readingTexts(): Promise<string[]> {
  const readings = await readFirmware(await readBoardModel(tree.root), runProgram);
  return readings.map(({ signal, state, text }) => `${signal} ${state}: ${text}`);
}

test('reads the input voltage and the throttling state', async () => {
  programs.setFirmware({ volts: 4.62, throttled: 0x50005 });
  assert.deepEqual(await readingTexts(), [
    'inputVoltage known: 4.62 V',
    'throttling known: throttled',
  ]);
});

test('a hung vcgencmd is killed, and the readings are unknown', async () => {
  programs.hang();
  const timedOut = 'unknown: vcgencmd does not respond';
  assert.deepEqual(await readingTexts(), [`inputVoltage ${timedOut}`, `throttling ${timedOut}`]);
  assert.ok(programs.hungPid > 0);
  assert.equal(fs.existsSync(`/proc/${programs.hungPid}`), false);
});

test('a vcgencmd that cannot open its device is reported with the device', async () => {
  programs.denyDevice();
  const denied =
    'unknown: vcgencmd cannot open /dev/vcio_gencmd: the group video needs access, or the kernel ' +
    'lacks it';
  assert.deepEqual(await readingTexts(), [`inputVoltage ${denied}`, `throttling ${denied}`]);
});

test("the host agent's unit leaves the firmware's device accessible", () => {
  const { text } = readFile('deploy/systemd/picket-host.service');
  assert.match(text, /^SupplementaryGroups=.*\bvideo\b/m);
  // Each of these hides the device, or turns on a list of allowed devices.
  assert.doesNotMatch(text, /^(PrivateDevices|ProtectClock|DevicePolicy|DeviceAllow)=/m);
});

test('a missing vcgencmd is reported with the remedy', async () => {
  setPath('/nowhere');
  const remedy = 'vcgencmd is not installed: apt-get install raspi-utils';
  const missing = `unsupported: ${remedy}`;
  assert.deepEqual(await readingTexts(), [`inputVoltage ${missing}`, `throttling ${missing}`]);
});
