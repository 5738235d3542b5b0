/**
 * Reads the ASN.1 structures of certificates and key stores. Besides DER it accepts the indefinite
 * lengths and split strings of BER, which some PKCS12 writers use.
 */

/** Malformed or unusable content. The message is written to follow the file name. */
export class FormatError extends Error {
  override readonly name = 'FormatError';
}

export const TAG = { integer: 0x02, octets: 0x04, oid: 0x06, sequence: 0x30, context0: 0xa0 };

const CONSTRUCTED = 0x20;
const DEPTH_MAX = 16;
const CHILDREN_MAX = 10_000;

export class Der {
  readonly tag: number;
  /** The whole element, with its tag and length. */
  readonly encoded: Buffer;
  readonly content: Buffer;
  private readonly depth: number;
  private parsedChildren: Der[] | undefined;

  /** Reads the element at the start of `bytes`. All members throw FormatError. */
  constructor(bytes: Buffer, depth = 0) {
    const [tag, first] = bytes;
    if (tag === undefined || first === undefined || depth > DEPTH_MAX) throw damaged();
    this.tag = tag;
    this.depth = depth;
    const lengthBytes = first > 0x80 ? first - 0x80 : 0;
    const start = 2 + lengthBytes;
    if (lengthBytes > 4 || start > bytes.length) throw damaged();
    const isIndefinite = first === 0x80;
    let end = start;
    if (isIndefinite) {
      this.parsedChildren = this.readChildren(bytes.subarray(start));
      for (const child of this.parsedChildren) end += child.encoded.length;
    } else end += lengthBytes === 0 ? first : bytes.readUIntBE(2, lengthBytes);
    const encodedEnd = isIndefinite ? end + 2 : end;
    if (encodedEnd > bytes.length) throw damaged();
    this.content = bytes.subarray(start, end);
    this.encoded = bytes.subarray(0, encodedEnd);
  }

  get children(): readonly Der[] {
    this.parsedChildren ??= this.readChildren(this.content);
    return this.parsedChildren;
  }

  at(index: number): Der {
    const child = this.children[index];
    if (child === undefined) throw damaged();
    return child;
  }

  get octets(): Buffer {
    if ((this.tag & CONSTRUCTED) === 0) return this.content;
    return Buffer.concat(this.children.map((child) => child.octets));
  }

  /** A non-negative integer of at most 48 bits. */
  get integer(): number {
    const { length } = this.content;
    if (this.tag !== TAG.integer || length < 1 || length > 6) throw damaged();
    return this.content.readUIntBE(0, length);
  }

  /** An object identifier in dotted form. */
  get oid(): string {
    if (this.tag !== TAG.oid || this.content.length > 128) throw damaged();
    const arcs: bigint[] = [];
    let arc = 0n;
    for (const byte of this.content) {
      arc = (arc << 7n) | BigInt(byte & 0x7f);
      if (byte >= 0x80) continue;
      // The first number encodes two arcs.
      if (arcs.length > 0) arcs.push(arc);
      else arcs.push(...(arc < 80n ? [arc / 40n, arc % 40n] : [2n, arc - 80n]));
      arc = 0n;
    }
    return arcs.join('.');
  }

  /** Stops at the end of `bytes`, or at the zero tag that ends an indefinite length. */
  private readChildren(bytes: Buffer): Der[] {
    if ((this.tag & CONSTRUCTED) === 0) throw damaged();
    const children: Der[] = [];
    for (let at = 0; at < bytes.length && bytes[at] !== 0; ) {
      const child = new Der(bytes.subarray(at), this.depth + 1);
      if (children.push(child) > CHILDREN_MAX) throw damaged();
      at += child.encoded.length;
    }
    return children;
  }
}

export function damaged(): FormatError {
  return new FormatError('is damaged or incomplete; copy it again');
}
