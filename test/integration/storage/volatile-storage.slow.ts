/** Data on storage that a power loss erases. The mounts exist only in a private mount namespace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import type { CheckFinding } from '../../../node/tools/cli/check/check-command.ts';
import { mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { doctorReport } from '../../helpers/commands/doctor-command.ts';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { killAll, Program, until } from '../../helpers/system/processes.ts';

const MODULE = new URL('../../../node/storage/log/file-system.js', import.meta.url).href;
const OVERLAY = 'an overlay backed by tmpfs';
/** `root` is mounted as overlayroot does it, and `hidden` as an initramfs or a container has it. */
const MOUNTS = `cd "$0"
  mkdir -p tmpfs ramfs "a b" lower/partition root upper hidden disk durable covered/inner loop
  for it in tmpfs "a b" upper covered/inner; do mount -t tmpfs tmpfs "$it"; done
  mount -t ramfs ramfs ramfs
  overlay() {
    mkdir "$1/data" "$1/work"
    mount -t overlay -o "lowerdir=$0/lower,upperdir=$0/$1/data,workdir=$0/$1/work" overlay "$2"
  }
  overlay "a b" root; overlay upper hidden; umount -l upper
  overlay disk durable || true
  mkdir disk/inner; mount --bind disk root/partition; mount --bind disk covered
  ln -s tmpfs link; ln -s "$0/disk" tmpfs/out
  echo ready; exec sleep infinity`;

describe('volatile storage', { skip: mountedBoardsSkipReason() }, () => {
  let home: ServerHome;
  let port: number;
  let enter: string[];

  before(async () => {
    // Unlike /tmp, this directory is never in memory.
    Object.assign(process.env, { TMPDIR: '/var/tmp' });
    home = new ServerHome();
    [port = 0] = await claimPorts(1);
    const holder = new Program('unshare', ['--mount', 'sh', '-ec', MOUNTS, home.dir]);
    await holder.waitFor(/^ready/m);
    enter = [`--target=${holder.pid}`, '--mount', '--wd'];
  });
  after(() => {
    killAll();
    home.remove();
  });

  function run(...command: string[]): string {
    const { status, stdout, stderr } = spawnSync('nsenter', [...enter, ...command]);
    assert.equal(status, 0, `${stdout}${stderr}`);
    return `${stdout}${stderr}`;
  }

  const picket = (...args: string[]): string => run(process.execPath, MAIN, ...args);

  function assertStorage(expected: Record<string, string | null>): void {
    const script = `const { detectVolatileStorage: detect } = await import('${MODULE}');
      console.log(JSON.stringify(process.argv.slice(1).map((it) => [it, detect(it)])));`;
    const args = ['--input-type=module', '-e', script, ...Object.keys(expected)];
    assert.deepEqual(Object.fromEntries(JSON.parse(run(process.execPath, ...args))), expected);
  }

  it('is recognized through overlays, links and stacked mounts', () => {
    assertStorage({
      'tmpfs/not/created': 'tmpfs',
      ramfs: 'ramfs',
      link: 'tmpfs',
      root: OVERLAY,
      hidden: OVERLAY,
      durable: null,
      'root/partition': null,
      'covered/inner': null,
      'tmpfs/out': null,
    });
  });

  const skip = !fs.existsSync('/dev/loop-control') && 'needs loop devices';
  it('is recognized below a block device', { skip }, () => {
    run('sh', '-ec', 'mkfs.ext4 -q tmpfs/image 4M; mount -o loop tmpfs/image loop');
    assertStorage({ loop: 'a disk image on tmpfs' });
    // A zram device cannot be private to a test, so give this one the /sys entry of one.
    const disguise = `mkdir zram1 block; ln -s "$PWD/zram1" "block/$(mountpoint -d loop)"
      mount --bind block /sys/dev/block`;
    run('sh', '-ec', disguise);
    assertStorage({ loop: 'the RAM disk zram1' });
    run('umount', '/sys/dev/block');
  });

  it('is a warning of picket check for either directory, except in a trial', () => {
    const check = (...lines: string[]): unknown => {
      home.configure(port, lines);
      const findings: (CheckFinding & { code?: string })[] = JSON.parse(
        picket('check', '--json', home.configFile),
      ).findings;
      return findings.filter((it) => it.code === 'data-volatile').map((it) => it.key);
    };
    assert.deepEqual(check(`dataLogDir=${home.dir}/ramfs`), ['dataLogDir']);
    fs.mkdirSync(home.dataDir);
    fs.symlinkSync('../tmpfs', `${home.dataDir}/journal`);
    assert.deepEqual(check(), ['dataDir']);
    assert.deepEqual(check('picket.trial=true'), []);
  });

  it('is a warning of picket certs', () => {
    assert.match(picket('certs', 'root/certs', '--client', 'app'), new RegExp(OVERLAY));
  });

  it('is reported by the log, status, doctor, backup and export, and stops nothing', async () => {
    home.configure(port, ['admin.enableServer=false'], `${home.dir}/root/data`);
    const file = home.configFile;
    const server = new Program('nsenter', [...enter, process.execPath, MAIN, 'server', file]);
    await server.waitFor(/picket is up/);
    const warning = new RegExp(OVERLAY.replaceAll(' ', '\\s'));
    assert.match(server.output, warning);
    assert.match(picket('backup', 'hidden', '--config', file, '--wait', '30'), warning);
    assert.doesNotMatch(run('ls', 'root/data'), /last-backup/);
    await until('picket status to succeed with the warning', 30_000, async () => {
      const { code, stdout } = await runPicket(['status', '--server', `127.0.0.1:${port}`]);
      return code === 0 && warning.test(stdout);
    });
    const { findings } = await doctorReport({ file, prefix: ['nsenter', ...enter] });
    const reported = findings.filter(({ code }) => code === 'data-volatile');
    assert.equal(reported.map(({ severity }) => severity).join(), 'warning');
    await server.stop('SIGTERM');
    assert.match(picket('export', file, '--to', 'hidden/export'), warning);
  });
});
