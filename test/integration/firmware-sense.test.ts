/**
 * What a host hears from `vcgencmd`, a real process: answers, none in time, and no such program.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, beforeEach, test } from 'node:test';
import { findFirmwareSense } from '../../firmware-host/host/senses/firmware-sense.ts';
import { runProgram } from '../../firmware-host/host/senses/run-program.ts';
import { BoardPrograms, setPath } from '../helpers/boards/board-programs.ts';
import { BoardTree } from '../helpers/boards/board-tree.ts';

let programs: BoardPrograms;
let tree: BoardTree;

beforeEach(() => {
  programs = new BoardPrograms();
  programs.use();
  tree = new BoardTree('pi5');
});
afterEach(() => {
  programs.remove();
  tree.remove();
});

async function says(): Promise<string[]> {
  const look = await findFirmwareSense(tree.root, runProgram);
  return (await look()).map(({ signal, state, text }) => `${signal} ${state}: ${text}`);
}

test('the firmware tells its input voltage, and whether it throttles', async () => {
  programs.firmware({ volts: 4.62, throttled: 0x50005 });
  assert.deepEqual(await says(), ['inputVoltage known: 4.62 V', 'throttling known: held back']);
});

test('a vcgencmd that hangs is ended, and nothing is known', async () => {
  programs.hang();
  const silent = 'unknown: vcgencmd does not answer';
  assert.deepEqual(await says(), [`inputVoltage ${silent}`, `throttling ${silent}`]);
  assert.ok(programs.hung > 0);
  assert.equal(fs.existsSync(`/proc/${programs.hung}`), false);
});

test('without the program the remedy is told', async () => {
  setPath('/nowhere');
  const remedy = 'there is no vcgencmd: apt-get install raspi-utils';
  const missing = `unsupported: ${remedy}`;
  assert.deepEqual(await says(), [`inputVoltage ${missing}`, `throttling ${missing}`]);
});
