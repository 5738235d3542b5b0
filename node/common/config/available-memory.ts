/** The memory available to this process: the minimum of RAM, cgroup limits and address space. */
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { readOrEmpty } from '../formats/optional-files.ts';

/** Of a 32-bit process's 3 GiB of address space, 1 GiB goes to code, stacks and fragmentation. */
const ADDRESS_SPACE_BYTES = 2 * 1024 ** 3;
const ARCHITECTURES_32_BIT = new Set(['arm', 'ia32', 'mips', 'mipsel', 'ppc', 's390']);

export interface MemoryInfo {
  readonly totalBytes: number;
  /** `process.constrainedMemory()`: 0 if there is no limit. */
  readonly constrainedBytes: number;
  readonly arch: string;
  /** The directory that contains `proc` and `sys`. */
  readonly root: string;
}

export function availableMemory(info: MemoryInfo = readMemoryInfo()): number {
  const addressSpace = ARCHITECTURES_32_BIT.has(info.arch) ? ADDRESS_SPACE_BYTES : 0;
  const limits = [info.constrainedBytes, addressSpace, ...cgroupLimits(info.root)];
  // Drop the values that mean no limit: 0, and NaN, which a cgroup's "max" parses to.
  return Math.min(info.totalBytes, ...limits.filter((bytes) => bytes > 0));
}

function readMemoryInfo(): MemoryInfo {
  const constrainedBytes = process.constrainedMemory();
  return { totalBytes: os.totalmem(), constrainedBytes, arch: process.arch, root: '/' };
}

/** Yields the limits of this process's cgroup and its ancestors. Node.js ignores ancestors. */
function* cgroupLimits(root: string): Generator<number> {
  const groups = readOrEmpty(path.join(root, 'proc/self/cgroup'));
  for (const [, controllers = '', group = ''] of groups.matchAll(/^\d+:([^:]*):(\/.*)$/gm)) {
    const isV1 = controllers.split(',').includes('memory');
    if (!isV1 && controllers !== '') continue;
    const files = isV1 ? ['memory.limit_in_bytes'] : ['memory.max', 'memory.high'];
    let directory = path.join(root, 'sys/fs/cgroup', isV1 ? 'memory' : '');
    for (const name of group.split('/')) {
      directory = path.join(directory, name);
      for (const file of files) yield Number(readOrEmpty(path.join(directory, file)));
    }
  }
}
