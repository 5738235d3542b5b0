import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveBoardName } from '../../../../node/core/boards/board-name.ts';

const BOARDS = [
  { sid: 1, host: 'pi1.local' },
  { sid: 2, host: '10.0.0.2' },
  { sid: 3, host: '3' },
  { sid: 4, host: 'pi4.lisbon' },
  { sid: 5, host: 'pi4.porto' },
];

for (const [name, sid] of [
  ['1', 1],
  ['PI1', 1],
  ['pi1.local', 1],
  ['10.0.0.2', 2],
  [' 3 ', 3],
  ['pi4.porto', 5],
] as const) {
  test(`'${name}' resolves to server ${sid}`, () => {
    const board = resolveBoardName(name, BOARDS);
    assert.equal(typeof board === 'string' ? board : board.sid, sid);
  });
}

for (const [name, problem] of [
  ['10', /^unknown board 10: the boards are 1 \(pi1\.local\), 2 /],
  ['', /^unknown board/],
  ['pi4', /^pi4 is the host of servers 4 and 5; specify the server id/],
] as const) {
  test(`'${name}' is rejected`, () =>
    assert.match(String(resolveBoardName(name, BOARDS)), problem));
}
