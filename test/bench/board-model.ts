/**
 * Models of small boards: a CPU quota, a memory limit and a disk with slow flushes for each server.
 */
import os from 'node:os';
import { Cgroup, cgroupsMissing } from './cgroup.ts';
import { DataDisks, disksMissing } from './data-disks.ts';
import { type LaunchOptions, SERVERS } from './server-kind.ts';

/**
 * `mips` is the rating of one core by `7za b -mmt=1` of p7zip 16.02, from Thomas Kaiser's sbc-bench
 * for a cooled Pi 3 B+ and a 64-bit Pi 4 B at 1.8 GHz. The Pi 3's `flushMs` is a random 4 KiB write
 * to a Kingston class 10 card in a first-generation Pi (GitHub gist frarees/74b2472cd70debdca41c);
 * the Pi 4's follows from class A1's 500 writes/s (ADMIN magazine 76, 2023).
 */
const BOARDS = {
  pi3: { title: 'Raspberry Pi 3', mips: 1046, flushMs: 6.7 },
  pi4: { title: 'Raspberry Pi 4', mips: 1769, flushMs: 2 },
} as const;
export const BOARD_NAMES = Object.keys(BOARDS);

/** The same rating for a typical x86 core, such as an Intel N100's. */
export const DEFAULT_MIPS = 4000;
const MIPS_MAX = 20_000;
/** What Linux leaves of 1 GB. */
export const MEMORY_MIB = 900;
/** With less to spare, the machine would limit the servers before their quotas do. */
const LOAD_GENERATOR_CORES = 0.5;

export interface BoardModel {
  readonly name: string;
  readonly title: string;
  /** The rating of one of this machine's cores. */
  readonly machineMips: number;
  /** The share of one of this machine's cores that equals one core of the board. */
  readonly cores: number;
  readonly flushMs: number;
}

export function boardModel(name: string, machineMips: number): BoardModel {
  const board = Object.entries(BOARDS).find(([key]) => key === name)?.[1];
  if (board === undefined)
    throw new Error(`--board takes ${BOARD_NAMES.join(' or ')}, not '${name}'`);
  const { title, mips, flushMs } = board;
  if (machineMips < mips)
    throw new Error(`--mips ${machineMips} is slower than a ${title}; it must be at least ${mips}`);
  if (machineMips > MIPS_MAX)
    throw new Error(`--mips is the rating of one core, at most ${MIPS_MAX}, not ${machineMips}`);
  return { name, title, machineMips, cores: mips / machineMips, flushMs };
}

export function describeModel({ title, machineMips, cores, flushMs }: BoardModel): string {
  return (
    `This is a model of a ${title}, not a measurement of one: each server had ` +
    `${cores.toFixed(2)} cores (one core taken as ${machineMips.toLocaleString('en')} MIPS), ` +
    `${MEMORY_MIB} MiB and a disk that takes ${flushMs} ms to flush.`
  );
}

/** Why boards cannot be modeled here, or undefined. */
export function boardsMissing({ cores, flushMs, machineMips }: BoardModel): string | undefined {
  const neededCores = SERVERS * cores + LOAD_GENERATOR_CORES;
  if (neededCores > os.availableParallelism()) {
    return (
      `with --mips ${machineMips}, the servers and the load generator need ` +
      `${neededCores.toFixed(2)} cores, not ${os.availableParallelism()}; use a larger machine`
    );
  }
  return cgroupsMissing() ?? disksMissing(flushMs);
}

/** The cgroups and disks of one ensemble. */
export class ModelBoards {
  private readonly model: BoardModel;
  private readonly groups: readonly Cgroup[];
  private readonly disks: DataDisks;

  constructor(model: BoardModel) {
    const memoryBytes = MEMORY_MIB * 2 ** 20;
    this.model = model;
    this.groups = Array.from({ length: SERVERS }, () => new Cgroup({ memoryBytes }));
    this.disks = new DataDisks(SERVERS, model.flushMs);
  }

  get launchOptions(): LaunchOptions {
    const commandPrefix = (sid: number) => this.groups[sid - 1]?.commandPrefix ?? [];
    return { dataDirs: this.disks.dataDirs, commandPrefix };
  }

  /** Call this after the warm-up, which would take minutes at the board's speed. */
  limitCpu(): void {
    for (const group of this.groups) group.limitCpu(this.model.cores);
  }

  remove(): void {
    for (const group of this.groups) group.remove();
    this.disks.remove();
  }
}
