/**
 * Speaks HTTP on the connections of one port: refuses forged requests, hands the others to the
 * site, and turns what the site throws into a status and a sentence.
 */
import http from 'node:http';
import type net from 'node:net';
import { ZooKeeperError } from '../client/client-error.ts';
import { InvariantError } from '../core/invariant.ts';
import type { Log } from '../core/log-sink.ts';
import { LogBurst } from '../net/log-burst.ts';
import { systemTimers } from '../net/system-clock.ts';
import { refusalOf } from './client-refusals.ts';
import { Exchange, type PortState } from './exchange.ts';
import { HttpError } from './http-error.ts';
import { HTTP_LIMITS, type HttpLimits } from './limits.ts';
import type { Logins } from './logins.ts';
import type { OwnNames } from './own-names.ts';

/**
 * What a port serves. A site changes the tree only on PUT and DELETE: a browser sends these to
 * another origin only after a preflight, which is never granted.
 */
export interface Site {
  /** May throw HttpError or ZooKeeperError. */
  answer(exchange: Exchange): void | Promise<void>;
  /** Whether programs call this path, by any host name: only browsers need a known name there. */
  isForPrograms?(path: string): boolean;
  close?(): void;
}

export interface HttpServiceOptions {
  readonly site: Site;
  readonly logins: Logins;
  readonly names: OwnNames;
  readonly log: Log;
  readonly limits?: Partial<HttpLimits>;
}

interface Connection {
  /** Whether it is kept open for further requests. */
  readonly mayStay: boolean;
  readonly open: Set<Exchange>;
}

export class HttpService {
  private readonly options: HttpServiceOptions;
  private readonly server: http.Server;
  private readonly port: PortState;
  private readonly connections = new WeakMap<net.Socket, Connection>();
  private readonly bursts = new LogBurst(systemTimers);

  constructor(options: HttpServiceOptions) {
    const limits = { ...HTTP_LIMITS, ...options.limits };
    this.options = options;
    this.port = { limits, logins: options.logins, heldBytes: 0, streams: 0 };
    this.server = http.createServer(
      {
        maxHeaderSize: limits.headerBytesMax,
        headersTimeout: limits.headersTimeoutMs,
        requestTimeout: limits.requestTimeoutMs,
        keepAliveTimeout: limits.idleTimeoutMs,
        connectionsCheckingInterval: limits.headersTimeoutMs,
      },
      (request, response) => this.begin(request, response),
    );
    this.server.timeout = limits.idleTimeoutMs;
    // This server never listens by itself, and Node enforces its timeouts only after this event.
    this.server.emit('listening');
  }

  take(socket: net.Socket, mayStay: boolean): void {
    const open = new Set<Exchange>();
    this.connections.set(socket, { mayStay, open });
    // Node does not close a response that still waits behind another one.
    socket.on('close', () => {
      for (const exchange of open) exchange.finish();
    });
    this.server.emit('connection', socket);
    socket.resume();
  }

  close(): void {
    this.server.close();
    this.options.site.close?.();
  }

  private begin(request: http.IncomingMessage, response: http.ServerResponse): void {
    const connection = this.connections.get(request.socket);
    if (connection === undefined || connection.open.size >= this.port.limits.pipelinedMax) {
      request.socket.destroy();
      return;
    }
    if (!connection.mayStay) response.shouldKeepAlive = false;
    const exchange = new Exchange(request, response, this.port);
    connection.open.add(exchange);
    response.on('close', () => {
      connection.open.delete(exchange);
      exchange.finish();
    });
    // A caller that waits for a slow board to begin its answer is not idle.
    response.on('timeout', () => {
      if (response.headersSent || !request.complete) request.socket.destroy();
    });
    void this.answer(exchange);
  }

  private async answer(exchange: Exchange): Promise<void> {
    const { site, names } = this.options;
    try {
      names.check(exchange, site.isForPrograms?.(exchange.path) ?? false);
      await site.answer(exchange);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (exchange.isClosed) return;
      const refusal = this.refusalFor(error);
      // A cut connection is the only way to say that an answer that has begun is incomplete.
      if (exchange.response.headersSent) exchange.response.destroy();
      else refuse(exchange, refusal);
    }
  }

  private refusalFor(error: unknown): HttpError {
    if (error instanceof HttpError) return error;
    if (error instanceof ZooKeeperError) return refusalOf(error);
    const hidden = this.bursts.open('failed');
    const stack = error instanceof Error ? error.stack : String(error);
    if (hidden !== null) this.options.log.error('an HTTP request has failed', { stack, hidden });
    return new HttpError(500, 'The request has failed; the log of this peer says why.');
  }
}

/** A person who has typed the address gets the bare sentence; programs get it as JSON. */
function refuse(exchange: Exchange, { status, message, headers }: HttpError): void {
  const { accept = '', 'accept-language': language } = exchange.request.headers;
  // Java asks for HTML too, but names no language.
  const isPerson = accept.startsWith('text/html') && language !== undefined;
  if (isPerson) exchange.send(status, 'text/plain; charset=utf-8', `${message}\n`, headers);
  else exchange.json(status, { error: message }, headers);
}
