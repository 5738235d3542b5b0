/** A server on a lab board must read the board's sensors, not those of the machine. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { findHeat } from '../../../../node/common/signals/sources/heat.ts';
import { findMemory } from '../../../../node/common/signals/sources/memory.ts';
import { known, type SourceLookup } from '../../../../node/common/signals/sources/source.ts';
import { makeSensors } from '../../../../node/tools/lab/boards/local/sensors.ts';
import { redirectSensors } from '../../../../node/tools/lab/boards/preload/board-fs.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const read = (source: SourceLookup) => ('read' in source ? source.read() : source);

test('sensors are found and read through the calls that the lab redirects', async () => {
  const root = tempDir();
  makeSensors(root);
  fs.mkdirSync(path.join(root, 'proc/pressure'));
  fs.writeFileSync(path.join(root, 'proc/pressure/memory'), 'full avg10=77.00');
  redirectSensors(root);
  const heat = await findHeat('/');
  assert.deepEqual(await read(heat), known(45, '45 °C'));
  assert.equal('trips' in heat && heat.trips.critical?.celsius, 110);
  assert.deepEqual(await read(await findMemory('/')), known(77, '77 % of the time'));
});
