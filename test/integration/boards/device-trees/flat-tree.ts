/** Decodes a flattened device tree (`.dtb`), as in chapter 5 of the Devicetree Specification. */
import assert from 'node:assert/strict';

export class TreeNode {
  readonly name: string;
  readonly parent: TreeNode | undefined;
  readonly children: TreeNode[] = [];
  readonly properties = new Map<string, Buffer>();

  constructor(name: string, parent?: TreeNode) {
    this.name = name;
    this.parent = parent;
  }

  /** The kernel creates no device for a disabled node, or for one below it. */
  get isAvailable(): boolean {
    const isOkay = ['okay', 'ok'].includes(this.strings('status')[0] ?? 'okay');
    return isOkay && (this.parent?.isAvailable ?? true);
  }

  child(name: string): TreeNode | undefined {
    return this.children.find((it) => it.name === name);
  }

  strings(property: string): string[] {
    return this.properties.get(property)?.toString().split('\0').slice(0, -1) ?? [];
  }

  cells(property: string): number[] {
    const bytes = this.properties.get(property) ?? Buffer.alloc(0);
    return Array.from({ length: bytes.length >> 2 }, (_, index) => bytes.readInt32BE(4 * index));
  }

  *descendants(): Generator<TreeNode> {
    for (const child of this.children) yield* [child, ...child.descendants()];
  }
}

const MAGIC = 0xd00dfeed;
const TOKENS = { beginNode: 1, endNode: 2, property: 3, end: 9 };

export function decodeTree(bytes: Buffer): TreeNode {
  assert.equal(bytes.readUInt32BE(0), MAGIC);
  const stringAt = (at: number): string => bytes.toString('latin1', at, bytes.indexOf(0, at));
  const namesAt = bytes.readUInt32BE(12);
  let offset = bytes.readUInt32BE(8);
  const take = (length: number): Buffer => {
    const taken = bytes.subarray(offset, offset + length);
    offset += (length + 3) & ~3;
    return taken;
  };
  let root: TreeNode | undefined;
  let node: TreeNode | undefined;
  for (let token = 0; token !== TOKENS.end; token = take(4).readUInt32BE()) {
    if (token === TOKENS.beginNode) {
      node = new TreeNode(stringAt(offset), node);
      take(node.name.length + 1);
      node.parent?.children.push(node);
      root ??= node;
    } else if (token === TOKENS.property) {
      const header = take(8);
      const name = stringAt(namesAt + header.readUInt32BE(4));
      node?.properties.set(name, take(header.readUInt32BE(0)));
    } else if (token === TOKENS.endNode) node = node?.parent;
  }
  assert.ok(root);
  return root;
}
