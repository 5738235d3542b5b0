/** Copies values and checksums them in one pass, which for a small value halves the time. */
import { CRC_TABLES, crc32, crc32Byte, NATIVE_BYTES_MIN } from './crc32.ts';

export class CrcCopier {
  private readonly sources = new LastView();
  private readonly targets = new LastView();

  /** Returns the CRC state `start`, updated with the copied bytes. */
  copy(
    start: number,
    source: Uint8Array,
    from: number,
    target: Uint8Array,
    to: number,
    length: number,
  ): number {
    if (length >= NATIVE_BYTES_MIN) {
      const value = source.subarray(from, from + length);
      target.set(value, to);
      return crc32(start, value);
    }
    const input = this.sources.of(source);
    const output = this.targets.of(target);
    const inputAt = this.sources.offset + from;
    const outputAt = this.targets.offset + to;
    const tables = CRC_TABLES;
    let crc = start | 0;
    let i = 0;
    for (; i + 8 <= length; i += 8) {
      const first = input.getInt32(inputAt + i, true);
      const second = input.getInt32(inputAt + i + 4, true);
      output.setInt32(outputAt + i, first, true);
      output.setInt32(outputAt + i + 4, second, true);
      crc ^= first;
      crc =
        (tables[0x300 | (second & 0xff)] ?? 0) ^
        (tables[0x200 | ((second >>> 8) & 0xff)] ?? 0) ^
        (tables[0x100 | ((second >>> 16) & 0xff)] ?? 0) ^
        (tables[second >>> 24] ?? 0) ^
        (tables[0x700 | (crc & 0xff)] ?? 0) ^
        (tables[0x600 | ((crc >>> 8) & 0xff)] ?? 0) ^
        (tables[0x500 | ((crc >>> 16) & 0xff)] ?? 0) ^
        (tables[0x400 | (crc >>> 24)] ?? 0);
    }
    for (; i < length; i += 1) {
      const byte = input.getUint8(inputAt + i);
      output.setUint8(outputAt + i, byte);
      crc = crc32Byte(crc, byte);
    }
    return crc;
  }
}

/** Creating a view costs as much as copying a value, and runs of values share their buffers. */
class LastView {
  /** Where the last array starts in its view. */
  offset = 0;
  private bytes: Uint8Array = new Uint8Array(0);
  private buffer = this.bytes.buffer;
  private view: DataView = new DataView(this.buffer);

  of(bytes: Uint8Array): DataView {
    if (bytes !== this.bytes) {
      this.bytes = bytes;
      this.offset = bytes.byteOffset;
      const { buffer } = bytes;
      if (buffer !== this.buffer) this.view = new DataView(buffer);
      this.buffer = buffer;
    }
    return this.view;
  }
}
