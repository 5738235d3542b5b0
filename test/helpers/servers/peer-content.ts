/**
 * A server's client-visible state as JSON: every znode with data, ACL and Stat (including quota
 * znodes), the sessions with their timeouts, and the last zxid. Read from a running server or from
 * the files of a stopped one.
 */
import type { ZooKeeperClient } from '../../../node/client/zookeeper-client.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import { recordOf, type ZnodeRecord } from '../../../node/core/tree/table/znode.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { readTree } from '../clients/client-tree.ts';

export interface PeerContent {
  readonly lastZxid: string;
  /** Session id to timeout in milliseconds. */
  readonly sessions: Readonly<Record<string, number>>;
  /** By path. */
  readonly znodes: Readonly<Record<string, PlainZnode>>;
}

/** The remaining fields are compared but never accessed. */
export interface PlainZnode {
  readonly ephemeralOwner: string;
  readonly data: string | null;
}

/** Each server writes this znode locally at startup. */
const OWN = '/zookeeper/config';

/** The marker stored as the owner of container and TTL znodes. */
const MARK = /^0x(?:8000000000000000|ff[0-9a-f]{14})$/;

/** Converts stored znodes to the form that clients see. */
export function asSeenByClients(znodes: PeerContent['znodes']): PeerContent['znodes'] {
  return Object.fromEntries(
    Object.entries(znodes).map(([path, { ephemeralOwner, ...rest }]) => {
      return [
        path,
        { ...rest, ephemeralOwner: MARK.test(ephemeralOwner) ? '0x0' : ephemeralOwner },
      ];
    }),
  );
}

/** Reads all znodes through `client`. */
export async function readZnodes(client: ZooKeeperClient): Promise<PeerContent['znodes']> {
  return plainZnodes((await readTree(client)).values());
}

export function contentOf(tree: DataTree): PeerContent {
  const sessions = Array.from(tree.sessions.entries(), ([id, timeoutMs]) => {
    return [sessionText(id.toBigInt()), timeoutMs] as const;
  });
  return {
    lastZxid: formatZxid(tree.lastZxid),
    sessions: Object.fromEntries(sessions.sort(([a], [b]) => (a < b ? -1 : 1))),
    znodes: plainZnodes(Array.from(tree.all(), recordOf)),
  };
}

/** As ZooKeeper prints session ids. */
export function sessionText(id: bigint): string {
  return `0x${BigInt.asUintN(64, id).toString(16)}`;
}

function plainZnodes(records: Iterable<ZnodeRecord>): PeerContent['znodes'] {
  const shown = [...records].filter(({ path }) => path !== OWN);
  shown.sort((a, b) => (a.path < b.path ? -1 : 1));
  return Object.fromEntries(shown.map((record) => [record.path, plain(record)]));
}

function plain({ path: _path, data, ephemeralOwner, acl, ...numbers }: ZnodeRecord): PlainZnode {
  return {
    ...numbers,
    data: data === null ? null : Buffer.from(data).toString('latin1'),
    ephemeralOwner: sessionText(ephemeralOwner.toBigInt()),
    ...{ acl: acl.map(({ perms, id }) => `${id.scheme}:${id.id}:${perms}`) },
  };
}
