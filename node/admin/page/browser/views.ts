/** The views of the page, in the order of their tabs. The first is the default. */
import type { FunctionComponent } from 'preact';
import { BoardsView } from './boards/boards-view.tsx';
import { HappenedView } from './happened/happened-view.tsx';
import { RegistryView } from './registry/registry-view.tsx';
import { TreeView } from './tree/tree-view.tsx';

export interface View {
  /** In the address: `#/NAME/PATH`. */
  readonly name: string;
  readonly title: string;
  readonly Body: FunctionComponent<{ readonly path: string }>;
}

export const VIEWS: readonly [View, ...View[]] = [
  { name: 'boards', title: 'Boards', Body: BoardsView },
  { name: 'tree', title: 'Tree', Body: TreeView },
  { name: 'happened', title: 'What happened', Body: HappenedView },
  { name: 'registry', title: 'Registry', Body: RegistryView },
];
