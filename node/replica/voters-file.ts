/**
 * The file `voters` in dataDir: the lists of voters that this peer remembers from one run to the
 * next (why: core/zab/membership-memory.ts). It stands beside journal and snapshots, not in them,
 * so that earlier versions read those as before, and a copy of them can found another ensemble. One
 * list a line; lines that begin with # are for people.
 */
import path from 'node:path';
import { type VoterList, verifierOf } from '../core/zab/voter-list.ts';
import type { Disk } from '../log/disk.ts';
import { VotersFileError } from '../log/errors.ts';
import { TEMPORARY_SUFFIX } from '../log/journal/segment-pool.ts';
import { replaceFile } from '../log/replace-file.ts';

export const VOTERS_NAME = 'voters';

const EXPLANATION = `# The servers with a vote when this peer last served.
# It needs a majority of them even with an old zoo.cfg: see picket members.
`;

/** Blocks. Throws VotersFileError for a file that is not as it was written. */
export function readVoters(disk: Disk, dataDir: string): readonly VoterList[] {
  if (!disk.listSync(dataDir).includes(VOTERS_NAME)) return [];
  const file = path.join(dataDir, VOTERS_NAME);
  const lines = new TextDecoder().decode(disk.readFileSync(file)).split(/\r?\n/);
  const lists = lines.map((line) => line.trim()).filter((line) => !/^(#|$)/.test(line));
  if (lists.length === 0 || lists.some((list) => verifierOf(list) === null)) {
    throw new VotersFileError(file);
  }
  return lists;
}

interface Order {
  readonly lists: readonly VoterList[];
  readonly token: number;
}

export class VotersFile {
  private readonly disk: Disk;
  private readonly file: string;
  private readonly onKept: (token: number) => void;
  private readonly onFailed: (error: Error) => void;
  private isWriting = false;
  private next: Order | null = null;
  private isClosed = false;

  /** Blocks: sees to it that there is a directory, and nothing in it that a power cut has left. */
  constructor(
    disk: Disk,
    dataDir: string,
    onKept: (token: number) => void,
    onFailed: (error: Error) => void,
  ) {
    this.disk = disk;
    this.file = path.join(dataDir, VOTERS_NAME);
    this.onKept = onKept;
    this.onFailed = onFailed;
    disk.makeDirectorySync(dataDir);
    const left = `${VOTERS_NAME}${TEMPORARY_SUFFIX}`;
    if (disk.listSync(dataDir).includes(left)) disk.removeSync(path.join(dataDir, left));
  }

  keep(order: Order): void {
    this.next = order;
    if (!this.isWriting) this.write();
  }

  /** Nothing more is written. */
  close(): void {
    this.isClosed = true;
  }

  private write(): void {
    const order = this.next;
    this.next = null;
    if (order === null || this.isClosed) return;
    this.isWriting = true;
    const bytes = new TextEncoder().encode(`${EXPLANATION}${order.lists.join('\n')}\n`);
    replaceFile(
      this.disk,
      this.file,
      [bytes],
      () => this.isClosed,
      (error) => {
        this.isWriting = false;
        if (error !== null) return this.onFailed(error);
        this.onKept(order.token);
        this.write();
      },
    );
  }
}
