/** Three boards from `picket init`, whose names and addresses change, with a docker0 each. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { createHomeNetwork, startDns } from '../../helpers/net/home-network.ts';
import { AVAHI, type LateBoard } from '../../helpers/net/late-boards.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';

export type MovingBoard = Awaited<ReturnType<typeof createBoard>>;

const LOCK_TIMEOUT_SECONDS = 30;

export async function formThreeBoards(t: TestContext) {
  const network = await createHomeNetwork(t, 3);
  await startDns(network(1));
  const create = (number: number) => createBoard(network(number), number);
  const boards = await Promise.all([create(1), create(2), create(3)]);
  const { join, program } = await boards[0].invite('init');
  assert.match(join, /^join 10\.99\.0\.1:/);
  for (const board of boards.slice(1)) await board.succeeds(join);
  await program.stop();
  return boards;
}

async function createBoard(net: LateBoard, number: number) {
  const defaults = ['clientPortAddress', ...STABLE_LEADER.map((it) => it.replace(/=.*/, ''))];
  const board = await SetupBoard.create('clientPort=2181', ...defaults);
  const { dir } = net.home;
  const nameFile = path.join(dir, 'hostname');
  const withName = ['unshare', '-u', 'sh', '-ec', 'hostname -F "$0"; exec "$@"', nameFile];
  fs.writeFileSync(nameFile, `board${number}\n`);
  board.address = '';
  board.launch = (args, options) =>
    net.start([...withName, process.execPath, MAIN, ...args], options?.env);

  /** Avahi takes the host name, and chooses another if that is in use. */
  const restartAvahi = async (name = fs.readFileSync(nameFile, 'utf8').trim()): Promise<void> => {
    await net.sh(`${AVAHI} --kill`);
    const services = fs.readFileSync(path.join(dir, 'nsswitch.conf'));
    await net.startAvahi(name, ['eth0', 'docker0']);
    fs.writeFileSync(path.join(dir, 'nsswitch.conf'), services);
  };
  /** Runs a shell command, with stand-ins for the programs that need systemd. */
  const run = async (command: string): Promise<void> => {
    const output = await net.sh(`HOME=${dir}; sudo() { "$@"; }; systemctl() { echo "$@"; }
      hostnamectl() { [ "$1" = set-hostname ]; echo "$2" >${nameFile}; }
      ${command}`);
    if (output.includes('restart avahi-daemon')) await restartAvahi();
  };
  /** Checks the first finding, and returns the command that its remedy ends with. */
  const diagnose = async (pattern: RegExp): Promise<string> => {
    const { output } = await board.launch(['doctor', '--json', board.file]).awaitExit(60_000);
    const { findings }: DoctorReport = JSON.parse(output);
    const texts = findings.map(({ text, remedy }) => `${text}: ${remedy}`);
    assert.match(texts[0] ?? '', pattern, texts.join('\n'));
    assert.doesNotMatch(texts.join('\n'), /cable|has power|clone/);
    return /run(?: on every board)?: (.*)$/.exec(findings[0]?.remedy ?? '')?.[1] ?? 'false';
  };
  const awaitHealthy = () => net.awaitOutput(['status'], /^Healthy/);
  return Object.assign(board, { net, restartAvahi, shell: run, diagnose, awaitHealthy });
}

/** As a new router does. Returns once Avahi announces the addresses, and the leader is gone. */
export async function moveAll(boards: readonly MovingBoard[], addresses: readonly string[]) {
  await Promise.all(boards.map(({ net }) => net.sh('ip -4 address flush eth0')));
  await Promise.all(
    boards.map(async ({ net, restartAvahi }, index) => {
      await net.sh(`ip address add ${addresses[index]}/24 dev eth0`);
      await restartAvahi();
    }),
  );
  await boards[1]?.net.awaitOutput(['status'], /No leader/);
}

/** Takes a lock. The result checks that it outlasts its session's timeout, and releases it. */
export async function holdLock(board: MovingBoard, servers: string): Promise<() => Promise<void>> {
  const script = `echo held; read go; sleep ${LOCK_TIMEOUT_SECONDS + 1}`;
  const line = `lock /lock --session-timeout ${LOCK_TIMEOUT_SECONDS}s --server ${servers} -- sh -c`;
  const holder = board.launch([...line.split(' '), script]);
  await holder.waitFor(/held/);
  return async () => {
    holder.write('\n');
    await holder.awaitSuccess();
  };
}
