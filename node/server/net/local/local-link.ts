/**
 * The link between a server and the host agent or `picket backup` on the same board: a Unix socket
 * in the data directory, accessible only to the directory's owner. Each message is a CBOR map with
 * a four-byte length prefix.
 */

import fs from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { decodeFields, encodeCbor } from '../../../common/formats/cbor.ts';
import { encodeLengthPrefixed, FrameSplitter } from '../../../common/formats/frames.ts';

/** The fields of a message, not yet validated. */
export type Fields = ReadonlyMap<string, unknown>;

const MESSAGE_BYTES_MAX = 65_536;
/** The kernel's limit on the length of a Unix socket path. */
const PATH_BYTES_MAX = 107;

/** A socket address for `name` in `directory` that works even if the path is too long. */
export function localAddress(directory: string, name: string): string {
  const file = path.join(directory, name);
  if (Buffer.byteLength(file) <= PATH_BYTES_MAX) return file;
  // Never close this descriptor: the short path would stop working.
  return `/proc/self/fd/${fs.openSync(directory, fs.constants.O_RDONLY)}/${name}`;
}

export class LocalLink {
  private readonly socket: Socket;
  private readonly onMessage: (message: Fields) => void;
  private readonly splitter = new FrameSplitter(MESSAGE_BYTES_MAX);

  /** Closes the socket on malformed input. The socket's owner handles the `close` event. */
  constructor(socket: Socket, onMessage: (message: Fields) => void) {
    this.socket = socket;
    this.onMessage = onMessage;
    socket.on('data', (chunk: Buffer) => this.read(chunk));
    // Errors are ignored because a `close` event follows.
    socket.on('error', () => undefined);
  }

  /** Drops the message and closes the link if the other side is not reading. */
  send(message: object): void {
    if (this.socket.writableLength > MESSAGE_BYTES_MAX) this.socket.destroy();
    if (this.socket.destroyed) return;
    this.socket.write(encodeLengthPrefixed(encodeCbor(message)));
  }

  /** Resolves when the kernel has taken the message, or the link is closed. */
  sendAndFlush(message: object): Promise<void> {
    return new Promise((resolve) => {
      this.socket.write(encodeLengthPrefixed(encodeCbor(message)), () => resolve());
    });
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  close(): void {
    this.socket.destroy();
  }

  private read(chunk: Buffer): void {
    for (const body of this.splitter.split(chunk) ?? [null]) {
      const message = body === null ? null : decodeFields(body);
      if (message === null || this.socket.destroyed) return this.close();
      this.onMessage(message);
    }
  }
}
