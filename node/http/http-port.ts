/**
 * Entry of the room `http`, what the peer's HTTP ports share. Connections come in; requests
 * go out to a `Site`, within limits and with a checked caller. Must never let a bad request cost
 * more than its connection, nor let a page of another site act through its visitor's browser.
 *
 * This file only accepts connections. What speaks HTTP is loaded at the first of them, so a peer
 * that nobody asks does not spend memory on it.
 */
import net from 'node:net';
import type { Log } from '../core/log-sink.ts';
import { Listener, type ListenerOptions } from '../net/listener.ts';
import type { HttpService } from './http-service.ts';

export interface HttpPortOptions {
  readonly connectionsMax: number;
  /** Called at the first connection. */
  readonly open: () => Promise<HttpService>;
  readonly log: Log;
}

const NOT_LOADED =
  'This peer cannot load its HTTP server. If Picket was upgraded while the peer ran, restart it.';
/** How long a refused caller has to read why. */
const REFUSAL_MS = 1000;

export class HttpPort {
  private readonly options: HttpPortOptions;
  private readonly listeners: Listener[] = [];
  private readonly sockets = new Set<net.Socket>();
  private readonly perAddress = new Map<string, number>();
  /** Resolves to null if loading has failed. */
  private service: Promise<HttpService | null> | null = null;

  constructor(options: HttpPortOptions) {
    this.options = options;
  }

  /** Listens on one more address; see `Listener.start`. */
  async listen(at: ListenerOptions): Promise<Listener> {
    const options = { allowHalfOpen: true, noDelay: true, pauseOnConnect: true };
    const server = net.createServer(options, (socket) => this.accept(socket));
    const listener = new Listener(server, at);
    this.listeners.push(listener);
    await listener.start();
    return listener;
  }

  /** Ends every connection at once; resolves when the port is free. */
  async close(): Promise<void> {
    const closed = this.listeners.map((listener) => listener.close());
    for (const socket of this.sockets) socket.destroy();
    (await this.service)?.close();
    await Promise.all(closed);
  }

  private accept(socket: net.Socket): void {
    const { connectionsMax } = this.options;
    const address = socket.remoteAddress ?? '';
    const ofAddress = this.perAddress.get(address) ?? 0;
    if (address === '' || this.sockets.size >= connectionsMax || ofAddress >= connectionsMax / 2) {
      socket.destroy();
      return;
    }
    this.sockets.add(socket);
    this.perAddress.set(address, ofAddress + 1);
    socket.on('error', () => undefined);
    socket.on('close', () => this.forget(socket, address));
    // Callers that keep their connections must leave room for the others.
    const mayStay = this.sockets.size <= connectionsMax / 4;
    this.service ??= this.load();
    void this.service.then((service) => {
      if (service === null) refuse(socket);
      else if (!socket.destroyed) service.take(socket, mayStay);
    });
  }

  private async load(): Promise<HttpService | null> {
    try {
      return await this.options.open();
    } catch (error) {
      this.options.log.error(NOT_LOADED, { error: String(error) });
      return null;
    }
  }

  private forget(socket: net.Socket, address: string): void {
    this.sockets.delete(socket);
    const left = (this.perAddress.get(address) ?? 1) - 1;
    if (left > 0) this.perAddress.set(address, left);
    else this.perAddress.delete(address);
  }
}

function refuse(socket: net.Socket): void {
  const head = 'HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json';
  socket.end(`${head}\r\nConnection: close\r\n\r\n${JSON.stringify({ error: NOT_LOADED })}`);
  socket.resume();
  setTimeout(() => socket.destroy(), REFUSAL_MS).unref();
}
