/** `picket.leader.prefer` on real servers that `init` and `join` have set up. */
import assert from 'node:assert/strict';
import path from 'node:path';
import process from 'node:process';
import { afterEach, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { picketOutput, startPicket } from '../../helpers/commands/run-picket.ts';
import { type SetupBoard, threeBoards } from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';

const QUICK_BOARD = path.join(import.meta.dirname, '../../helpers/boards/quick-board.js');

afterEach(killAll);

test('leadership returns to the preferred site after a restart, and says why', async () => {
  const [a, b] = await threeBoards();
  const program = [process.execPath, QUICK_BOARD];
  for (const board of [a, b])
    board.launch = (args, options) =>
      startPicket(args, { ...options, ...(args[0] === 'server' && { program }) });
  a.set('picket.leader.prefer=site=home');
  const invitation = await a.invite('init --domain site=home');
  await b.succeeds(`${invitation.join} --domain site=away`);
  assert.match(b.read(), /^picket.leader.prefer=site=home$/m);

  await a.restart();
  await b.server?.waitFor(/election: .*transferred leadership to it \(.*prefer is site=home\)/);
  await a.server?.waitFor(/election: server 1 took over: server 2 transferred leadership/);
  const historyOf = ({ clientPort }: SetupBoard): Promise<string> =>
    picketOutput(['status', '--history', '--server', `127.0.0.1:${clientPort}`]);
  assert.match(
    await historyOf(b),
    /stopped leading: .*transfer: picket.leader.prefer is site=home/,
  );
  const transfers = (await historyOf(a)).match(/Server 1 became the leader by a leadership/g);
  assert.equal(transfers?.length, 1);

  // Only the running server knows the other board's site.
  const typo = /no voter is in site=hom\b.*site=home, site=away/;
  await b.refuses('config set picket.leader.prefer=site=hom', ExitCode.invalidInvocation, typo);
  await b.succeeds('config set picket.leader.prefer=site=away --force', /Changed/);
  b.set('picket.leader.prefer=site=hom');
  assert.match(await picketOutput(['check', b.file]), typo);
});
