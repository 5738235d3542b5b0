/**
 * The link between a peer and the host of its board, two processes on one machine: a socket in the
 * peer's data directory, which only the owner of the data can open. Each message is a CBOR map
 * behind its length in four bytes.
 */
import fs from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { Encoder } from 'cbor-x/encode';

/** The fields of a message, not yet checked. */
export type Fields = ReadonlyMap<string, unknown>;

const MESSAGE_BYTES_MAX = 65_536;
const LENGTH_BYTES = 4;
/** What the kernel has room for in the address of such a socket. */
const PATH_BYTES_MAX = 107;

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

/** Where `name` in `directory` can be listened at and connected to, however long its path is. */
export function localAddress(directory: string, name: string): string {
  const file = path.join(directory, name);
  if (Buffer.byteLength(file) <= PATH_BYTES_MAX) return file;
  // Stays open: the short path leads there only as long.
  return `/proc/self/fd/${fs.openSync(directory, fs.constants.O_RDONLY)}/${name}`;
}

export class LocalLink {
  private readonly socket: Socket;
  private readonly onMessage: (message: Fields) => void;
  private rest: Buffer = Buffer.alloc(0);

  /** A socket that sends something else is closed. Whoever made it hears its `close`. */
  constructor(socket: Socket, onMessage: (message: Fields) => void) {
    this.socket = socket;
    this.onMessage = onMessage;
    socket.on('data', (chunk: Buffer) => this.read(chunk));
    // `close` follows.
    socket.on('error', () => undefined);
  }

  /** Drops the message, and the link, when the other side does not read. */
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

/** Null for what is no map. */
function decode(bytes: Uint8Array): Fields | null {
  try {
    const item: unknown = codec.decode(bytes);
    return typeof item === 'object' && item !== null ? new Map(Object.entries(item)) : null;
  } catch {
    return null;
  }
}
