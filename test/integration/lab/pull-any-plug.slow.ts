/** Tests faults that no step caused: the test is the student who pulls plugs and kills servers. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { PICKET_MAIN } from '../../../node/tools/lab/boards/commands.ts';
import { Guarantee } from '../../../node/tools/lab/guarantees/catalog.ts';
import { ClientGuarantee } from '../../../node/tools/lab/guarantees/client-guarantees.ts';
import type { RunRecord, Verdict } from '../../../node/tools/lab/record.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { Scratch } from './killed/scratch.ts';

const LAB_RUN = [PICKET_MAIN, 'lab', 'run', '--json'];

/** `scenario` is a name, or the text of a file. */
function startLab(t: TestContext, scenario: string, ...flags: string[]): Program {
  const cwd = tempDir();
  fs.writeFileSync(path.join(cwd, 'mine.yaml'), scenario);
  const name = scenario.includes(':') ? 'mine.yaml' : scenario;
  const lab = new Program(process.execPath, [...LAB_RUN, name, ...flags], { cwd });
  t.after(() => lab.stop());
  return lab;
}

async function finish(lab: Program, exitCode: number) {
  const [json] = await lab.waitFor(/^\{"report".*\n/m);
  assert.equal((await lab.exited).code, exitCode, lab.output.replace(json, ''));
  const record: RunRecord & { report: string } = JSON.parse(json);
  const verdictsOf = (...guarantees: string[]): (Verdict | undefined)[] =>
    guarantees.map((text) => record.promises.find((it) => it.promise === text)?.verdict);
  return { ...record, verdictsOf };
}

/** The ids start at 0, and differ from the numbers in the names, as they may after a recovery. */
async function startBoards(t: TestContext) {
  const ensemble = await PicketEnsemble.start(3, { firstSid: 0 });
  t.after(() => ensemble.stop());
  const hosts = ensemble.servers.map(({ sid, clientPort }) => [
    `<pi${sid + 1}>`,
    { picket_id: sid, ansible_host: '127.0.0.1', picket_settings: { clientPort } },
  ]);
  const hostvars = Object.fromEntries(hosts);
  const file = path.join(tempDir(), 'boards.json');
  fs.writeFileSync(
    file,
    JSON.stringify({ _meta: { hostvars }, picket: { hosts: Object.keys(hostvars) } }),
  );
  const leader = (await ensemble.leader()) ?? assert.fail('no leader');
  return { ensemble, leader, flags: ['--boards', 'real', '--inventory', file] };
}

function named(sid: number, role = ''): string {
  return String.raw`${sid} \(<pi${sid + 1}>${role}\)`;
}

test('real boards: a follower, the leader and a majority, beside application data', async (t) => {
  const { ensemble, leader, flags } = await startBoards(t);
  const student = new ZooKeeperClient({ connectString: ensemble.connectString });
  await student.connect();
  await student.create('/mine', 'kept');
  await student.close();
  const refused = startLab(t, 'pull-any-plug', ...flags);
  await refused.waitFor(/application data \(\/mine\).*--allow-data/);

  const lab = startLab(t, 'pull-any-plug', ...flags, '--allow-data');
  const expect = (pattern: string): Promise<unknown> => lab.waitFor(new RegExp(pattern));
  lab.closeInput();
  await expect("wait like ZooKeeper's[^]*Unplug any board[^]*Try a follower");
  const intruder = startLab(t, 'pull-any-plug', ...flags, '--allow-data');
  await intruder.waitFor(/another lab is writing to \/picket-lab/);
  const follower = (leader + 1) % 3;
  // Like a board without power, a suspended server resets no connection.
  await ensemble.kill(follower, 'SIGSTOP');
  await expect(`Board ${named(follower)} vanished`);
  await expect(`Writes go on without board ${named(follower)}`);
  await ensemble.kill(follower, 'SIGCONT');
  await expect(`Board ${named(follower)} has rejoined, and is a follower`);

  await ensemble.kill(leader);
  // A write can succeed before the lab's next poll shows the new leader.
  await expect(`Board ${named(leader, ', the leader')} vanished(?=[^]*is the leader)`);
  await expect(`Writes go on without board ${named(leader)}`);
  await ensemble.kill(follower);
  await expect('The majority is lost: 1 of 3 voting boards is online');
  await expect('Writes have stopped');
  await Promise.all([leader, follower].map((sid) => ensemble.restart(sid)));
  await expect('The majority is back[^]*Writes go on.*after a pause');
  process.kill(lab.pid, 'SIGINT');

  const { verdictsOf, summary, report, command, boards, elections } = await finish(lab, 0);
  const { newLeader, writesContinue, recovery, sameData } = Guarantee;
  const guarantees = [newLeader, writesContinue, recovery, sameData, ClientGuarantee.durability];
  assert.deepEqual(new Set(verdictsOf(...guarantees)), new Set(['held']));
  assert.match(summary, /stopping was right\. Znodes outside \/picket-lab were not read/);
  assert.match(command, /--allow-data/);
  assert.equal(boards[0]?.name, '<pi1>');
  assert.doesNotMatch(fs.readFileSync(report, 'utf8'), /<pi\d>|No fault was injected/);
  // The election before the run is left out. The records of the killed follower are kept.
  const [failover] = elections;
  assert.match(`${failover?.summary}`, /^Board \d \(<pi\d>\) won: /);
  assert.equal(failover?.diagram?.parties.length, 3);
  assert.equal(failover?.parts.length, 2);
  assert.match(
    `${failover?.gaps}`,
    new RegExp(`^No record shows that board ${named(leader)} voted`),
  );
  assert.ok(elections.length >= 2);
  assert.match(fs.readFileSync(report, 'utf8'), /Elections.*won: .*former leader.*class="arrow/s);
  const [header = ''] = /<header>.*<\/header>/s.exec(fs.readFileSync(report, 'utf8')) ?? [];
  assert.match(header, /Without a majority, writes stop/);
  assert.doesNotMatch(header, /\b(you|try)\b/i);
  const reader = new ZooKeeperClient({ connectString: ensemble.connectString });
  t.after(() => reader.close());
  await reader.connect();
  await reader.sync('/');
  assert.deepEqual((await reader.getChildren('/')).sort(), ['mine', 'zookeeper']);
  assert.equal(`${(await reader.getData('/mine')).data}`, 'kept');
});

test('real boards: Enter without a majority reports at once what is unchecked', async (t) => {
  const { ensemble, flags } = await startBoards(t);
  const lab = startLab(t, 'pull-any-plug', ...flags);
  await lab.waitFor(/Unplug any board/);
  await Promise.all([ensemble.kill(0), ensemble.kill(1)]);
  await lab.waitFor(/The majority is lost/);
  lab.write('\n');
  const { verdictsOf, summary } = await finish(lab, 0);
  assert.deepEqual(verdictsOf(Guarantee.recovery, ClientGuarantee.durability), [
    'not tried',
    'not tried',
  ]);
  assert.match(summary, /ended without boards 0 and 1, so the recovery was not checked/);
});

test('real boards: a scripted run names an outage that no step caused', async (t) => {
  const { ensemble, leader, flags } = await startBoards(t);
  const guarantees = `must hold: [the usual promises, ${Guarantee.newLeader}]`;
  const lab = startLab(t, `steps: wait 3s\n${guarantees}`, ...flags);
  await lab.waitFor(/Running the scenario/);
  await ensemble.kill(leader);
  await lab.waitFor(/for you to restore board/);
  await ensemble.restart(leader);
  const { verdictsOf } = await finish(lab, 0);
  assert.match(lab.output, new RegExp(`What failed\\? +Board ${named(leader)}: offline\n`));
  assert.deepEqual(verdictsOf(Guarantee.recovery, Guarantee.newLeader), ['held', 'not tried']);

  // The step's own outage is listed once, and a majority that never returns breaks nothing.
  const second = startLab(t, 'steps: [unplug board 0 for 1ms, wait 3s]', ...flags, '--patience=6s');
  await second.waitFor(/Unplug <pi1>/);
  await ensemble.kill(0, 'SIGSTOP');
  await second.waitFor(/Board 0 \S+ does not respond/);
  await ensemble.kill(0);
  second.write('\n');
  await second.waitFor(/Plug <pi1>/);
  await ensemble.restart(0);
  second.write('\n');
  await second.waitFor(/plugged in again/);
  await Promise.all([ensemble.kill(1), ensemble.kill(2)]);
  const { events, summary } = await finish(second, 38);
  assert.deepEqual(
    events.flatMap((it) => (it.type === 'fault' ? `${it.boards} ${it.label}` : [])).sort(),
    ['0 no power', '1 offline', '2 offline'],
  );
  assert.match(summary, /The majority was lost, and stopping was right/);
  assert.doesNotMatch(second.output, /something else went wrong|^broken/m);
});

test('local boards: killed servers return, and are faults rather than crashes', async (t) => {
  const lab = startLab(t, 'pull-any-plug');
  const awaitPid = async (sid: number): Promise<number> =>
    Number((await lab.waitFor(new RegExp(`To kill board ${sid}: kill -9 (\\d+)\n`)))[1]);
  const [first, second, third] = [await awaitPid(1), await awaitPid(2), await awaitPid(3)];
  process.kill(first, 'SIGKILL');
  // After a clean exit, systemd would not restart the server.
  process.kill(second, 'SIGTERM');
  await lab.waitFor(/Board 2.* vanished: its server exited/);
  assert.notEqual(await awaitPid(2), second);
  await lab.waitFor(/Board 2 has rejoined/);
  process.kill(third, 'SIGSTOP');
  await lab.waitFor(/Board 3.* vanished: it does not respond/);
  lab.write('\n');
  const { verdictsOf } = await finish(lab, 0);
  const { noCrash, minority, recovery } = Guarantee;
  assert.deepEqual(verdictsOf(noCrash, minority, recovery), ['held', 'held', 'held']);
  assert.doesNotMatch(lab.output, /by itself/);
});

test('local boards: in a scripted run, a killed server is a crash', async (t) => {
  const scratch = new Scratch();
  t.after(() => scratch.remove());
  const command = scratch.command(['wait 2s'], ['--json']);
  const lab = new Program(process.execPath, command, { env: scratch.env });
  t.after(() => lab.stop());
  await lab.waitFor(/Running the scenario/);
  const server = [...scratch.processes()].find(([, line]) => line.includes('\0server\0'));
  process.kill(server?.[0] ?? assert.fail('no server'), 'SIGKILL');
  assert.deepEqual((await finish(lab, 37)).verdictsOf(Guarantee.noCrash), ['broken']);
});

test('local boards: the run ends at its limit, with a closed input', async (t) => {
  const lab = startLab(t, 'boards: 1\nsteps: let anyone pull any plug for 1s');
  lab.closeInput();
  await lab.waitFor(/The run reached its limit of 1\.0 s/);
  assert.equal((await finish(lab, 0)).outcome, 'as expected');
});

test('Ctrl-C writes the report although it also ends the reader of the output', async (t) => {
  const cwd = tempDir();
  fs.writeFileSync(path.join(cwd, 'mine.yaml'), 'boards: 1\nsteps: let anyone pull any plug');
  const command = [process.execPath, PICKET_MAIN, 'lab', 'run', 'mine.yaml'].map(shellQuote);
  const shell = new Program('sh', ['-c', `${command.join(' ')} | cat`], { cwd });
  t.after(() => shell.stop());
  await shell.waitFor(/To kill board 1/);
  process.kill(-shell.pid, 'SIGINT');
  await shell.exited;
  const [report = ''] = fs.readdirSync(cwd).filter((name) => name.endsWith('.html'));
  assert.match(fs.readFileSync(path.join(cwd, report), 'utf8'), /As expected/);
});
