/**
 * The HTTP server of one port. Rejects forged requests, passes the rest to the site, and turns the
 * site's errors into a status and a message.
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
 * The request handler of a port. A site may modify the tree only on PUT and DELETE: browsers send
 * these cross-origin only after a CORS preflight, which is never granted.
 */
export interface Site {
  /** May throw HttpError or ZooKeeperError. */
  answer(exchange: Exchange): void | Promise<void>;
  /** Whether this is an API path. On those, only browsers must use a known host name. */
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
  /** Whether keep-alive is allowed. */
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
    // This server never calls `listen`, and Node enforces timeouts only after this event.
    this.server.emit('listening');
  }

  take(socket: net.Socket, mayStay: boolean): void {
    const open = new Set<Exchange>();
    this.connections.set(socket, { mayStay, open });
    // Node does not close a pipelined response that is queued behind another.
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
    // A client that is waiting for a slow server to start responding is not idle.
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
      // Once the headers are sent, only closing the connection can signal a failure.
      if (exchange.response.headersSent) exchange.response.destroy();
      else refuse(exchange, refusal);
    }
  }

  private refusalFor(error: unknown): HttpError {
    if (error instanceof HttpError) return error;
    if (error instanceof ZooKeeperError) return refusalOf(error);
    const hidden = this.bursts.open('failed');
    const stack = error instanceof Error ? error.stack : String(error);
    if (hidden !== null) this.options.log.error('HTTP request failed', { stack, hidden });
    return new HttpError(500, "The request failed; see this server's log.");
  }
}

/** Sends the error as plain text to a browser and as JSON to programs. */
function refuse(exchange: Exchange, { status, message, headers }: HttpError): void {
  const { accept = '', 'accept-language': language } = exchange.request.headers;
  // Java also accepts HTML, but sends no Accept-Language.
  const isPerson = accept.startsWith('text/html') && language !== undefined;
  if (isPerson) exchange.send(status, 'text/plain; charset=utf-8', `${message}\n`, headers);
  else exchange.json(status, { error: message }, headers);
}
