/**
 * Queries one UPS at a Network UPS Tools service (`upsd`) over a persistent connection. Reading
 * requires no password. Any protocol error closes the connection, and the next request reconnects.
 */
import net from 'node:net';
import type { UpsConfig } from '../../../node/config/peer-config.ts';
import type { Timers } from '../../../node/core/clock.ts';

export type UpsAnswer =
  | { readonly kind: 'value'; readonly text: string }
  /** An error code such as `DATA-STALE`. */
  | { readonly kind: 'error'; readonly word: string }
  /** No valid response arrived in time. */
  | { readonly kind: 'none' };

const PATIENCE_MS = 1500;
const LINE_CHARS_MAX = 2000;
const NONE: UpsAnswer = { kind: 'none' };

interface Question {
  readonly variable: string;
  readonly answer: (answer: UpsAnswer) => void;
}

export class UpsService {
  private readonly ups: UpsConfig;
  private readonly timers: Timers;
  private socket: net.Socket | null = null;
  private rest = '';
  private question: Question | null = null;

  constructor(ups: UpsConfig, timers: Timers) {
    this.ups = ups;
    this.timers = timers;
  }

  /** `variable` is a name such as `ups.status`. Only one request may be outstanding. */
  ask(variable: string): Promise<UpsAnswer> {
    return new Promise((resolve) => {
      const cancel = this.timers.after(PATIENCE_MS, () => this.close());
      const answer = (given: UpsAnswer): void => {
        cancel();
        this.question = null;
        resolve(given);
      };
      this.question = { variable, answer };
      this.socket ??= this.connect();
      this.socket.write(`GET VAR ${this.ups.name} ${variable}\n`);
    });
  }

  /** A pending request resolves without a response. */
  close(): void {
    this.socket?.destroy();
    this.socket = null;
    this.rest = '';
    this.question?.answer(NONE);
  }

  private connect(): net.Socket {
    const { host, port } = this.ups;
    const socket = net.connect({ host, port });
    const lost = (): void => {
      if (this.socket === socket) this.close();
    };
    socket.setEncoding('latin1');
    socket.on('error', lost).on('close', lost);
    socket.on('data', (chunk: string) => {
      if (this.socket === socket) this.read(chunk);
    });
    return socket;
  }

  private read(chunk: string): void {
    const lines = `${this.rest}${chunk}`.split('\n');
    this.rest = lines.pop() ?? '';
    const [line, ...more] = lines;
    if (line !== undefined) {
      const { question } = this;
      const given = question === null ? NONE : this.parse(line.trimEnd(), question.variable);
      // A real `upsd` sends exactly one line per request.
      if (given.kind === 'none' || more.length > 0) return this.close();
      question?.answer(given);
    }
    if (this.rest.length > LINE_CHARS_MAX) this.close();
  }

  private parse(line: string, variable: string): UpsAnswer {
    const [, word] = /^ERR ([A-Z-]{1,40})(?: |$)/.exec(line) ?? [];
    if (word !== undefined) return { kind: 'error', word };
    const start = `VAR ${this.ups.name} ${variable} "`;
    if (!line.startsWith(start) || !line.endsWith('"')) return NONE;
    return { kind: 'value', text: line.slice(start.length, -1) };
  }
}
