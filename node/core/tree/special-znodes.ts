/** The znodes of ZooKeeper's initial tree. */
import { NO_SESSION } from '../session-id.ts';
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from './acl/acl.ts';
import type { ZnodeRecord } from './table/znode.ts';

export const SYSTEM_PATH = '/zookeeper';
export const CONFIG_PATH = '/zookeeper/config';

/** The znodes that cannot be deleted, parents first. */
export const SPECIAL_PATHS: readonly string[] = ['/', SYSTEM_PATH, '/zookeeper/quota', CONFIG_PATH];

/** The initial state of a special znode: all zxids and times are 0. */
export function initialRecord(path: string): ZnodeRecord {
  const isConfig = path === CONFIG_PATH;
  return {
    path,
    data: new Uint8Array(0),
    // By default, only a superuser may reconfigure.
    acl: isConfig ? READ_ACL_UNSAFE : OPEN_ACL_UNSAFE,
    czxid: 0,
    mzxid: 0,
    pzxid: 0,
    ctime: 0,
    mtime: 0,
    version: 0,
    cversion: 0,
    // ZooKeeper sets the config znode's ACL with "any version", which stores -1.
    aversion: isConfig ? -1 : 0,
    ephemeralOwner: NO_SESSION,
  };
}
