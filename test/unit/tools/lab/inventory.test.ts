/** Tests how the lab reads the variables of an Ansible inventory. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { loadBoardList } from '../../../../node/tools/lab/boards/real/listed-boards.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('picket_isos_port counts as a setting, as it does for the playbooks', () => {
  const dir = tempDir();
  const hostvars = {
    a: { picket_id: 1, picket_isos_port: 2058, picket_settings: { tickTime: 500 } },
    b: { picket_id: 2, picket_settings: { 'picket.isos.port': '2059' } },
  };
  const inventory = path.join(dir, 'boards.json');
  fs.writeFileSync(
    inventory,
    JSON.stringify({ _meta: { hostvars }, picket: { hosts: ['a', 'b'] } }),
  );
  assert.deepEqual(
    loadBoardList({ inventory }).map(({ settings }) => settings),
    [{ tickTime: 500, 'picket.isos.port': '2058' }, { 'picket.isos.port': '2059' }],
  );
});
