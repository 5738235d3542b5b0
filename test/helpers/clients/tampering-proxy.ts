/** A proxy that modifies the server's frames, to simulate a server with a planted bug. */
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { framed } from '../net/raw-sockets.ts';
import { TcpProxy } from '../net/tcp-proxy.ts';

const FRAME_BYTES_MAX = 16 * 1024 * 1024;

/** Maps a frame to those that the client receives, without length prefixes. One per connection. */
export type Tamper = (frame: Buffer) => readonly Buffer[];

export class TamperingProxy extends TcpProxy {
  static async listen(serverPort: number, tamper: () => Tamper): Promise<TamperingProxy> {
    const proxy = new TamperingProxy();
    await proxy.listen((client) => {
      const link = proxy.connect(client, serverPort);
      // The first frame has no reply header.
      let transform: Tamper | null = null;
      const tamperWith = splitFrames((frame) => {
        const frames = transform === null ? [frame] : transform(frame);
        transform ??= tamper();
        for (const output of frames) client.write(framed(output));
      });
      // The library probes servers with `srvr`, whose response is text instead of frames.
      let isWord: boolean | undefined;
      link.forward({
        onClientData: (chunk) => {
          isWord ??= /^[a-z]/.test(chunk.toString('latin1', 0, 1));
          link.server.write(chunk);
        },
        onServerData: (chunk) => (isWord ? client.write(chunk) : tamperWith(chunk)),
      });
    });
    return proxy;
  }
}

/** A data hook that passes on each frame of the client protocol, without its length prefix. */
export function splitFrames(onFrame: (frame: Buffer) => void): (chunk: Buffer) => void {
  const parser = new FrameParser(FRAME_BYTES_MAX);
  return (chunk) => {
    parser.push(chunk);
    for (let frame = parser.next(); frame !== null; frame = parser.next()) {
      onFrame(Buffer.from(frame));
    }
  };
}
