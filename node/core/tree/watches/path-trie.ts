/**
 * A set of paths, with a lookup for the members that are ancestors of a path. It is a compressed
 * trie: a lookup reads the path once, and a member uses memory proportional to its length.
 * Comparing whole ancestor paths, or keeping a branch per segment, would be quadratic in the depth.
 */

interface Branch {
  readonly path: string;
  isMember: boolean;
  /** Keyed by the next path segment. A non-member other than the root has at least two children. */
  readonly children: Map<string, Branch>;
}

export class PathTrie {
  private readonly root: Branch = newBranch('', false);
  private members = 0;

  get size(): number {
    return this.members;
  }

  add(path: string): void {
    let branch = this.root;
    while (branch.path.length < path.length) {
      const name = segmentAt(path, branch.path.length);
      const next = branch.children.get(name);
      if (next === undefined) {
        branch.children.set(name, newBranch(path, true));
        this.members += 1;
        return;
      }
      const end = commonEnd(path, next.path, branch.path.length);
      if (end === next.path.length) {
        branch = next;
        continue;
      }
      const fork = newBranch(path.slice(0, end), false);
      fork.children.set(segmentAt(next.path, end), next);
      branch.children.set(name, fork);
      branch = fork;
    }
    if (branch.isMember) return;
    branch.isMember = true;
    this.members += 1;
  }

  delete(path: string): void {
    const branches = [...this.walk(path)];
    const branch = branches.pop();
    if (branch?.path !== path || !branch.isMember) return;
    branch.isMember = false;
    this.members -= 1;
    const parent = branches.pop();
    if (parent === undefined) return;
    this.simplify(branch, parent);
    const grandparent = branches.pop();
    if (grandparent !== undefined) this.simplify(parent, grandparent);
  }

  clear(): void {
    this.root.children.clear();
    this.root.isMember = false;
    this.members = 0;
  }

  /** The members at or above `path`, shortest first. The empty path is never returned. */
  *ancestorsOf(path: string): IterableIterator<string> {
    // The trie stores `/` as a sibling of `/a`, not as its parent, because a segment includes its
    // leading slash. The walk to any other path therefore misses `/`, so check it separately.
    if (path !== '/' && this.root.children.get('/')?.isMember === true) yield '/';
    for (const { path: at, isMember } of this.walk(path)) if (isMember && at !== '') yield at;
  }

  /** The longest member at or above `path`. */
  longestAncestor(path: string): string | null {
    let longest: string | null = null;
    for (const member of this.ancestorsOf(path)) longest = member;
    return longest;
  }

  /** In arbitrary order. */
  *[Symbol.iterator](): IterableIterator<string> {
    const stack = [this.root];
    for (let branch = stack.pop(); branch !== undefined; branch = stack.pop()) {
      if (branch.isMember) yield branch.path;
      for (const child of branch.children.values()) stack.push(child);
    }
  }

  /** The branches at and above `path`, from the root. */
  private *walk(path: string): IterableIterator<Branch> {
    let branch = this.root;
    for (;;) {
      yield branch;
      const start = branch.path.length;
      if (start >= path.length) return;
      const next = branch.children.get(segmentAt(path, start));
      if (next === undefined || commonEnd(path, next.path, start) < next.path.length) return;
      branch = next;
    }
  }

  /** Removes a branch unless it is a member or has several children. */
  private simplify(branch: Branch, parent: Branch): void {
    if (branch.isMember || branch.children.size > 1) return;
    const name = segmentAt(branch.path, parent.path.length);
    const [child] = branch.children.values();
    if (child === undefined) parent.children.delete(name);
    else parent.children.set(name, child);
  }
}

function newBranch(path: string, isMember: boolean): Branch {
  return { isMember, path, children: new Map() };
}

/** The segment that starts at `start`, including its slash. */
function segmentAt(path: string, start: number): string {
  const end = path.indexOf('/', start + 1);
  return end === -1 ? path.slice(start) : path.slice(start, end);
}

/** The end of the last segment that two paths share. They must be equal before `start`. */
function commonEnd(a: string, b: string, start: number): number {
  let end = start;
  for (let i = start; ; i += 1) {
    if (isSegmentEnd(a, i) && isSegmentEnd(b, i)) end = i;
    if (i >= a.length || i >= b.length || a.charCodeAt(i) !== b.charCodeAt(i)) return end;
  }
}

function isSegmentEnd(path: string, at: number): boolean {
  return at === path.length || path.charCodeAt(at) === SLASH;
}

const SLASH = 0x2f;
