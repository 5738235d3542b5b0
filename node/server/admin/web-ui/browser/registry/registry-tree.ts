/** The browser's copy of the service registry, updated from its event stream. */
import { nameOf, parentOf } from '../../../../../core/tree/path.ts';
import type { Instance, RegistryChange, RegistryElement } from '../../../../isos/api-types.ts';

/** One element of the registry path /ISoS/SYSTEM/CES/SERVICE/INSTANCE. */
export interface Entry {
  readonly path: string;
  readonly isHidden: boolean;
  readonly instance: Instance | undefined;
  readonly children: Map<string, Entry>;
}

export interface Branch {
  readonly entry: Entry;
  readonly visibleChildren: readonly Branch[];
}

const REGISTRY_ROOT = '/ISoS';

export class RegistryTree {
  private readonly root = new Map<string, Entry>();

  constructor(rootElement: RegistryElement | null) {
    if (rootElement !== null) this.add(rootElement);
  }

  apply({ path, gone, hidden, instance }: RegistryChange): void {
    const siblings = this.childrenAt(parentOf(path));
    const name = nameOf(path);
    const isHidden = hidden === true || instance?.hidden === true;
    const children = (isHidden ? undefined : siblings?.get(name)?.children) ?? new Map();
    if (gone) siblings?.delete(name);
    else siblings?.set(name, { path, isHidden, instance, children });
  }

  get isHidden(): boolean {
    return this.root.get(nameOf(REGISTRY_ROOT))?.isHidden === true;
  }

  /** The number of systems, service groups (CES), services and instances. */
  counts(): number[] {
    const counts: number[] = [];
    let level = [...(this.childrenAt(REGISTRY_ROOT)?.values() ?? [])];
    for (; level.length > 0; level = level.flatMap(({ children }) => [...children.values()])) {
      counts.push(level.length);
    }
    return counts;
  }

  /** The first `limit` leaves, sorted by name, whose path or endpoint contains `text`. */
  select(text: string, limit: number): { systems: Branch[]; hasMore: boolean } {
    const query = text.toLowerCase();
    let matchCount = 0;
    const isSelected = ({ path, instance }: Entry): boolean => {
      const searchable = `${path.slice(REGISTRY_ROOT.length)} ${instance?.endpoint ?? ''}`;
      if (!searchable.toLowerCase().includes(query)) return false;
      matchCount += 1;
      return matchCount <= limit;
    };
    const selectBranches = (entries: ReadonlyMap<string, Entry>): Branch[] =>
      [...entries.values()]
        .sort((a, b) => (a.path < b.path ? -1 : 1))
        .flatMap((entry) => {
          if (matchCount > limit) return [];
          const visibleChildren = selectBranches(entry.children);
          return (entry.children.size === 0 ? isSelected(entry) : visibleChildren.length > 0)
            ? { entry, visibleChildren }
            : [];
        });
    const systems = selectBranches(this.childrenAt(REGISTRY_ROOT) ?? new Map());
    return { systems, hasMore: matchCount > limit };
  }

  private add(element: RegistryElement): void {
    const { path, children = [], instances = [] } = element;
    this.apply(element);
    for (const child of children) this.add(child);
    for (const instance of instances) this.apply({ path: `${path}/${instance.id}`, instance });
  }

  private childrenAt(path: string): Map<string, Entry> | undefined {
    return path === '/' ? this.root : this.childrenAt(parentOf(path))?.get(nameOf(path))?.children;
  }
}
