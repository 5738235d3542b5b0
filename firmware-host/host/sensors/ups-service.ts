/**
 * Queries one UPS at a Network UPS Tools service (`upsd`) over a persistent connection. Reading
 * requires no password. Any protocol error closes the connection, and the next request reconnects.
 */
import type net from 'node:net';
import type { UpsConfig } from '../../../node/common/config/peer-config.ts';
import { connectTcp } from '../../../node/common/names/resolver.ts';
import type { Timers } from '../../../node/core/clock.ts';

export type UpsResponse =
  | { readonly kind: 'value'; readonly text: string }
  /** An error code such as `DATA-STALE`. */
  | { readonly kind: 'error'; readonly errorCode: string }
  /** No valid response arrived in time. */
  | { readonly kind: 'none' };

const TIMEOUT_MS = 1500;
const LINE_CHARS_MAX = 2000;
const NO_RESPONSE: UpsResponse = { kind: 'none' };

interface PendingRequest {
  readonly variable: string;
  readonly resolve: (response: UpsResponse) => void;
}

export class UpsService {
  private readonly ups: UpsConfig;
  private readonly timers: Timers;
  private socket: net.Socket | null = null;
  private partialLine = '';
  private pending: PendingRequest | null = null;

  constructor(ups: UpsConfig, timers: Timers) {
    this.ups = ups;
    this.timers = timers;
  }

  get isConnected(): boolean {
    return this.socket !== null;
  }

  /** `variable` is a name such as `ups.status`. Only one request may be outstanding. */
  get(variable: string): Promise<UpsResponse> {
    return new Promise((resolve) => {
      const cancel = this.timers.after(TIMEOUT_MS, () => this.close());
      const settle = (response: UpsResponse): void => {
        cancel();
        this.pending = null;
        resolve(response);
      };
      this.pending = { variable, resolve: settle };
      this.socket ??= this.connect();
      this.socket.write(`GET VAR ${this.ups.name} ${variable}\n`);
    });
  }

  /** A pending request resolves without a response. */
  close(): void {
    this.socket?.destroy();
    this.socket = null;
    this.partialLine = '';
    this.pending?.resolve(NO_RESPONSE);
  }

  private connect(): net.Socket {
    const { host, port } = this.ups;
    const socket = connectTcp({ host, port });
    const onDisconnect = (): void => {
      if (this.socket === socket) this.close();
    };
    socket.setEncoding('latin1');
    socket.on('error', onDisconnect).on('close', onDisconnect);
    socket.on('data', (chunk: string) => {
      if (this.socket === socket) this.read(chunk);
    });
    return socket;
  }

  private read(chunk: string): void {
    const lines = `${this.partialLine}${chunk}`.split('\n');
    this.partialLine = lines.pop() ?? '';
    const [line, ...extraLines] = lines;
    if (line !== undefined) {
      const { pending } = this;
      const response =
        pending === null ? NO_RESPONSE : this.parse(line.trimEnd(), pending.variable);
      // A real `upsd` sends exactly one line per request.
      if (response.kind === 'none' || extraLines.length > 0) return this.close();
      pending?.resolve(response);
    }
    if (this.partialLine.length > LINE_CHARS_MAX) this.close();
  }

  private parse(line: string, variable: string): UpsResponse {
    const [, errorCode] = /^ERR ([A-Z-]{1,40})(?: |$)/.exec(line) ?? [];
    if (errorCode !== undefined) return { kind: 'error', errorCode };
    const prefix = `VAR ${this.ups.name} ${variable} "`;
    if (!line.startsWith(prefix) || !line.endsWith('"')) return NO_RESPONSE;
    return { kind: 'value', text: line.slice(prefix.length, -1) };
  }
}
