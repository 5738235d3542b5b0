/**
 * Five voters shrink to three. After a blackout, only the two demoted servers and one voter return.
 * Both ways out that `status` and `doctor` name must work.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { doctorReport } from '../../helpers/commands/doctor-command.ts';
import {
  assertExit,
  awaitBoards,
  fileOf,
  killAll,
  listRoot,
  recover,
  startAll,
  writeTo,
} from '../../helpers/commands/recover-command.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { awaitVoters, startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import { SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';
import { until } from '../../helpers/system/processes.ts';

const SIDS = [1, 2, 3, 4, 5];
const SURVIVORS = [1, 4, 5];
const ADVICE =
  /bring back 1 of servers 2 and 3, which loses nothing\. If .* loses any acknowledged writes that only the missing servers have.*?picket\S* recover (\S+)/;

test('status and doctor name two ways out of a lost quorum', { timeout: 300_000 }, async (t) => {
  const ensemble = await startWithVoters(5, { clientAddresses: true, config: ['picket.voters=5'] });
  t.after(() => ensemble.stop());
  const status = async (sid: number): Promise<string> => {
    const server = `127.0.0.1:${ensemble.server(sid).clientPort}`;
    return (await runPicket(['status', '--server', server])).stdout.replace(/\s+/g, ' ');
  };
  const copyData = (from: string, to: string): void => {
    for (const sid of SIDS) {
      fs.rmSync(fileOf(ensemble, sid, to), { recursive: true, force: true });
      const options = { recursive: true, filter: (file: string) => !fs.statSync(file).isSocket() };
      fs.cpSync(fileOf(ensemble, sid, from), fileOf(ensemble, sid, to), options);
    }
  };
  const awaitVoterCount = (sid: number, count: number) =>
    until(`server ${sid} to know ${count} voters`, 60_000, async () => {
      const { boards } = await awaitBoards(ensemble, sid);
      return boards.filter(({ isObserver }) => !isObserver).length === count;
    });
  await awaitVoters(ensemble, SIDS);
  await killAll(ensemble, [4, 5]);
  await awaitVoterCount(1, 3);
  await writeTo(ensemble, [1, 2, 3], '/kept');
  assert.doesNotMatch(await status(1), / recover /);
  await killAll(ensemble, [1, 2, 3]);
  copyData('data', 'after-blackout');

  await startAll(ensemble, SURVIVORS);
  await awaitVoterCount(4, 3);
  for (const sid of [1, 4]) assert.match(await status(sid), ADVICE);
  const { findings } = await doctorReport({ file: fileOf(ensemble, 4) });
  const remedies = findings.map(({ remedy }) => remedy).join('\n');
  const [, file = ''] = ADVICE.exec(remedies) ?? assert.fail(remedies);
  await ensemble.restart(2);
  assert.deepEqual(await listRoot(ensemble, 2), ['kept']);

  await killAll(ensemble, [2, ...SURVIVORS]);
  copyData('after-blackout', 'data');
  await startAll(ensemble, SURVIVORS);
  await awaitVoterCount(4, 3);
  assertExit(await recover(file), ExitCode.notRecovered, /server 1 .* has the most recent data/);
  for (const sid of SURVIVORS) {
    await ensemble.kill(sid);
    const flags = sid === 1 ? ['--off', 'server.2,server.3', '--yes'] : ['--yes'];
    const result = await recover(fileOf(ensemble, sid), flags);
    assertExit(result, ExitCode.ok, /Add voters, as with .* members promote 4/);
    await startAll(ensemble, [sid]);
  }
  await ensemble.awaitServing(SURVIVORS);
  for (const sid of SURVIVORS) assert.deepEqual(await listRoot(ensemble, sid), ['kept']);
  const login = fileOf(ensemble, 1, 'login');
  fs.writeFileSync(login, SUPER_LOGIN, { mode: 0o600 });
  const options = ['--server', ensemble.connectString, '--login-file', login];
  const promotion = await runPicket(['members', 'promote', '4', ...options]);
  assert.equal(promotion.code, ExitCode.ok, promotion.output);
  await awaitVoters(ensemble, SURVIVORS);
});
