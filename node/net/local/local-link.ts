/**
 * The link between a server and the host agent on the same board: a Unix socket in the data
 * directory, accessible only to the directory's owner. Each message is a CBOR map with a four-byte
 * length prefix.
 */
import fs from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { Encoder } from 'cbor-x/encode';

/** The fields of a message, not yet validated. */
export type Fields = ReadonlyMap<string, unknown>;

const MESSAGE_BYTES_MAX = 65_536;
const LENGTH_BYTES = 4;
/** The kernel's limit on the length of a Unix socket path. */
const PATH_BYTES_MAX = 107;

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

/** A socket address for `name` in `directory` that works even if the path is too long. */
export function localAddress(directory: string, name: string): string {
  const file = path.join(directory, name);
  if (Buffer.byteLength(file) <= PATH_BYTES_MAX) return file;
  // The descriptor stays open, because the short path is valid only while it is.
  return `/proc/self/fd/${fs.openSync(directory, fs.constants.O_RDONLY)}/${name}`;
}

export class LocalLink {
  private readonly socket: Socket;
  private readonly onMessage: (message: Fields) => void;
  private rest: Buffer = Buffer.alloc(0);

  /** Closes the socket on malformed input. The socket's owner handles the `close` event. */
  constructor(socket: Socket, onMessage: (message: Fields) => void) {
    this.socket = socket;
    this.onMessage = onMessage;
    socket.on('data', (chunk: Buffer) => this.read(chunk));
    // `close` follows.
    socket.on('error', () => undefined);
  }

  /** Drops the message and closes the link if the other side is not reading. */
  send(message: object): void {
    if (this.socket.writableLength > MESSAGE_BYTES_MAX) this.socket.destroy();
    if (this.socket.destroyed) return;
    const body = codec.encode(message);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(body.length);
    this.socket.write(Buffer.concat([length, body]));
  }

  close(): void {
    this.socket.destroy();
  }

  private read(chunk: Buffer): void {
    let bytes = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    while (bytes.length >= LENGTH_BYTES && !this.socket.destroyed) {
      const length = bytes.readUInt32BE(0);
      if (length > MESSAGE_BYTES_MAX) return this.close();
      if (bytes.length < LENGTH_BYTES + length) break;
      const message = decode(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
      if (message === null) return this.close();
      bytes = bytes.subarray(LENGTH_BYTES + length);
      this.onMessage(message);
    }
    this.rest = bytes;
  }
}

/** Null unless the bytes decode to a map. */
function decode(bytes: Uint8Array): Fields | null {
  try {
    const item: unknown = codec.decode(bytes);
    return typeof item === 'object' && item !== null ? new Map(Object.entries(item)) : null;
  } catch {
    return null;
  }
}
