/** `picket recover` with several survivors, after reconfigurations, and with new disks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { readPicketData } from '../../../node/storage/offline/picket-data.ts';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import {
  assertExit,
  awaitBoards,
  awaitRefusal,
  fileOf,
  killAll,
  listRoot,
  recover,
  startAll,
  writeTo,
} from '../../helpers/commands/recover-command.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  reconfigureWhenReady,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';
import { Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const OPTIONS = { clientAddresses: true, syncLimit: 60 };

function rootOfCopy(directory: string): string[] {
  const { tree } = readPicketData({ dataDir: directory, dataLogDir: directory });
  return ['/all', '/ahead'].filter((znode) => tree.get(znode));
}

test('two of five survive: the one that is ahead leads the recovery, and a lost one is refused', async (t) => {
  const ensemble = await PicketEnsemble.start(5, OPTIONS);
  t.after(() => ensemble.stop());
  const [first, second] = [fileOf(ensemble, 1), fileOf(ensemble, 2)];
  const flags = ['--off', 'server.3,server.4', '--off', 'server.5', '--yes'];
  const { notRecovered, ok } = ExitCode;
  await writeTo(ensemble, [1, 2, 3, 4, 5], '/all');
  const { ensembleId: oldId } = await awaitBoards(ensemble, 1);
  await ensemble.kill(2);
  await writeTo(ensemble, [1, 3, 4, 5], '/ahead');
  await ensemble.kill(1);
  await writeTo(ensemble, [3, 4, 5], '/lost');
  assertExit(await recover(first, flags), notRecovered, /There is nothing to recover/);
  await killAll(ensemble, [3, 4, 5]);

  await startAll(ensemble, [1]);
  assertExit(await recover(second, flags), notRecovered, /server 1 .* has the most recent data/);
  await startAll(ensemble, [2]);
  await ensemble.kill(1);
  const unconfirmed = await recover(first, ['--off', 'server.3', '--yes']);
  assertExit(unconfirmed, notRecovered, /LOST[\s\S]*--off '?server.3,server.4,server.5'? --yes/);
  assert.equal(fs.existsSync(fileOf(ensemble, 1, 'data/set-aside.1')), false);

  // Each run gets further, until one is killed while its plan is stored.
  for (let step = 20; !fs.existsSync(fileOf(ensemble, 1, 'data/picket.recovery')); step += 8)
    assert.equal((await recover(first, flags, step)).code, null);
  await ensemble.restart(1, false);
  await until('server 1 to exit', WAIT_MS, () => ensemble.pid(1) === undefined);
  assert.match(ensemble.log(1), /recovery from a lost majority has not finished/);
  assertExit(await recover(first), ok, /Finishing[\s\S]*Stop server 2/);
  assert.deepEqual(rootOfCopy(fileOf(ensemble, 1, 'data/set-aside.1')), ['/all', '/ahead']);

  await startAll(ensemble, [1]);
  await ensemble.kill(2);
  assertExit(await recover(second, flags), ok, /which has the data of server 1/);
  assert.deepEqual(rootOfCopy(fileOf(ensemble, 2, 'data/set-aside.1')), ['/all']);
  await ensemble.restart(2);
  await writeTo(ensemble, [1, 2], '/new');
  const { ensembleId: newId, journal } = await awaitBoards(ensemble, 2);
  assert.notEqual(newId, oldId);
  assert.ok((journal?.epoch ?? 0) > 1000, 'zxids are above those of the lost servers');

  await awaitRefusal(ensemble, 5, newId);
  for (const sid of [1, 2])
    assert.deepEqual(await listRoot(ensemble, sid), ['ahead', 'all', 'new']);
});

test('the only survivor of a reconfigured ensemble serves, refuses a lost server, and grows', async (t) => {
  const config = RECONFIG_LINES;
  const ensemble = await PicketEnsemble.start(4, { ...OPTIONS, config });
  t.after(() => ensemble.stop());
  await writeTo(ensemble, [1, 2, 3, 4], '/all');
  const admin = await connectSuperUser(ensemble, 1);
  await reconfigureWhenReady(admin, { leavingServers: '4' });
  await admin.close();
  await ensemble.kill(4);
  await writeTo(ensemble, [1, 2, 3], '/ahead');
  await killAll(ensemble, [1, 2, 3]);

  // Server 4 is still in zoo.cfg, but no longer a member.
  const file = fileOf(ensemble, 1);
  if (isInstalled('script')) {
    const line = [process.execPath, MAIN, 'recover', file].map(shellQuote).join(' ');
    const terminal = new Program('script', ['-qec', line, '/dev/null']);
    for (const answer of ['server.2', 'server.3', 'yes']) {
      await terminal.waitFor(new RegExp(`Type ${answer} to`));
      terminal.write(`${answer}\n`);
    }
    assert.equal((await terminal.exited).code, ExitCode.ok, terminal.output);
  } else assertExit(await recover(file, ['--off', 'server.2,server.3', '--yes']), 0, /Next steps/);
  await ensemble.restart(1);
  const { ensembleId } = await awaitBoards(ensemble, 1);
  await awaitRefusal(ensemble, 3, ensembleId);

  const newcomer = await startNewcomer(5, [ensemble.server(1)], { ...OPTIONS, config });
  t.after(() => newcomer.stop());
  const client = await connectSuperUser(ensemble, 1);
  t.after(() => client.close().catch(() => undefined));
  assert.deepEqual(await readVoters(client), [1]);
  await reconfigureWhenReady(client, { joiningServers: linesOf(newcomer.servers) });
  assert.deepEqual(await readVoters(client), [1, 5]);
  await client.close();
  assert.deepEqual(await listRoot(newcomer, 5), ['ahead', 'all']);
});

test('two of three disks are replaced, and the members stay', async (t) => {
  const ensemble = await PicketEnsemble.start(3, OPTIONS);
  t.after(() => ensemble.stop());
  await writeTo(ensemble, [1, 2, 3], '/all');
  await killAll(ensemble, [1, 2, 3]);
  for (const sid of [2, 3]) {
    for (const name of fs.readdirSync(fileOf(ensemble, sid, 'data'))) {
      if (name !== 'myid') fs.rmSync(fileOf(ensemble, sid, `data/${name}`), { recursive: true });
    }
  }
  await startAll(ensemble, [2, 3]);
  const text = fs.readFileSync(fileOf(ensemble, 1), 'utf8');
  assertExit(await recover(fileOf(ensemble, 1), ['--yes']), ExitCode.ok, /servers 1, 2 and 3/);
  assert.equal(fs.readFileSync(fileOf(ensemble, 1), 'utf8'), text);
  await startAll(ensemble, [1]);
  await ensemble.kill(2);
  assertExit(await recover(fileOf(ensemble, 2), ['--yes']), ExitCode.ok, /data of server 1/);
  await ensemble.restart(2);
  assert.deepEqual(await listRoot(ensemble, 3), ['all']);
});

test('a server that missed reconfigurations finds the quorum through its zoo.cfg', async (t) => {
  const options = { ...OPTIONS, config: RECONFIG_LINES };
  const ensemble = await PicketEnsemble.start(5, options);
  t.after(() => ensemble.stop());
  const change = async (request: Parameters<typeof reconfigureWhenReady>[1]): Promise<void> => {
    await listRoot(ensemble, 2);
    const admin = await connectSuperUser(ensemble, 2);
    await reconfigureWhenReady(admin, request);
    await admin.close();
  };
  await writeTo(ensemble, [1, 2, 3, 4, 5], '/all');
  await change({ leavingServers: '4,5' });
  await writeTo(ensemble, [1, 2, 3], '/three');
  await ensemble.kill(1);
  await writeTo(ensemble, [2, 3], '/two');
  await change({ joiningServers: linesOf([4, 5].map((sid) => ensemble.server(sid))) });
  await writeTo(ensemble, [2, 3, 4, 5], '/five');
  await change({ leavingServers: '1,3' });
  await writeTo(ensemble, [2, 4, 5], '/moved');
  await killAll(ensemble, [2, 3]);
  await writeTo(ensemble, [4, 5], '/serving');
  const exit = await recover(fileOf(ensemble, 1), ['--off', 'server.2,server.3', '--yes']);
  assertExit(exit, ExitCode.notRecovered, /server [45] .* does not know it as a member/);
});
