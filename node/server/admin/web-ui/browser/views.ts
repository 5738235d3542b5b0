/** The views of the web UI in tab order. The first is the default. */
import type { FunctionComponent } from 'preact';
import { BoardsView } from './boards/boards-view.tsx';
import { ClientsView } from './clients/clients-view.tsx';
import { HistoryView } from './history/history-view.tsx';
import { RegistryView } from './registry/registry-view.tsx';
import { TreeView } from './tree/tree-view.tsx';

export interface View {
  /** Used in the URL: `#/NAME/PATH`. The History view is `happened`. */
  readonly name: string;
  readonly title: string;
  /** The view stays mounted when the path changes, to keep its focus and scroll position. */
  readonly staysMounted?: boolean;
  readonly Body: FunctionComponent<{ readonly path: string }>;
}

export const VIEWS: readonly [View, ...View[]] = [
  { name: 'boards', title: 'Overview', Body: BoardsView },
  { name: 'tree', title: 'Tree', Body: TreeView, staysMounted: true },
  { name: 'clients', title: 'Clients', Body: ClientsView },
  { name: 'happened', title: 'History', Body: HistoryView },
  { name: 'registry', title: 'Registry', Body: RegistryView },
];
