/**
 * The Unix socket in the data directory through which the host agent reaches its server. The agent
 * uses it to check liveness, to learn the incarnations needed for dying gasps, and to report
 * readings that the server cannot take itself. The server also works without an agent or this
 * socket.
 */
import fs from 'node:fs';
import net from 'node:net';
import process from 'node:process';
import type { Log } from '../core/log-sink.ts';
import { errorMessage } from '../core/system-error.ts';
import {
  decodeFromHost,
  encodeWord,
  type FactsWord,
  type FromPeer,
  PEER_SOCKET,
  type PeerWord,
  type ReadingsWord,
} from '../net/local/host-messages.ts';
import { LocalLink, localAddress } from '../net/local/local-link.ts';

export interface HostPortOptions {
  /** The server's dataDir, which this process has locked. */
  readonly directory: string;
  readonly log: Log;
  readonly state: () => Omit<PeerWord, 'type' | 'pid'>;
  readonly onReadings: (readings: ReadingsWord['readings']) => void;
  readonly onFacts: (facts: FactsWord['facts']) => void;
}

/** One host agent, plus short-lived diagnostic connections. */
const HOSTS_MAX = 4;

export class HostPort {
  private readonly options: HostPortOptions;
  private readonly links = new Set<LocalLink>();
  private server: net.Server | null = null;
  private said = '';

  constructor(options: HostPortOptions) {
    this.options = options;
  }

  /** Also resolves if the socket cannot be created, as on some network file systems. */
  async start(): Promise<void> {
    const { directory, log } = this.options;
    const server = net.createServer((socket) => this.accept(socket));
    server.maxConnections = HOSTS_MAX;
    const address = localAddress(directory, PEER_SOCKET);
    try {
      // Remove a socket left by a killed server. We hold the lock, so no other server is using it.
      fs.rmSync(address, { force: true });
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject);
        server.listen(address, resolve);
      });
      fs.chmodSync(address, 0o600);
      this.server = server;
    } catch (error) {
      server.close();
      log.info(`cannot open the socket for the host agent: ${errorMessage(error)}`);
    }
  }

  /** Call when the state may have changed. */
  refresh(): void {
    if (this.links.size === 0) return;
    const word = this.word();
    const text = JSON.stringify(encodeWord(word));
    if (text === this.said) return;
    this.said = text;
    for (const link of this.links) link.send(encodeWord(word));
  }

  close(): void {
    this.server?.close();
    for (const link of this.links) link.close();
  }

  private word(): FromPeer {
    return { type: 'peer', pid: process.pid, ...this.options.state() };
  }

  private accept(socket: net.Socket): void {
    const link = new LocalLink(socket, (fields) => {
      const word = decodeFromHost(fields);
      if (word?.type === 'ping') {
        this.refresh();
        link.send(encodeWord({ type: 'pong', count: word.count }));
      } else if (word?.type === 'readings') this.options.onReadings(word.readings);
      else if (word?.type === 'facts') this.options.onFacts(word.facts);
    });
    this.links.add(link);
    socket.on('close', () => this.links.delete(link));
    link.send(encodeWord(this.word()));
  }
}
