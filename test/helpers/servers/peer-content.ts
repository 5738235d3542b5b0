/**
 * All that a peer holds for its clients, as JSON: each znode with data, ACL and every field of Stat
 * (the counts of quotas are znodes, too), the sessions with their timeouts, the last zxid. Asked of
 * a peer that runs, or read from the files of one that does not.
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

/** The rest of Stat, data and ACL are compared and not looked at. */
export interface PlainZnode {
  readonly ephemeralOwner: string;
  readonly data: string | null;
}

/** Each peer writes this one by itself at its start. */
const OWN = '/zookeeper/config';

/** What a peer tells of a container and of a TTL znode; it keeps a mark in place of an owner. */
const MARK = /^0x(?:8000000000000000|ff[0-9a-f]{14})$/;

/** The znodes as a peer that keeps `znodes` tells its clients of them. */
export function asTold(znodes: PeerContent['znodes']): PeerContent['znodes'] {
  return Object.fromEntries(
    Object.entries(znodes).map(([path, { ephemeralOwner, ...rest }]) => {
      return [
        path,
        { ...rest, ephemeralOwner: MARK.test(ephemeralOwner) ? '0x0' : ephemeralOwner },
      ];
    }),
  );
}

/** The znodes as `client` is told of them. */
export async function znodesBehind(client: ZooKeeperClient): Promise<PeerContent['znodes']> {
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
