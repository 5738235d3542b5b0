/** Forwards connections to a quorum port, and can depose the leader there without telling it. */
import type net from 'node:net';
import { TcpProxy } from '../net/tcp-proxy.ts';

const CONNECT_ATTEMPTS = 100;
const RETRY_MS = 50;

export class QuorumProxy extends TcpProxy {
  private readonly open: () => void;

  constructor(port: number, quorumPort: number) {
    super();
    this.open = () => void this.listen((learner) => this.accept(learner, quorumPort), port);
    this.open();
  }

  /** Closes only the learners' side of each link, so the leader notices nothing. */
  disconnectLearners(): void {
    this.stopListening();
    for (const link of this.links) link.silence();
    for (const learner of this.clients) learner.destroy();
  }

  /** Lets the leader notice, and accepts learners again. */
  reopen(): void {
    this.close();
    this.open();
  }

  /** A new leader may not listen yet. ZooKeeper retries a refused connection, but not this one. */
  private accept(learner: net.Socket, port: number, attempts = CONNECT_ATTEMPTS): void {
    const link = this.connect(learner, port);
    const leader = link.server;
    const retry = (): void => {
      if (attempts === 0 || learner.destroyed) learner.destroy();
      else setTimeout(() => this.accept(learner, port, attempts - 1), RETRY_MS);
    };
    leader.once('error', retry).once('connect', () => {
      leader.off('error', retry);
      link.forward({
        onClientData: (chunk) => leader.write(chunk),
        onServerData: (chunk) => learner.write(chunk),
        onClientClose: () => leader.destroy(),
        onServerClose: () => learner.destroy(),
      });
      if (learner.destroyed) leader.destroy();
    });
  }
}
