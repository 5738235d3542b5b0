/** Frames with a four-byte length prefix, as used by the host agent's connections. */

const LENGTH_BYTES = 4;

export function encodeLengthPrefixed(...parts: readonly Uint8Array[]): Buffer {
  const frame = Buffer.concat([Buffer.alloc(LENGTH_BYTES), ...parts]);
  frame.writeUInt32BE(frame.length - LENGTH_BYTES);
  return frame;
}

export class FrameSplitter {
  private readonly bytesMax: number;
  private remainder: Buffer = Buffer.alloc(0);

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Returns the payloads of all complete frames, or null after an oversized frame (fatal). */
  split(chunk: Buffer): readonly Buffer[] | null {
    let bytes = this.remainder.length === 0 ? chunk : Buffer.concat([this.remainder, chunk]);
    const payloads: Buffer[] = [];
    while (bytes.length >= LENGTH_BYTES) {
      const length = bytes.readUInt32BE(0);
      if (length > this.bytesMax) return null;
      if (bytes.length < LENGTH_BYTES + length) break;
      payloads.push(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
      bytes = bytes.subarray(LENGTH_BYTES + length);
    }
    this.remainder = bytes;
    return payloads;
  }
}
