/** A tree with watches, and watchers that record their events. */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import {
  WatchEventType,
  type Watcher,
  WatchTable,
} from '../../../node/core/tree/watches/watches.ts';
import { create, TreeDriver } from './tree-driver.ts';

export const EVENT_NAMES = Object.fromEntries(
  Object.entries(WatchEventType).map(([name, type]) => [type, name]),
);

export class WatchRecorder implements Watcher {
  readonly events: string[] = [];
  /** The ACL passed with each event. */
  readonly acls: (AclList | null)[] = [];

  deliver(type: WatchEventType, path: string, zxid: number, acl: AclList | null): void {
    this.events.push(`${EVENT_NAMES[type]} ${path} ${zxid}`);
    this.acls.push(acl);
  }
}

export function setUp(...paths: readonly string[]) {
  const driver = new TreeDriver();
  for (const path of paths) driver.write(create(path));
  const watches = new WatchTable();
  driver.tree.listener = watches;
  return { driver, watches, client: new WatchRecorder(), next: driver.tree.lastZxid + 1 };
}
