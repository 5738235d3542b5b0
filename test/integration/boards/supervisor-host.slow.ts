/**
 * Three servers, a host agent, and the supervisor's real firmware on a simulated chip: when a board
 * loses power, the other servers are notified through the supervisor.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { startHost } from '../../helpers/boards/board-host.ts';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const skip = supervisorSkipReason('board');
/** Long enough for the supervisor to see each change. */
const CHANGE_MS = 300;

const home = new ServerHome();
const hosts: Program[] = [];
let supervisor: SupervisorBoard;
let ensemble: PicketEnsemble;

before(async () => {
  if (skip !== false) return;
  const keyFile = path.join(home.dir, 'key');
  fs.writeFileSync(keyFile, 'a secret that only this test knows\n', { mode: 0o600 });
  const [port = 0] = await claimPorts(1);
  supervisor = await SupervisorBoard.start();
  ensemble = await PicketEnsemble.start(3, {
    config: [
      ...STABLE_LEADER,
      `picket.cluster.keyFile=${keyFile}`,
      `picket.host.port=${port}`,
      'picket.trial=true',
      ...[1, 2, 3].map((sid) => `picket.power.${sid}=supervisor,board=${sid}`),
      `picket.supervisor.port=${path.join(home.dir, 'port')}`,
    ],
  });
});

after(async () => {
  for (const host of hosts) await host.stop();
  await ensemble?.stop();
  await supervisor?.stop();
  home.remove();
});

test("the supervisor's report of a power loss reaches the other servers", { skip }, async () => {
  // A server accepts a dying gasp only from its leader or its learners, so the leader loses power.
  if ((await awaitLeader(ensemble)) === 1) await ensemble.kill(1, 'SIGUSR2');
  const victim = await awaitLeader(ensemble, 1);
  await ensemble.awaitServing();
  // Only board 1 is connected to the serial line, and it keeps its power.
  fs.symlinkSync(supervisor.ports[0] ?? '', path.join(home.dir, 'port'));
  const host = startHost(path.join(ensemble.server(1).dir, 'zoo.cfg'), ['--watch']);
  hosts.push(host);
  await host.waitFor(/the host agent is up/);
  // The host agent sends a dying gasp only for a server process that it has known for a while, so
  // repeat the power loss until it does.
  await until('the dying gasp', WAIT_MS, () => {
    const isDown = Math.floor(performance.now() / CHANGE_MS) % 2 === 0;
    supervisor.setVoltage(victim, isDown ? 0 : 5100);
    return host.output.includes(`sent a dying gasp for server ${victim}: its board lost power`);
  });
  for (const sid of [1, 2, 3].filter((it) => it !== victim)) {
    await until(`server ${sid} to receive the dying gasp`, WAIT_MS, () => {
      return ensemble.log(sid).includes(`${victim} is stopping: its board lost power`);
    });
  }
  assert.equal(ensemble.exitCode(victim), undefined, 'the power loss was only simulated');
});
