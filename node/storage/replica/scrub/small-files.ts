/**
 * Checks the small files in dataDir that a start reads against the server's copy in memory.
 * Without a checksum, as in myid or the files of version 0.4.0, damage can look like a valid file.
 *
 * `snapshots/ages`, `fault-history`, `last-backup`, `lineage` and the repair record are left out: a
 * start ignores their damage.
 */
import path from 'node:path';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { extractMyId, parseSid } from '../../../common/config/sid.ts';
import { decodeFile } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import { isEnsembleIdText } from '../../../core/zab/identity.ts';
import type { Disk, Done } from '../../log/disk.ts';
import { TEMPORARY_SUFFIX } from '../../log/journal/segment-pool.ts';
import {
  ENSEMBLE_FILE_NAME,
  MY_ID_FILE_NAME,
  SUPERSEDED_FILE_NAME,
  VOTERS_FILE_NAME,
} from '../../log/layout.ts';
import { removeIfExists, replaceFile } from '../../log/replace-file.ts';
import { fieldOf, parseStateLines, type StateFile } from '../state-file.ts';
import { DeviceReader } from './device-reader.ts';
import { isDamageCode } from './stored-files.ts';
import type { Task } from './task.ts';

export interface SmallFileDamage {
  readonly problem: string;
  readonly stopsStart: boolean;
}

/** What a start would make of the bytes that were `found`; null if the file is missing. */
type Judge = (found: Buffer | null, expected: Buffer) => 'intact' | 'ignored' | 'fatal';

export class SmallFile {
  readonly kind = 'small';
  readonly path: string;
  damage: SmallFileDamage | null = null;
  private readonly disk: Disk;
  private readonly judge: Judge;
  /** Null if the running server never changes the file. */
  private readonly writer: StateFile | null;
  private readonly atStart: Buffer | null;

  constructor(disk: Disk, file: string, judge: Judge, writer: StateFile | null) {
    this.disk = disk;
    this.path = file;
    this.judge = judge;
    this.writer = writer;
    const exists = disk.listSync(path.dirname(file)).includes(path.basename(file));
    this.atStart = exists ? Buffer.from(disk.readFileSync(file)) : null;
  }

  /** Updates `damage`. Like other damage, it needs a second read that confirms it. */
  *check(pause: () => Task): Task {
    this.damage = (yield* this.read(pause)) && (yield* this.read(pause));
  }

  /** Same contract as `replaceFile`, except that a writer reports its own failures. */
  rewrite(isAbandoned: () => boolean, done: Done): void {
    const { disk, expected, writer } = this;
    if (expected === null) return done(null);
    if (writer !== null) return writer.restore(expected.toString(), () => done(null));
    removeIfExists(disk, `${this.path}${TEMPORARY_SUFFIX}`);
    replaceFile(disk, this.path, [expected], isAbandoned, done);
  }

  private get expected(): Buffer | null {
    const text = this.writer?.lastText ?? null;
    return text === null ? this.atStart : Buffer.from(text);
  }

  private *read(pause: () => Task): Task<SmallFileDamage | null> {
    const { expected, writer } = this;
    if (expected === null) return null;
    const generation = writer?.generation;
    let found: Buffer | null = null;
    let problem = 'expected the contents that this server has in memory';
    try {
      found = yield* new DeviceReader(this.disk, this.path, pause).peek();
    } catch (error) {
      if (!isDamageCode(error)) throw error;
      problem = errorMessage(error);
      if (errorCode(error) !== 'ENOENT') return { problem, stopsStart: true };
    }
    // A write during the read has replaced the file anyway.
    if (generation === null || generation !== writer?.generation) return null;
    const verdict = found?.equals(expected) ? 'intact' : this.judge(found, expected);
    if (verdict === 'intact') return null;
    return { problem, stopsStart: verdict === 'fatal' };
  }
}

/** Reads the files synchronously. `writers` are those through which the server changes them. */
export function listSmallFiles(
  disk: Disk,
  config: Pick<PeerConfig, 'dataDir' | 'sid' | 'mode' | 'servers'>,
  writers: readonly StateFile[],
): SmallFile[] {
  const { dataDir, sid, mode } = config;
  const judgeMyId: Judge = (found, expected) => {
    const foundSid = sidIn(found);
    if (foundSid === sid || sidIn(expected) !== sid) return 'intact';
    // A standalone server without a valid file is server 1.
    return mode === 'standalone' && (foundSid ?? 1) === sid ? 'ignored' : 'fatal';
  };
  // An invalid id is replaced with the leader's, but another valid id keeps the server out.
  const judgeEnsemble: Judge = (found, expected) => {
    const [lines, own] = [parseStateLines(found ?? Buffer.alloc(0)), parseStateLines(expected)];
    if (`${lines}` === `${own}`) return 'intact';
    const isSame = (key: string): boolean => fieldOf(lines, key) === fieldOf(own, key);
    const isValid = isEnsembleIdText(fieldOf(lines, 'id')) && isSame('journal');
    return isValid && !isSame('id') && config.servers.length > 1 ? 'fatal' : 'ignored';
  };
  const judges = {
    [MY_ID_FILE_NAME]: judgeMyId,
    [VOTERS_FILE_NAME]: judgeVoters,
    [ENSEMBLE_FILE_NAME]: judgeEnsemble,
    [SUPERSEDED_FILE_NAME]: judgeSuperseded,
  };
  return Object.entries(judges).map(([name, judge]) => {
    const file = path.join(dataDir, name);
    return new SmallFile(disk, file, judge, writers.find((it) => it.file === file) ?? null);
  });
}

function sidIn(bytes: Buffer | null): number | undefined {
  return parseSid(extractMyId((bytes && attempt(() => decodeFile(MY_ID_FILE_NAME, bytes))) ?? ''));
}

/** A valid list of other voters is fatal too, because a leader would need a majority of them. */
const judgeVoters: Judge = (found, expected) => {
  if (found === null) return 'ignored';
  return `${parseStateLines(found)}` === `${parseStateLines(expected)}` ? 'intact' : 'fatal';
};

/** A voting server's file names a former ensemble. Without a readable id, it applies to any. */
const judgeSuperseded: Judge = (found) =>
  found === null || isEnsembleIdText(fieldOf(parseStateLines(found), 'id')) ? 'intact' : 'fatal';
