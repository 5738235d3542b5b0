/**
 * Follows docs/start/first-hour.md on three boards, and then takes five new boards through the
 * tasks of docs/operate/joining.md while a client writes. In each suite, a test continues from the
 * previous one. In the first hour, the board that is unplugged is also the network's DNS server.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { blocksOf, patternOf } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { type Program, run, until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, interrupt, withInvitation } from '../user-steps.ts';

const BLOCKS = blocksOf(readFile('docs/start/first-hour.md'));
const NAMES = 'board1.local,board2.local,board3.local';
/** Runs until it reads a line. */
const HOLD = `sh -c 'echo held; read line'`;
const WRITE_INTERVAL_MS = 100;

const site = await Site.start({ boards: 5 });
const { rig } = site;
const [first, second, third] = [rig.board(1), rig.board(2), rig.board(3)];
const [fourth, fifth] = [rig.board(4), rig.board(5)];
const [packageName] = fs.readdirSync(path.join(rig.dir, 'packages'));
const unusedBlocks = new Set(BLOCKS);
after(() => rig.stop());

describe('the first hour', () => {
  const boards = [first, second, third];
  before(() => rig.serveDns(first));

  it('installs the package', async () => {
    // `Site` has built the package, and this machine knows the boards only through ssh's file.
    const copy = typed('scp')
      .replace(/^(?:sudo apt install|npm) .*\n/gm, '')
      .replace(/_arm64|\.local/g, '');
    const scp = `scp() { command scp -F ${rig.ssh.configFile} "$@"; }`;
    await run('sh', ['-ec', `${scp}\n${copy}`], { cwd: rig.dir });
    for (const board of boards) {
      const output = await board.shAsUser(typed('dpkg'));
      assert.match(output, /sudo picket init/);
      assert.doesNotMatch(output, /avahi/);
    }
  });

  it('forms an ensemble', async (t) => {
    const printed = await whileInviting(first, typed('picket init'), async (command) => {
      await join(t, second, command);
      assert.match(await second.sh('picket doctor'), /2 participants: .* tolerates no/);
      assertPrinted('picket join', await join(t, third, command));
    });
    assertPrinted('picket init', printed);
    await assertNoResolver(boards);
  });

  it('passes the lock on when its holder is unplugged', async (t) => {
    const open = (board: Board, script: string): Program => {
      const terminal = board.openTerminal(script);
      t.after(() => terminal.stop());
      return terminal;
    };
    const holder = open(first, typed('picket lock'));
    await holder.waitFor(/pump\r\n/);
    assertPrinted('picket lock', holder.output);
    const waiter = open(second, typed('picket lock'));
    await awaitOutput(third, 'picket ls /locks/pump | wc -l', /^2$/m);
    // Its server is about to be unplugged, so it has to resolve another name without DNS.
    const healthy = open(third, `picket lock --server board1.local /locks/fan -- ${HOLD}`);
    await healthy.waitFor(/held/);
    assert.doesNotMatch(waiter.output, /runs the pump/);
    await timed(t, 'the takeover', async () => {
      await first.cutPower();
      await waiter.waitFor(/board2 runs the pump/);
    });
    const status = await third.openTerminal(typed('picket status')).awaitExit(WAIT_MS);

    await t.test('the system resolver is stalled', async () => {
      assert.equal(await third.sh('timeout 2 getent hosts board2.local || echo $?'), '124\n');
    });
    await t.test('a healthy holder keeps its lock, and another takes it next', async () => {
      const next = open(second, `picket lock --server ${NAMES} /locks/fan -- echo taken`);
      await awaitOutput(third, 'picket ls /locks/fan | wc -l', /^2$/m);
      healthy.write('\n');
      await healthy.awaitSuccess();
      assert.match(await next.awaitSuccess(), /taken/);
    });
    await t.test('the services restart, and need no resolver process', async () => {
      await assertNoResolver([second, third]);
      await third.sh('systemctl restart picket picket-host');
      await timed(t, 'the restart without DNS', () => site.leader([second, third]));
      await assertNoResolver([second, third]);
    });
    await t.test('the host agent resolves a name too', async () => {
      const ups = open(
        second,
        `python3 -uc 'import socket; server = socket.create_server(("", 3493)); print("ready")
print(server.accept()[0].recv(99))'`,
      );
      await ups.waitFor(/ready/);
      const config = '/etc/picket/zoo.cfg';
      await third.sh(`echo picket.ups=ups@board2.local >>${config}; systemctl restart picket-host`);
      await ups.waitFor(/GET VAR ups/);
      await assertNoResolver([third]);
      await third.sh(`sed -i /^picket.ups=/d ${config}; systemctl restart picket-host`);
    });

    await first.powerOn();
    await awaitOutput(first, 'picket status', /^Healthy/);
    await interrupt(waiter);
    assertPrinted('picket status', status.output);
  });

  it('passes picket doctor', () => assertNoFindings(boards));

  it('runs the benchmark', async () => {
    assert.match(await third.shAsUser(typed('picket bench')), /^write +[1-9]/m);
  });

  it('runs the lab', async (t) => {
    // A spare board is the computer, because it resolves the names.
    await install(fourth);
    const lab = fourth.openTerminal(`npx() { "$@"; }\n${typed('lab run')}`);
    t.after(() => lab.stop());
    const [, number] = await lab.waitFor(/Unplug .*?board(\d)/);
    const leader = rig.board(Number(number));
    await leader.cutPower();
    lab.write('\n');
    await lab.waitFor(/Plug .* back in/);
    await leader.powerOn();
    lab.write('\n');
    assert.match(await lab.awaitSuccess(), /^held +No acknowledged write is lost/m);
  });

  it('has no other blocks', () => assert.deepEqual([...unusedBlocks], []));
});

describe('five boards under load', () => {
  const writer = new Writer(
    'w',
    rig.boards.map((board) => site.clientAddress(board)).join(),
    40_000,
  );
  let members = rig.boards;
  let writing = Promise.resolve();
  let isDone = false;
  after(() => writer.client.close());

  async function awaitWrites(): Promise<void> {
    const goal = writer.acknowledged + 2;
    await Promise.race([writing, until('writes', WAIT_MS, () => writer.acknowledged >= goal)]);
  }

  it('start with one, which survives a power cut right after init', async () => {
    await Promise.all(rig.boards.map((board) => board.reflash().then(() => install(board))));
    await first.shAsUser('sudo picket init --no-invite');
    await cyclePower(first);
    await first.sh(`picket set ${LOAD} ''`);
    await writer.start();
    writing = writer.run(() => !isDone, WRITE_INTERVAL_MS);
    writing.catch(() => undefined);
  });

  it('keep a board that loses power right after its join', async (t) => {
    await whileInviting(first, 'sudo picket invite', async (command) => {
      for (const board of [second, third]) {
        await join(t, board, command);
        await cyclePower(board);
        await awaitWrites();
      }
    });
  });

  it('refuse a second board of the same name, until it is renamed', async (t) => {
    await fourth.sh(`sed -i s/${fourth.name}/${first.name}/ /etc/hostname /etc/hosts`);
    await reboot(fourth);
    await awaitOutput(fourth, 'journalctl -b -u avahi-daemon', /Host name is board1-2\.local/);
    await whileInviting(second, 'sudo picket invite', async (command) => {
      const { output } = await fourth.openTerminal(command).awaitExit(WAIT_MS);
      const [, remedy] = /board1\.local is another machine.*(sudo .*?) NAME/s.exec(output) ?? [];
      assert.ok(remedy, output);
      await fourth.shAsUser(`${remedy} ${fourth.name}
        sudo sed -i s/${first.name}/${fourth.name}/ /etc/hosts`);
      await reboot(fourth);
      await join(t, fourth, command);
    });
  });

  it('admit a board while a member is unplugged', async (t) => {
    await second.cutPower();
    await awaitWrites();
    await whileInviting(first, 'sudo picket invite', async (command) => {
      assert.match(await join(t, fifth, command), /Offline: server 2\./);
    });
    await second.powerOn();
    await awaitOutput(first, 'picket status', /^Healthy.*Tolerates 2 failures/);
  });

  it('take back a board with a new card', async (t) => {
    await first.reflash();
    await install(first);
    await whileInviting(third, 'sudo picket invite', async (command) => {
      await assert.rejects(first.shAsUser(command), /add --replace/);
      assert.match(await join(t, first, `${command} --replace`), /Joined as server 1\./);
    });
    await awaitOutput(first, 'picket status', /^Healthy.*Tolerates 2 failures/);
  });

  it('pass picket doctor', () => assertNoFindings(members));

  it('let the leader leave, and return without it after a reboot', async (t) => {
    const leader = await site.leader();
    await timed(t, `${leader.name} leaving`, () => leader.shAsUser('sudo picket leave'));
    members = members.filter((board) => board !== leader);
    await awaitWrites();
    await Promise.all(rig.boards.map(reboot));
    await site.leader(members);
    await awaitWrites();
    assert.equal(await leader.sh('ls /etc/picket; ! pgrep -u picket'), 'zoo.cfg\n');
    await assertNoFindings(members);
  });

  it('have every acknowledged write', async (t) => {
    isDone = true;
    await writing;
    writer.assertAllApplied(await site.tree(members));
    t.diagnostic(`${writer.acknowledged} writes`);
  });

  it('can be adopted by the playbooks, with the same secrets and data', async () => {
    const readSecrets = () => site.runOnAll('cat /etc/picket/{cluster-key,super-login}', members);
    const secrets = await readSecrets();
    site.writeInventory(members.map(({ number }) => number));
    await site.play('site');
    assert.deepEqual(await readSecrets(), secrets);
    await site.assertStage('require', members);
    writer.assertAllApplied(await site.tree(members));
    const leader = await site.leader(members);
    await awaitOutput(leader, 'picket status', /^Healthy.*automatic, up to 5/s);
    await assert.rejects(leader.sh('picket leave'), /the Ansible playbooks manage this board/);
  });
});

/** The page's commands that contain `words`, or with an offset of 1, their output. */
function typed(words: string, offset = 0): string {
  const index = BLOCKS.findIndex(({ language, text }) => language === 'sh' && text.includes(words));
  const block = BLOCKS[index + offset];
  assert.ok(index >= 0 && block, `the page has no block with "${words}"`);
  unusedBlocks.delete(block);
  return block.text.trimEnd();
}

function assertPrinted(words: string, output: string): void {
  assert.match(output.replaceAll('\r', ''), patternOf(typed(words, 1)));
}

async function install(board: Board): Promise<void> {
  await board.put(`${rig.dir}/packages/${packageName}`, `/home/pi/${packageName}`);
  await board.shAsUser(typed('dpkg'));
}

/** Passes the join command to `work`, and resolves to the inviter's output. */
function whileInviting(
  board: Board,
  script: string,
  work: (command: string) => Promise<void>,
): Promise<string> {
  return withInvitation(board, script, (it) => work(typed('picket join').replace(/\S+SECRET/, it)));
}

function join(t: TestContext, board: Board, command: string): Promise<string> {
  return timed(t, `${board.name} joining`, () => board.shAsUser(command));
}

async function timed<T>(t: TestContext, what: string, work: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const result = await work();
  t.diagnostic(`${what} took ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  return result;
}

async function cyclePower(board: Board): Promise<void> {
  await board.cutPower();
  await board.powerOn();
  await site.reports([board]);
  await awaitOutput(board, 'systemctl is-active picket-host', /^active/);
}

async function reboot(board: Board): Promise<void> {
  await board.sh('touch /run/old-boot');
  // ssh may lose its connection before the command returns.
  await board.sh('systemctl reboot').catch(() => undefined);
  await awaitOutput(board, 'test -e /run/old-boot || echo booted', /^booted/m);
}

/** A resolver process would also show that the units' sandbox keeps them from Avahi. */
async function assertNoResolver(boards: readonly Board[]): Promise<void> {
  const script = 'systemctl is-active picket picket-host; pgrep -a picket-resolver || true';
  for (const output of await site.runOnAll(script, boards))
    assert.equal(output, 'active\nactive\n');
}

async function assertNoFindings(boards: readonly Board[]): Promise<void> {
  for (const board of boards) {
    const output = await board.shAsUser(typed('picket doctor'));
    assert.doesNotMatch(output, /^(?:error|warning):/m);
  }
}
