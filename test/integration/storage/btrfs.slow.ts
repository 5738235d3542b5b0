/** Data on Btrfs, on a loop device that is mounted in a private mount namespace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { MAIN, runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { killAll, Program } from '../../helpers/system/processes.ts';

const MODULE = new URL('../../../node/storage/log/file-system.js', import.meta.url).href;
const WARNING = /journal is on Btrfs, which writes 70 to 90 kB for each flush/;
/** Like the server's unit, it ends with a /dev that has no disks. */
const MOUNTS = `cd "$0"
  truncate -s 300M image; mkfs.btrfs -q image
  mkdir disk lower overlay; mount -o loop image disk
  btrfs -q subvolume create disk/data; btrfs -q subvolume create disk/backups
  mkdir disk/upper disk/work
  layers="lowerdir=$0/lower,upperdir=$0/disk/upper,workdir=$0/disk/work"
  mount -t overlay -o "$layers" overlay overlay
  device=$(findmnt -no SOURCE "$0/disk")
  mount -t tmpfs tmpfs /dev; mknod -m 666 /dev/null c 1 3
  echo "ready \${device#/dev/}"; exec sleep infinity`;

function skipReason(): string | false {
  if (process.getuid?.() !== 0) return 'only root can mount';
  if (spawnSync('mkfs.btrfs', ['-V']).status !== 0) return 'apt-get install btrfs-progs';
  if (!fs.existsSync('/sys/fs/btrfs')) return 'the kernel has no Btrfs';
  return !fs.existsSync('/dev/loop-control') && 'there are no loop devices';
}

describe('Btrfs', { skip: skipReason() }, () => {
  let home: ServerHome;
  let device: string;
  let node: string[];
  let program: string[];
  let server: Program;

  before(async () => {
    home = new ServerHome();
    const holder = new Program('unshare', ['--mount', 'sh', '-ec', MOUNTS, home.dir]);
    [, device = ''] = await holder.waitFor(/^ready (\w+)/m);
    node = ['nsenter', `--target=${holder.pid}`, '--mount', '--wd', process.execPath];
    program = [...node, MAIN];
    const [port = 0] = await claimPorts(1);
    home.configure(port, [], `${home.dir}/disk/data`);
    server = startPicket(['server', home.configFile], { program });
    await server.waitFor(/picket is up/);
  });
  after(() => {
    killAll();
    home.remove();
  });

  it('has its device found, also through a subvolume and an overlay', async () => {
    const script = `const { findDeviceNumber } = await import('${MODULE}');
      console.log(['disk', 'disk/data', 'overlay/new'].map(findDeviceNumber).join());`;
    const { output } = await runPicket(['--input-type=module', '-e', script], { program: node });
    const { rdev } = fs.statSync(`/dev/${device}`);
    assert.equal(output.trim(), `${[rdev, rdev, rdev]}`);
  });

  it('is named at startup, and by log wear, check and doctor', async () => {
    assert.match(server.output, WARNING);
    const wear = await runPicket(['log', 'wear', home.configFile], { program });
    assert.match(wear.output, new RegExp(`^device +${device},`));
    assert.match(wear.output, WARNING);
    assert.match((await runPicket(['check', home.configFile], { program })).output, WARNING);
    const doctor = await runPicket(['doctor', '--json', home.configFile], { program });
    assert.match(doctor.output, /"code": ?"write-amplification"/);
  });

  it('does not pass for a second disk when a backup goes to another subvolume', async () => {
    const args = ['backup', 'disk/backups', '--config', home.configFile];
    assert.match((await runPicket(args, { program })).output, /is on the same file system/);
  });
});
