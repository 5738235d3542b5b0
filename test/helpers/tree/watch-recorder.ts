/** A tree with watches, and watchers that record their events. */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import {
  WatchEventType,
  type Watcher,
  WatchTable,
} from '../../../node/core/tree/watches/watches.ts';
import { create, TreeDriver } from './tree-driver.ts';

export const NAME_OF = Object.fromEntries(
  Object.entries(WatchEventType).map(([name, type]) => [type, name]),
);

export class Recorder implements Watcher {
  readonly heard: string[] = [];
  /** The ACL passed with each event. */
  readonly lists: (AclList | null)[] = [];

  deliver(type: WatchEventType, path: string, zxid: number, acl: AclList | null): void {
    this.heard.push(`${NAME_OF[type]} ${path} ${zxid}`);
    this.lists.push(acl);
  }
}

export function setUp(...paths: readonly string[]) {
  const driver = new TreeDriver();
  for (const path of paths) driver.write(create(path));
  const watches = new WatchTable();
  driver.tree.listener = watches;
  return { driver, watches, client: new Recorder(), next: driver.tree.lastZxid + 1 };
}
