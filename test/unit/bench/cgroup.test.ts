/** The files that limit a benchmark's server, on directory trees like those of cgroup v1 and v2. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { Cgroup } from '../../bench/cgroup.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

/** Limits process 7 to a quarter of a core and 5,000 bytes. Returns the files that changed. */
function limit(files: Readonly<Record<string, string>>): string[] {
  const root = tempDir();
  let group: Cgroup | undefined;
  try {
    for (const [name, text] of Object.entries(files)) {
      fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
      fs.writeFileSync(path.join(root, name), text);
    }
    group = new Cgroup({ memoryBytes: 5000, root });
    group.limitCpu(1 / 4);
    group.add(7);
    const mount = path.join(root, 'sys/fs/cgroup');
    return fs
      .readdirSync(mount, { recursive: true, encoding: 'utf8' })
      .filter((name) => !(`sys/fs/cgroup/${name}` in files))
      .filter((name) => fs.statSync(path.join(mount, name)).isFile())
      .map((name) => `${name}: ${fs.readFileSync(path.join(mount, name), 'utf8')}`)
      .map((line) => line.replace(/picket-bench-\d+-\d+/, 'GROUP'))
      .sort();
  } finally {
    fs.rmSync(root, { recursive: true, force: true });
    group?.remove();
  }
}

it('on cgroup v1, limits a server below the groups of the benchmark', () => {
  const files = {
    'proc/self/cgroup': '4:memory:/user\n3:cpuset:/other\n2:cpu,cpuacct:/\n0::/\n',
    'sys/fs/cgroup/cpu/tasks': '',
    'sys/fs/cgroup/memory/user/tasks': '',
  };
  assert.deepEqual(limit(files), [
    'cpu/GROUP/cgroup.procs: 7',
    'cpu/GROUP/cpu.cfs_period_us: 4000',
    'cpu/GROUP/cpu.cfs_quota_us: 1000',
    'memory/user/GROUP/cgroup.procs: 7',
    'memory/user/GROUP/memory.limit_in_bytes: 5000',
  ]);
});

it('on cgroup v2, enables the controllers and limits a server below the root', () => {
  const files = {
    'proc/self/cgroup': '0::/user.slice/session-1.scope\n',
    'sys/fs/cgroup/cgroup.controllers': 'cpu memory',
  };
  assert.deepEqual(limit(files), [
    'GROUP/cgroup.procs: 7',
    'GROUP/cpu.max: 1000 4000',
    'GROUP/memory.max: 5000',
    'cgroup.subtree_control: +cpu +memory',
  ]);
});
