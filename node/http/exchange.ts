/**
 * One request and its answer, as a site sees them. Every answer gets the security headers here, and
 * what a request holds in memory counts against the limit of its port.
 */
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { EventStream } from './event-stream.ts';
import { HttpError } from './http-error.ts';
import { jsonMistake } from './json-mistake.ts';
import type { HttpLimits } from './limits.ts';
import type { Caller, Logins } from './logins.ts';
import { type Source, sourceOf } from './source.ts';

/** Shared by the exchanges of one port. */
export interface PortState {
  readonly limits: HttpLimits;
  readonly logins: Logins;
  heldBytes: number;
  streams: number;
}

const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
  "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors";
const HEADERS = {
  'Content-Security-Policy': `${POLICY} 'none'`,
  'Referrer-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
  'Cache-Control': 'no-store',
};
/** Home Assistant shows the page in a frame of its own origin. */
const INGRESS_HEADERS = { ...HEADERS, 'Content-Security-Policy': `${POLICY} 'self'` };
/** Smaller answers fit into the kernel's buffer, so they are sent however full the port is. */
const SMALL_BYTES = 16 * 1024;
const RETRY = { 'Retry-After': '1' };

export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** GET also for HEAD, whose body Node leaves out. */
  readonly method: string;
  /** As it was sent: percent-encoded, without the query. */
  readonly path: string;
  readonly source: Source;
  /** The answer is complete, or the caller has gone. */
  isClosed = false;
  private readonly port: PortState;
  private readonly closers = new Set<() => void>();
  private heldBytes = 0;
  private knownCaller: Caller | null = null;

  constructor(request: IncomingMessage, response: ServerResponse, port: PortState) {
    this.request = request;
    this.response = response;
    this.port = port;
    this.method = request.method === 'HEAD' ? 'GET' : (request.method ?? '');
    this.path = request.url?.split('?', 1)[0] ?? '';
    this.source = sourceOf(request);
  }

  get query(): URLSearchParams {
    return new URLSearchParams(this.request.url?.slice(this.path.length));
  }

  /** Who asks. Throws 401 for a login that does not count, and 429 after too many of those. */
  caller(): Caller {
    this.knownCaller ??= this.port.logins.callerOf(this.source, this.request.headers.authorization);
    return this.knownCaller;
  }

  /** Throws 405 for any other method. */
  allow(...methods: string[]): void {
    if (methods.includes(this.method)) return;
    const Allow = methods.join(', ');
    throw new HttpError(405, `This address takes ${Allow}, not ${this.method}.`, { Allow });
  }

  /** The whole body. Rejects with 413 as soon as it is known to be larger than `bytesMax`. */
  body(bytesMax: number): Promise<Buffer> {
    const { request } = this;
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      const refuse = (error: HttpError): void => {
        // The rest is read and dropped: many clients read the answer only when they have sent all.
        request.off('data', take).resume();
        chunks.length = 0;
        reject(error);
      };
      const take = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (bytes > bytesMax) refuse(tooLarge(bytesMax));
        else if (this.hold(chunk.length)) chunks.push(chunk);
        else refuse(busy());
      };
      if (Number(request.headers['content-length']) > bytesMax) return refuse(tooLarge(bytesMax));
      const forget = this.onClose(() => refuse(new HttpError(400, 'The body is incomplete.')));
      request.on('data', take).on('end', () => {
        forget();
        resolve(Buffer.concat(chunks.splice(0)));
      });
    });
  }

  /** The body as JSON, whatever its Content-Type says; undefined for an empty body. */
  async jsonBody(bytesMax: number): Promise<unknown> {
    const body = await this.body(bytesMax);
    if (!isUtf8(body)) throw new HttpError(400, 'The body must be encoded as UTF-8.');
    // TextDecoder drops the byte order mark that Windows puts before a file.
    const text = new TextDecoder().decode(body);
    try {
      return body.length === 0 ? undefined : JSON.parse(text);
    } catch {
      throw new HttpError(400, `The body is not JSON at ${jsonMistake(text)}.`);
    }
  }

  json(status: number, value: unknown, headers: OutgoingHttpHeaders = {}): void {
    this.send(status, 'application/json', `${JSON.stringify(value)}\n`, headers);
  }

  send(
    status: number,
    type: string,
    body: string | Uint8Array,
    headers: OutgoingHttpHeaders = {},
  ): void {
    const bytes = Buffer.byteLength(body);
    if (status < 400 && bytes > SMALL_BYTES && !this.hold(bytes)) throw busy();
    this.begin(status, { 'Content-Type': type, 'Content-Length': bytes, ...headers });
    this.response.end(body);
  }

  /** An answer without a body, such as 204. */
  empty(status: number, headers: OutgoingHttpHeaders = {}): void {
    this.begin(status, headers);
    this.response.end();
  }

  /** Begins a long answer: `write` its pieces, then call `response.end()`. */
  begin(status: number, headers: OutgoingHttpHeaders): void {
    const common = this.source.isIngress ? INGRESS_HEADERS : HEADERS;
    this.response.writeHead(status, { ...common, ...headers });
  }

  /** Resolves in a later turn, when the caller can take more; rejects if the caller has gone. */
  write(piece: string | Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      const bytes = Buffer.byteLength(piece);
      if (!this.hold(bytes)) return reject(busy());
      const forget = this.onClose(() => reject(new HttpError(400, 'The caller has gone.')));
      this.response.write(piece, () => {
        forget();
        this.release(bytes);
        setImmediate(resolve);
      });
    });
  }

  /** Answers with server-sent events. Throws 503 if the port has too many streams. */
  events(): EventStream {
    const { port } = this;
    if (port.streams >= port.limits.streamsMax) {
      const message = `This peer serves ${port.streams} live streams already; try another one.`;
      throw new HttpError(503, message, RETRY);
    }
    port.streams += 1;
    this.onClose(() => {
      port.streams -= 1;
    });
    // The second header tells nginx to pass each event on at once.
    this.begin(200, { 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' });
    return new EventStream(this, port.limits);
  }

  /** Calls `action` when this exchange closes, or has closed. The result takes that back. */
  onClose(action: () => void): () => void {
    if (this.isClosed) queueMicrotask(action);
    else this.closers.add(action);
    return () => this.closers.delete(action);
  }

  /** Counts bytes against the port's limit, until `release` or the close; false without room. */
  hold(bytes: number): boolean {
    if (this.isClosed || this.port.heldBytes + bytes > this.port.limits.heldBytesMax) return false;
    this.port.heldBytes += bytes;
    this.heldBytes += bytes;
    return true;
  }

  release(bytes: number): void {
    if (this.isClosed) return;
    this.port.heldBytes -= bytes;
    this.heldBytes -= bytes;
  }

  /** For `HttpService`: the response or its connection has closed. */
  finish(): void {
    this.release(this.heldBytes);
    this.isClosed = true;
    for (const action of this.closers) action();
    this.closers.clear();
  }
}

/** Headers that make a browser save the answer as a file and never show it. */
export function asDownload(name: string): OutgoingHttpHeaders {
  return {
    'Content-Type': 'application/octet-stream',
    'Content-Disposition': `attachment; filename="${name.slice(0, 100).replace(/[^\w.-]/g, '_')}"`,
  };
}

function tooLarge(bytesMax: number): HttpError {
  return new HttpError(413, `The body is too large; send at most ${bytesMax} bytes.`);
}

function busy(): HttpError {
  return new HttpError(503, 'This peer holds too much for other callers; try again.', RETRY);
}
