/** A Network of socket pairs for the contract tests. All connections go to its one server. */

import { EventEmitter } from 'node:events';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import { connectInProcess } from '../../../node/server/net/local/socket-pair.ts';
import { systemResolver } from '../../../node/server/net/names.ts';
import type { Network, Server, Socket } from '../../../node/server/net/network.ts';

export class PairNetwork implements Network {
  readonly lookUp = systemResolver.lookUp;
  readonly isOwn = systemResolver.isOwn;
  private accept: (socket: Socket) => void = (socket) => socket.destroy();
  private allowHalfOpen = false;

  createServer(
    { allowHalfOpen }: { readonly allowHalfOpen: boolean },
    onConnection: (socket: Socket) => void,
  ): Server {
    this.allowHalfOpen = allowHalfOpen;
    this.accept = onConnection;
    return new PairServer();
  }

  connect({ host: remoteAddress }: { readonly host: string }): Socket {
    const { allowHalfOpen } = this;
    const options = { remoteAddress, remotePort: 0, allowHalfOpen, timers: systemTimers };
    return connectInProcess(options, (socket) => this.accept(socket));
  }

  bindDatagrams(): Promise<never> {
    return Promise.reject(new Error('pairs carry no datagrams'));
  }
}

class PairServer extends EventEmitter implements Server {
  listening = false;

  listen(_at: unknown, ready: () => void): void {
    this.listening = true;
    setImmediate(ready);
  }

  address(): { readonly port: number } {
    return { port: 1 };
  }

  close(done: () => void): void {
    this.listening = false;
    setImmediate(done);
  }
}
