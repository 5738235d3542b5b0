/** The manual's highly available service, with its unit taken from the page. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ElectedService } from '../elected-service.ts';
import type { Board } from '../rig/board.ts';
import { readUnitProperty } from '../service.ts';

const WRAPPER = '$(systemctl show --value -p MainPID scheduler)';

const service = await ElectedService.start();
const { rig } = service;
after(() => service.stop());

test('the service is set up by the commands in the manual', () => service.install());

type Step = (board: Board) => unknown;
const FAULTS: Readonly<Record<string, [cause: Step, repair?: Step]>> = {
  'it crashes': [(board) => board.sh(`kill -SEGV $(pgrep -P ${WRAPPER} -x sleep)`)],
  'its board loses the network': [(it) => it.setConnected(false), (it) => it.setConnected(true)],
  'its board loses power': [(board) => board.cutPower(), (board) => board.powerOn()],
  'its wrapper is frozen': [
    (board) => board.sh(`kill -STOP ${WRAPPER}`),
    (board) => board.sh(`kill -CONT ${WRAPPER}`),
  ],
  'its wrapper and watchdog are killed': [
    (board) =>
      board.sh(`pids="${WRAPPER} $(pgrep -P ${WRAPPER} -x lock-watchdog)"
        kill -STOP $pids; kill -KILL $pids`),
  ],
  'its service stops': [
    async (board) => {
      await board.sh('systemctl stop scheduler');
      assert.equal(await readUnitProperty(board, 'Result', 'scheduler'), 'success');
    },
    (board) => board.sh('systemctl start scheduler'),
  ],
  'its board shuts down': [
    (board) => board.sh('systemd-run sh -c "sleep 0.2; systemctl poweroff"'),
    (board) => board.cutPower().then(() => board.powerOn()),
  ],
};

for (const [name, [cause, repair]] of Object.entries(FAULTS)) {
  test(`the program moves without running twice when ${name}`, async (t) => {
    const old = await service.awaitSettled();
    const board = rig.board(old.board);
    const startMs = performance.now();
    await cause(board);
    const next = await service.awaitRun(old.token).finally(() => repair?.(board));
    t.diagnostic(`moved after ${((next.atMs - startMs) / 1000).toFixed(1)} s`);
    assert.notEqual(next.board, old.board);
    assert.equal((await service.awaitSettled()).token, next.token);
    assert.deepEqual(service.overlaps, []);
  });
}

test('the program starts once after all boards have lost power', async () => {
  const { token } = await service.awaitSettled();
  await Promise.all(rig.boards.map((board) => board.cutPower()));
  await Promise.all(rig.boards.map((board) => board.powerOn()));
  await service.awaitRun(token);
  assert.deepEqual(service.overlaps, []);
});

test('a job under sudo ends before the next holder starts', async () => {
  const board = rig.board(1);
  const script = (job: string, loss: string, warning = 'run sudo picket lock'): string => `
    log=$(mktemp)
    picket lock /sudo -- sudo ${job} sh -c 'echo started; exec sleep 600' >$log 2>&1 &
    timeout 30 sh -c "until grep -q started $log && grep -q '${warning}' $log; do sleep 0.1; done"
    ${loss}
    picket lock /sudo -- sudo flock -n /run/job true || { cat $log; exit 1; }`;
  const stubborn = 'env --ignore-signal=TERM setsid flock /run/job';
  for (const loss of ['kill -KILL $!', 'picket rm -r --ephemerals /sudo; wait $! || true']) {
    await board.sh(script(stubborn, loss, ''));
    // While sudo needs a password, only its direct command is within reach, and only of SIGTERM.
    await board.shAsUser(script('flock --no-fork /run/job', loss));
    await board.sh("echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/zz");
    await board.shAsUser(script(stubborn, loss));
    await board.sh('rm /etc/sudoers.d/zz');
  }
});

test('a failed command resigns although it leaves a job under sudo', async () => {
  await rig.board(2).sh("echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/zz");
  const awaitJob = 'until [ -e /run/job ]; do sleep 0.1; done';
  await rig.board(2).shAsUser(`picket elect /failing -- sh -c 'mkdir once || exit
      sudo env --ignore-signal=TERM flock /run/job sleep 600 & ${awaitJob}; exit 1' >log 2>&1 &
    ${awaitJob}
    picket lock -w 30 /failing -- sudo flock -n /run/job true
    kill $!`);
});

test('the check finds the overlap if the daemon is left running', async () => {
  const edit = "sed -i 's/picket elect/& --allow-daemons/' /etc/systemd/system/scheduler.service";
  const onAll = (script: string) => Promise.all(rig.boards.map((board) => board.sh(script)));
  await onAll(`systemctl stop scheduler; ${edit}; systemctl daemon-reload`);
  const token = service.heartbeats.at(-1)?.token ?? 0;
  await onAll('systemctl start scheduler');
  const old = await service.awaitRun(token);
  assert.deepEqual(service.overlaps, []);
  rig.board(old.board).setConnected(false);
  await service.awaitRun(old.token);
  assert.match(service.overlaps.join(), /still running on board/);
});
