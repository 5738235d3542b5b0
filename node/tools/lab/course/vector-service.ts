/**
 * The vector service: four numbers, one per znode, between which writers transfer amounts. There
 * are two implementations, with and without coordination, so that a run shows the difference.
 */
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { type CourseClient, ignoreError } from './course-client.ts';

export const INITIAL_VALUES: readonly number[] = [300, 234, 56, 789];

export interface Cell {
  readonly path: string;
  readonly value: number;
  readonly version: number;
}

export interface VectorService {
  readonly root: string;
  /** Null if there was no response. */
  read(client: CourseClient): Promise<Cell[] | null>;
  /** Writes new values to cells from an earlier read. True if all writes were acknowledged. */
  write(client: CourseClient, cells: readonly Cell[]): Promise<boolean>;
}

/** Reads all cells atomically. Writes atomically, and only if no cell has changed since. */
export const COORDINATED: VectorService = {
  root: '/vector',
  async read(client) {
    const reads = pathsOf(this).map((path) => ({ type: OpCode.getData, path }));
    const results = await client.attempt('read', (zk) => zk.multiRead(reads));
    if (results === null) return null;
    return reads.flatMap(({ path }, index) => {
      const result = results[index];
      if (result?.type !== OpCode.getData) return [];
      return { path, value: Number(String(result.data)), version: result.stat.version };
    });
  },
  async write(client, cells) {
    const writes = cells.map(({ path, value, version }) => {
      return { type: OpCode.setData, path, data: Buffer.from(String(value)), version };
    });
    const response = client.attempt('write', (zk) => zk.multi(writes));
    return Boolean(await ignoreError(ErrorCode.badVersion, response));
  },
};

/** Reads and writes one cell at a time and ignores concurrent writers. */
export const NAIVE: VectorService = {
  root: '/naive-vector',
  async read(client) {
    const cells: Cell[] = [];
    for (const path of pathsOf(this)) {
      const result = await client.attempt('read', (zk) => zk.getData(path));
      if (result === null) return null;
      cells.push({ path, value: Number(String(result.data)), version: result.stat.version });
    }
    return cells;
  },
  async write(client, cells) {
    for (const { path, value } of cells) {
      const stat = await client.attempt('write', (zk) => zk.setData(path, String(value)));
      if (stat === null) return false;
    }
    return true;
  },
};

export async function createVector(service: VectorService, client: CourseClient): Promise<void> {
  await client.create(service.root);
  for (const [index, path] of pathsOf(service).entries()) {
    await client.create(path, String(INITIAL_VALUES[index]));
  }
}

function pathsOf({ root }: VectorService): string[] {
  return INITIAL_VALUES.map((_, index) => `${root}/${index}`);
}
