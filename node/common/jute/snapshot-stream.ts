/**
 * The sending side of SNAP: serializes a tree walk into the chunks that follow the packet (see
 * `snapshot-body.ts` for the layout). The walk advances only after the previous chunk has been
 * sent, so a large tree neither uses extra memory nor blocks the event loop.
 */
import { invariant } from '../../core/invariant.ts';
import type { SessionId } from '../../core/session-id.ts';
import { TextMap } from '../../core/text-map.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../core/tree/acl/acl.ts';
import type { ZnodeRecord } from '../../core/tree/table/znode.ts';
import type { Zxid } from '../../core/zxid.ts';
import { writeAclList } from './records.ts';
import { SIGNATURE } from './snapshot-body.ts';
import { JuteWriter } from './writer.ts';

/** A TreeWalk plus the ACLs in use at its start: the format puts all ACLs before the znodes. */
export interface SnapStreamSource {
  readonly zxid: Zxid;
  readonly sessions: Iterable<{ readonly id: SessionId; readonly timeoutMs: number }>;
  /** The ACL objects that the walked znodes refer to, not copies. Duplicates are allowed. */
  readonly acls: Iterable<AclList>;
  /** Up to `limit` more znodes, starting at the root, parents before children. Empty at the end. */
  next(limit: number): readonly ZnodeRecord[];
  /** Called when the walk completes or is abandoned. */
  close(): void;
}

const CHUNK_BYTES = 64 * 1024;
const NODES_PER_SLICE = 256;
const OPEN_ACL_ID = -1;

/** The bytes after a SNAP packet, or (without `SIGNATURE`) the body of a ZooKeeper snapshot. */
export function* snapshotChunks(
  source: SnapStreamSource,
  chunkBytes = CHUNK_BYTES,
  hasSignature = true,
): Generator<Buffer, void> {
  const writer = new JuteWriter(chunkBytes * 2);
  try {
    writeSessions(writer, source.sessions);
    const acls = new AclIds(source.acls);
    acls.write(writer);
    for (;;) {
      const nodes = source.next(NODES_PER_SLICE);
      if (nodes.length === 0) break;
      for (const node of nodes) {
        writeNode(writer, node, acls);
        if (writer.length >= chunkBytes) yield writer.take();
      }
    }
    writer.string('/');
    if (hasSignature) writer.string(SIGNATURE);
    yield writer.take();
  } finally {
    source.close();
  }
}

function writeSessions(writer: JuteWriter, sessions: SnapStreamSource['sessions']): void {
  const at = writer.reserveInt();
  let count = 0;
  for (const { id, timeoutMs } of sessions) {
    writer.session(id).int(timeoutMs);
    count += 1;
  }
  writer.patchInt(at, count);
}

function writeNode(writer: JuteWriter, node: ZnodeRecord, acls: AclIds): void {
  writer
    .string(node.path === '/' ? '' : node.path)
    .buffer(node.data)
    .long(acls.idOf(node.acl));
  writer.long(node.czxid).long(node.mzxid).long(node.ctime).long(node.mtime);
  writer.int(node.version).int(node.cversion).int(node.aversion);
  writer.session(node.ephemeralOwner).long(node.pzxid);
}

/** Assigns ids to ACLs. ZooKeeper compares ACLs by content, so equal lists share an id. */
class AclIds {
  private readonly byList = new Map<AclList, number>();
  private readonly lists: AclList[] = [];

  constructor(acls: Iterable<AclList>) {
    const byContent = new TextMap<number>();
    byContent.set(keyOf(OPEN_ACL_UNSAFE), OPEN_ACL_ID);
    this.byList.set(OPEN_ACL_UNSAFE, OPEN_ACL_ID);
    for (const acl of acls) {
      if (this.byList.has(acl)) continue;
      const key = keyOf(acl);
      let number = byContent.get(key);
      if (number === undefined) {
        number = this.lists.push(acl);
        byContent.set(key, number);
      }
      this.byList.set(acl, number);
    }
  }

  write(writer: JuteWriter): void {
    writer.int(this.lists.length);
    for (const [index, acl] of this.lists.entries()) writeAclList(writer.long(index + 1), acl);
  }

  idOf(acl: AclList): number {
    const number = this.byList.get(acl);
    invariant(number !== undefined, 'the ACL of a walked znode is in the map', { acl });
    return number;
  }
}

function keyOf(acl: AclList): string {
  return JSON.stringify(acl.map(({ perms, id }) => [perms, id.scheme, id.id]));
}
