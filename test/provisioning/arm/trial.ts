/**
 * The arm64 package under systemd on an emulated board, in an ensemble with two native boards. Run
 * as `trial.js PID DIR PAGE-KIB` in a lab. Every test continues from the state that the previous
 * one left.
 */
import assert from 'node:assert/strict';
import { after, describe, it, type TestContext } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { fourLetter, parseSrvr } from '../../helpers/admin/four-letter.ts';
import { assertSameTrees, type ClientTree, readTree } from '../../helpers/clients/client-tree.ts';
import { LIGHT_MS, LOAD, Writer } from '../../helpers/clients/writer.ts';
import { buildPackage } from '../../helpers/commands/debian-package.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { Rig } from '../rig/rig.ts';
import type { BoardShell } from '../rig/ssh.ts';
import { ArmBoard, EMULATED_TIMEOUT_MS } from './arm-board.ts';

const MIB = 1024 ** 2;
const WRITES = 100;
const SESSION_TIMEOUT_MS = 240_000;
/** On a busy machine, the emulated board stalls for longer than the default timeouts allow. */
const LONG_TIMEOUTS = [
  ...STABLE_LEADER,
  ...['tickTime=12000', 'cnxTimeout=60000', 'nio.sessionlessCnxnTimeout=60000'],
  'picket.heartbeat.intervalMs=2000',
];
const RESIDENT_MIB_MAX = 96;
/** The size of a transparent huge page with 16 KB pages. */
const HUGE_PAGE_MIB = 32;
const CGROUP = '/sys/fs/cgroup/system.slice/picket.service';

const [, , , , pageKib = ''] = process.argv;
const rig = await Rig.start({ boards: 2 });
const [first, second] = [rig.board(1), rig.board(2)];
const arm = await ArmBoard.create(3, rig.dir, pageKib);
const boards = [first, second, arm];

describe(`an ARM board with ${pageKib} KB pages`, () => {
  after(async () => {
    await arm.cutPower();
    await rig.stop();
  });

  it('installs the package and joins an ensemble', async () => {
    await arm.powerOn();
    const system = await arm.sh('uname -m; getconf PAGESIZE');
    assert.equal(system, `aarch64\n${Number(pageKib) * 1024}\n`);
    const native = await buildPackage({ out: rig.dir });
    await Promise.all([install(first, native), install(second, native)]);
    await install(arm, await buildPackage({ out: rig.dir, arch: 'arm64' }));
    await awaitServing(boards);
    await withClient(arm, (client) => client.create(LOAD, ''));
    await writeDuring('joined', [arm], async () => undefined);
  });

  it('keeps the server and the host agent small', async (t) => {
    // Otherwise, the limits would hold whatever Picket does.
    assert.match(await arm.sh('cat /sys/kernel/mm/transparent_hugepage/enabled'), /\[always\]/);
    await assertSmall(t, 'picket');
    // The host agent runs only here, because it would kill a server that stalls for 10 s.
    await arm.sh('systemctl start picket-host');
    await assertSmall(t, 'picket-host');
    await arm.sh('systemctl stop picket-host');
  });

  it('rejoins after a restart under load', async () => {
    await writeDuring('restart', [first, second], async () => {
      const log = await arm.sh('systemctl restart picket; journalctl -o cat -u picket');
      assert.match(log, /"exitCode":0,"msg":"stopped"/);
      await awaitServing(boards);
    });
  });

  it('has a memory limit, and rejoins after the kernel enforces it', async () => {
    await assertMemoryLimit();
    // Lowers the limit for this process only: systemd gives the next one a new cgroup.
    await arm.sh(`echo 8M >${CGROUP}/memory.max`);
    await until('a restart after the kill', EMULATED_TIMEOUT_MS, async () => {
      const log = await arm.sh('journalctl -o cat -u picket');
      return /result 'oom-kill'[\s\S]*picket is up/.test(log);
    });
    await awaitServing(boards);
    await assertMemoryLimit();
  });

  it('leads after a power cut, with the only copy of acknowledged writes', async (t) => {
    await second.sh('systemctl stop picket');
    await awaitServing([first, arm]);
    const writer = new Writer('cut', addressesOf([first]), SESSION_TIMEOUT_MS);
    await writer.start();
    const writing = writer.run(() => true);
    try {
      await Promise.race([writing, awaitWrites(writer)]);
      await arm.cutPower();
      await first.cutPower();
    } finally {
      await writer.client.close();
    }
    await arm.powerOn();
    await second.sh('systemctl start picket');
    await awaitServing([second, arm]);
    assert.equal(await modeOf(arm), 'leader');
    writer.assertAcknowledgedApplied(await readSameTree([second, arm]));
    await first.powerOn();
    await awaitServing(boards);
    await writeDuring('recovered', [arm], async () => undefined);
    await assertSmall(t, 'picket');
  });
});

async function install(board: BoardShell, file: string): Promise<void> {
  const servers = boards.map(({ number, address }) => `server.${number}=${address}:2888:3888`);
  await board.put(file, '/srv/picket.deb');
  await board.sh(`cd /etc/systemd/system; mkdir picket{,-host}.service.d
    printf '%s\\n' '[Service]' {Watchdog,TimeoutStop}Sec=10min |
      tee picket{,-host}.service.d/long.conf
    dpkg -i /srv/picket.deb
    printf '%s\\n' ${[...servers, ...LONG_TIMEOUTS].join(' ')} >>/etc/picket/zoo.cfg
    echo ${board.number} >/var/lib/picket/myid
    systemctl enable --no-reload picket; systemctl start picket
    sync -f /etc /var/lib/picket`);
}

/** The limit is for an idle process: after load, V8 can take minutes to shrink its heap. */
async function assertSmall(t: TestContext, unit: string): Promise<void> {
  const command = `cat /proc/$(systemctl show --value -p MainPID ${unit})/smaps_rollup`;
  let [residentMib, hugeMib] = [0, 0];
  await until(`${unit} to use at most ${RESIDENT_MIB_MAX} MiB`, EMULATED_TIMEOUT_MS, async () => {
    const usage = await arm.sh(command);
    residentMib = readBytes(usage, 'Rss') / MIB;
    hugeMib = readBytes(usage, 'AnonHugePages') / MIB;
    assert.ok(hugeMib < HUGE_PAGE_MIB, `${unit} uses a huge page:\n${usage}`);
    return residentMib <= RESIDENT_MIB_MAX;
  }).finally(() => {
    t.diagnostic(`${unit}: ${residentMib.toFixed(0)} MiB resident, ${hugeMib} MiB in huge pages`);
  });
}

async function assertMemoryLimit(): Promise<void> {
  const totalBytes = readBytes(await arm.sh('cat /proc/meminfo'), 'MemTotal');
  const limitBytes = Number(await arm.sh(`cat ${CGROUP}/memory.max`));
  assert.equal(Math.round((100 * limitBytes) / totalBytes), 90);
}

/** Reads a line such as `Rss: 1024 kB`. */
function readBytes(text: string, field: string): number {
  return 1024 * Number(new RegExp(`^${field}: +(\\d+) kB$`, 'm').exec(text)?.[1]);
}

/** Writes through `via` during and after `work`, and asserts that all boards have every write. */
async function writeDuring(
  name: string,
  via: readonly BoardShell[],
  work: () => Promise<void>,
): Promise<void> {
  const writer = new Writer(name, addressesOf(via), SESSION_TIMEOUT_MS);
  let isDone = false;
  try {
    await writer.start();
    const writing = writer.run(() => !isDone, LIGHT_MS);
    await Promise.race([writing, work().then(() => awaitWrites(writer))]);
    isDone = true;
    await writing;
  } finally {
    await writer.client.close();
  }
  writer.assertAllApplied(await readSameTree(boards));
}

async function awaitWrites(writer: Writer): Promise<void> {
  const goal = writer.acknowledged + WRITES;
  await until(`${WRITES} writes`, EMULATED_TIMEOUT_MS, () => writer.acknowledged >= goal);
}

async function awaitServing(members: readonly BoardShell[]): Promise<void> {
  await until('a leader and its followers', EMULATED_TIMEOUT_MS, async () => {
    const modes = await Promise.all(members.map(modeOf));
    return modes.includes('leader') && !modes.includes(undefined);
  }).catch(async (error: Error) => {
    throw new Error(`${error.message}:\n${await arm.sh('journalctl -n 40 -u picket')}`);
  });
}

async function modeOf({ address }: BoardShell): Promise<string | undefined> {
  return parseSrvr(await fourLetter(2181, 'srvr', SESSION_TIMEOUT_MS, address))?.mode;
}

async function readSameTree(members: readonly BoardShell[]): Promise<ClientTree> {
  const trees = await Promise.all(members.map((board) => withClient(board, readTree)));
  return assertSameTrees(
    trees,
    members.map(({ number }) => number),
  );
}

async function withClient<T>(
  board: BoardShell,
  use: (client: ZooKeeperClient) => Promise<T>,
): Promise<T> {
  const client = new ZooKeeperClient({
    connectString: addressesOf([board]),
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
  });
  try {
    await client.connect();
    return await use(client);
  } catch (cause) {
    const log = await board.sh('journalctl -n 40 -o cat -u picket').catch(String);
    throw new Error(`a request to ${board.name} failed:\n${log}`, { cause });
  } finally {
    await client.close();
  }
}

function addressesOf(members: readonly BoardShell[]): string {
  return members.map(({ address }) => `${address}:2181`).join(',');
}
