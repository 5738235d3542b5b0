/**
 * A server's client-visible state as JSON: every znode with data, ACL and Stat (including quota
 * znodes), the sessions with their timeouts, and the last zxid. Read from a running server or from
 * the files of a stopped one.
 */
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import { recordOf, type ZnodeRecord } from '../../../node/core/tree/table/znode.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { readTree } from '../clients/client-tree.ts';

export interface ServerContent {
  readonly lastZxid: string;
  /** Session id to timeout in milliseconds. */
  readonly sessions: Readonly<Record<string, number>>;
  /** By path. */
  readonly znodes: Readonly<Record<string, PlainZnode>>;
}

/** A znode as JSON. Its other fields are only compared, so they are not declared. */
export interface PlainZnode {
  readonly ephemeralOwner: string;
  readonly data: string | null;
}

/** Each server writes this znode locally at startup. */
const CONFIG_PATH = '/zookeeper/config';

/** The marker stored as the owner of container and TTL znodes. */
const OWNER_MARKER = /^0x(?:8000000000000000|ff[0-9a-f]{14})$/;

/** Converts stored znodes to the form that clients see. */
export function asSeenByClients(znodes: ServerContent['znodes']): ServerContent['znodes'] {
  return Object.fromEntries(
    Object.entries(znodes).map(([path, { ephemeralOwner, ...rest }]) => {
      return [
        path,
        { ...rest, ephemeralOwner: OWNER_MARKER.test(ephemeralOwner) ? '0x0' : ephemeralOwner },
      ];
    }),
  );
}

/** Reads all znodes through `client`. */
export async function readZnodes(client: ZooKeeperClient): Promise<ServerContent['znodes']> {
  return plainZnodes((await readTree(client)).values());
}

export function extractContent(tree: DataTree): ServerContent {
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

function plainZnodes(records: Iterable<ZnodeRecord>): ServerContent['znodes'] {
  const visible = [...records].filter(({ path }) => path !== CONFIG_PATH);
  visible.sort((a, b) => (a.path < b.path ? -1 : 1));
  return Object.fromEntries(visible.map((record) => [record.path, toPlainZnode(record)]));
}

function toPlainZnode({
  path: _path,
  data,
  ephemeralOwner,
  acl,
  ...numbers
}: ZnodeRecord): PlainZnode {
  return {
    ...numbers,
    data: data === null ? null : Buffer.from(data).toString('latin1'),
    ephemeralOwner: sessionText(ephemeralOwner.toBigInt()),
    ...{ acl: acl.map(({ perms, id }) => `${id.scheme}:${id.id}:${perms}`) },
  };
}
