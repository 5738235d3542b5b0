/** Writes data files in the same way as an Apache ZooKeeper server. */
import fs from 'node:fs';
import path from 'node:path';
import { encodeTxn } from '../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import { DIGEST_VERSION } from '../../../node/core/tree/digest/digest.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { adler32 } from '../../../node/storage/apache/adler32.ts';
import { writeApacheSnapshot } from '../../../node/storage/apache/write-snapshot.ts';
import { tempDir } from '../system/temp-dir.ts';

export const SESSION = new SessionId(0x01000000, 7);
export const TIME_MS = 1_790_000_000_000;

export function create(znode: string, data = 'x', ephemeral = false): Txn {
  const acl = OPEN_ACL_UNSAFE;
  const fields = { path: znode, data: Buffer.from(data), acl, ephemeral, parentCversion: -1 };
  return { type: OpCode.create, ...fields };
}

export class ApacheFixture {
  readonly tree = new DataTree();
  readonly dataDir = tempDir();
  readonly files = path.join(this.dataDir, 'version-2');
  private readonly hasDigests: boolean;
  private log: string | null = null;

  constructor(hasDigests = true) {
    this.hasDigests = hasDigests;
    fs.mkdirSync(this.files);
    this.snapshot();
  }

  /** Applies and logs each transaction. As in ZooKeeper, a snapshot starts a new log. */
  write(...txns: readonly Txn[]): this {
    for (const txn of txns) this.writeAt(this.tree.lastZxid + 1, txn);
    return this;
  }

  writeAt(zxid: Zxid, txn: Txn): void {
    const header = { session: SESSION, cxid: 1, zxid, timeMs: TIME_MS };
    const bytes = encodeTxn(new JuteWriter(), header, txn);
    this.tree.apply(header, txn);
    const { high, low } = this.tree.digest;
    const digest = new JuteWriter().int(DIGEST_VERSION).int(high).int(low).take();
    const payload = this.hasDigests ? Buffer.concat([bytes, digest]) : bytes;
    if (this.log === null) {
      this.log = path.join(this.files, `log.${zxid.toString(16)}`);
      fs.writeFileSync(this.log, new JuteWriter().int(0x5a4b4c47).int(2).long(0).take());
    }
    const record = new JuteWriter().long(adler32(payload)).buffer(payload).raw(Buffer.from('B'));
    fs.appendFileSync(this.log, record.take());
  }

  /** Returns the path of the file. */
  snapshot(): string {
    const file = path.join(this.files, `snapshot.${this.tree.lastZxid.toString(16)}`);
    writeApacheSnapshot(file, this.tree, () => {});
    this.log = null;
    return file;
  }

  /** Pads the current log with zeros, like ZooKeeper's preallocation. */
  pad(bytes: number): void {
    fs.appendFileSync(this.logFile, Buffer.alloc(bytes));
  }

  get logFile(): string {
    if (this.log === null) throw new Error('nothing has been logged since the snapshot');
    return this.log;
  }

  remove(): void {
    fs.rmSync(this.dataDir, { recursive: true, force: true });
  }
}
