/** Tests lab boards that run Apache ZooKeeper or the Picket version given with `--other`. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { queryElections } from '../../../node/server/ensemble/query-elections.ts';
import { PICKET_MAIN } from '../../../node/tools/lab/boards/commands.ts';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import { parseScenario } from '../../../node/tools/lab/scenario/read-scenario.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import {
  awaitLeader,
  boardOf,
  sendFourLetterWord,
  unwrap,
  WAIT_MS,
  withFault,
} from '../../helpers/lab/lab-boards.ts';
import { run, until } from '../../helpers/system/processes.ts';
import { Scratch } from './killed/scratch.ts';

const GREETING = 'the other version starts';

/** Packs a tarball that logs a greeting and then runs this version. */
async function packOther(dir: string): Promise<string> {
  const main = path.join(dir, 'package/dist/node/cli/main.js');
  fs.mkdirSync(path.dirname(main), { recursive: true });
  fs.writeFileSync(main, `console.log('${GREETING}'); import(${JSON.stringify(PICKET_MAIN)});`);
  await run('tar', ['-czf', 'other.tgz', 'package'], { cwd: dir });
  return path.join(dir, 'other.tgz');
}

interopTest('the lab upgrades a board next to ZooKeeper', ['zookeeper'], async (t) => {
  const scratch = new Scratch();
  t.after(() => scratch.remove());
  const text = 'software: {board 1: other, board 3: apache}\nsteps: wait 1s';
  const { layout } = parseScenario('f', text);
  const other = await packOther(scratch.dir);
  const boards = await openBoards({ kind: 'processes', layout, other });
  t.after(() => boards.close());
  await boards.start();
  await awaitLeader(boards);
  const srvr = (sid: number) =>
    until('srvr', WAIT_MS, async () => (await sendFourLetterWord(boards, sid)) || undefined);
  assert.match(await srvr(2), /picket/i);
  assert.doesNotMatch(await srvr(3), /picket/i);
  assert.equal(await queryElections(3, boardOf(boards, 3).client, t.signal), 'unsupported');
  await withFault(boards, { kind: 'stop', sids: [1], change: { program: 'this' } }, () =>
    awaitLeader(boards, [2, 3]),
  );
  await awaitLeader(boards);
  assert.equal(unwrap(boards.log(1, 1000)).filter((line) => line.includes(GREETING)).length, 1);
});
