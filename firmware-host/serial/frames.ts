/**
 * Framing on the serial line between host agent and supervisor (`hw/protocol.md`): a COBS-encoded
 * message and checksum between zero bytes. A frame contains no other zero byte, so a reader
 * resynchronizes at the next frame.
 */

export const MESSAGE_BYTES_MAX = 96;
const CRC_BYTES = 2;
/** Frames are shorter than 254 bytes, so COBS adds exactly one byte. */
const FRAME_BYTES_MAX = MESSAGE_BYTES_MAX + CRC_BYTES + 1;

/** Returns the frame including its delimiters. */
export function encodeFrame(message: Uint8Array): Uint8Array {
  if (message.length > MESSAGE_BYTES_MAX) {
    throw new RangeError(`a message has at most ${MESSAGE_BYTES_MAX} bytes, not ${message.length}`);
  }
  const crc = crc16(message);
  const content = [...message, crc >> 8, crc & 0xff];
  const frame = new Uint8Array(content.length + 3);
  let codeIndex = 1;
  for (const [index, byte] of content.entries()) {
    const position = index + 2;
    if (byte !== 0) {
      frame[position] = byte;
      continue;
    }
    frame[codeIndex] = position - codeIndex;
    codeIndex = position;
  }
  frame[codeIndex] = frame.length - 1 - codeIndex;
  return frame;
}

/** Extracts messages from a byte stream that arrives in arbitrary chunks. */
export class FrameReader {
  private readonly onMessage: (message: Uint8Array) => boolean;
  private readonly frame = new Uint8Array(FRAME_BYTES_MAX);
  /** May exceed the buffer size; such a frame is dropped at its closing delimiter. */
  private length = 0;
  /** The number of invalid frames. */
  dropped = 0;

  /** `onMessage` returns false for an invalid message. */
  constructor(onMessage: (message: Uint8Array) => boolean) {
    this.onMessage = onMessage;
  }

  /** Calls `onMessage` for each message whose last byte is in `bytes`. */
  push(bytes: Uint8Array): void {
    for (const byte of bytes) {
      if (byte === 0) this.finishFrame();
      else if (this.length < FRAME_BYTES_MAX) this.frame[this.length++] = byte;
      else this.length = FRAME_BYTES_MAX + 1;
    }
  }

  private finishFrame(): void {
    const { length } = this;
    this.length = 0;
    if (length === 0) return;
    const message = length > FRAME_BYTES_MAX ? null : decodeFrame(this.frame.subarray(0, length));
    if (message === null || !this.onMessage(message)) this.dropped += 1;
  }
}

/**
 * Decodes the bytes between two delimiters. Returns null if the frame is malformed or its checksum
 * is wrong.
 */
function decodeFrame(frame: Uint8Array): Uint8Array | null {
  const content = new Uint8Array(frame.length - 1);
  let codeIndex = 0;
  for (let position = 1; position < frame.length; position++) {
    if (position === codeIndex + (frame[codeIndex] ?? 0)) codeIndex = position;
    else content[position - 1] = frame[position] ?? 0;
  }
  const isComplete = codeIndex + (frame[codeIndex] ?? 0) === frame.length;
  if (!isComplete || content.length <= CRC_BYTES) return null;
  const message = content.subarray(0, -CRC_BYTES);
  const [high = 0, low = 0] = content.subarray(-CRC_BYTES);
  return crc16(message) === high * 256 + low ? message : null;
}

/** CRC-16/CCITT-FALSE. */
function crc16(bytes: Uint8Array): number {
  let crc = 0xffff;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) {
      crc = crc & 0x8000 ? ((crc << 1) ^ 0x1021) & 0xffff : crc << 1;
    }
  }
  return crc;
}
