/**
 * A reusable buffer for the UTF-16 code units of a path. The table hashes and compares these, so
 * that it reads a string only once, and needs none for a path that it gets as bytes.
 */
export class PathUnits {
  units = new Uint16Array(256);
  length = 0;

  setText(text: string): this {
    const units = this.resize(text.length);
    for (let i = 0; i < text.length; i += 1) units[i] = text.charCodeAt(i);
    return this;
  }

  setUnits(source: Uint16Array, length: number): void {
    const units = this.resize(length);
    for (let i = 0; i < length; i += 1) units[i] = source[i] ?? 0;
  }

  /** Returns false, and leaves no usable path, unless all bytes are printable ASCII. */
  setAscii(bytes: Uint8Array, start: number, end: number): boolean {
    const units = this.resize(end - start);
    for (let at = start; at < end; at += 1) {
      const byte = bytes[at] ?? 0;
      if (byte < 0x20 || byte > 0x7e) return false;
      units[at - start] = byte;
    }
    return true;
  }

  equals(other: Uint8Array | Uint16Array, start: number, end: number): boolean {
    if (end - start !== this.length) return false;
    const { units } = this;
    for (let at = start; at < end; at += 1) if (units[at - start] !== other[at]) return false;
    return true;
  }

  private resize(length: number): Uint16Array {
    if (length > this.units.length) this.units = new Uint16Array(length);
    this.length = length;
    return this.units;
  }
}
