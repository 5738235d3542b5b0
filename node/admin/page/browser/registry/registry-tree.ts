/** The browser's copy of the service registry, updated from its event stream. */
import { nameOf, parentOf } from '../../../../core/tree/path.ts';
import type { Instance, RegistryChange, RegistryElement } from '../../../../isos/api-types.ts';

/** A system, a CES, a service or an instance. */
export interface Entry {
  readonly path: string;
  readonly isHidden: boolean;
  readonly instance: Instance | undefined;
  readonly below: Map<string, Entry>;
}

export interface Branch {
  readonly entry: Entry;
  readonly shown: readonly Branch[];
}

const REGISTRY_ROOT = '/ISoS';

export class RegistryTree {
  private readonly root = new Map<string, Entry>();

  constructor(top: RegistryElement | null) {
    if (top !== null) this.add(top);
  }

  apply({ path, gone, hidden, instance }: RegistryChange): void {
    const siblings = this.below(parentOf(path));
    const name = nameOf(path);
    const isHidden = hidden === true || instance?.hidden === true;
    const below = (isHidden ? undefined : siblings?.get(name)?.below) ?? new Map();
    if (gone) siblings?.delete(name);
    else siblings?.set(name, { path, isHidden, instance, below });
  }

  get isHidden(): boolean {
    return this.root.get(nameOf(REGISTRY_ROOT))?.isHidden === true;
  }

  /** The number of systems, CES, services and instances. */
  counts(): number[] {
    const counts: number[] = [];
    let level = [...(this.below(REGISTRY_ROOT)?.values() ?? [])];
    for (; level.length > 0; level = level.flatMap(({ below }) => [...below.values()])) {
      counts.push(level.length);
    }
    return counts;
  }

  /** The first `limit` leaves, sorted by name, whose path or endpoint contains `text`. */
  select(text: string, limit: number): { systems: Branch[]; hasMore: boolean } {
    const query = text.toLowerCase();
    let found = 0;
    const isSelected = ({ path, instance }: Entry): boolean => {
      const searchable = `${path.slice(REGISTRY_ROOT.length)} ${instance?.endpoint ?? ''}`;
      if (!searchable.toLowerCase().includes(query)) return false;
      found += 1;
      return found <= limit;
    };
    const branchesOf = (entries: ReadonlyMap<string, Entry>): Branch[] =>
      [...entries.values()]
        .sort((a, b) => (a.path < b.path ? -1 : 1))
        .flatMap((entry) => {
          if (found > limit) return [];
          const shown = branchesOf(entry.below);
          return (entry.below.size === 0 ? isSelected(entry) : shown.length > 0)
            ? { entry, shown }
            : [];
        });
    const systems = branchesOf(this.below(REGISTRY_ROOT) ?? new Map());
    return { systems, hasMore: found > limit };
  }

  private add(element: RegistryElement): void {
    const { path, children = [], instances = [] } = element;
    this.apply(element);
    for (const child of children) this.add(child);
    for (const instance of instances) this.apply({ path: `${path}/${instance.id}`, instance });
  }

  private below(path: string): Map<string, Entry> | undefined {
    return path === '/' ? this.root : this.below(parentOf(path))?.get(nameOf(path))?.below;
  }
}
