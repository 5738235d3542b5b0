/**
 * What happens in a simulation, line by line with its time: the boards' own log lines and what is
 * done to them. It is the trace of a run, and its hash tells whether two runs were the same.
 */
import { crc32 } from 'node:zlib';
import type { Log } from '../../../node/core/log-sink.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';

export class SimLog {
  /** Of every line so far. */
  hash = 0;
  /** Hears each line as its author wrote it. */
  onLine: ((text: string) => void) | null = null;
  readonly lines: string[] = [];
  private readonly time: VirtualTime;
  private readonly linesMax: number;
  private readonly echo: ((line: string) => void) | null;

  /** Keeps the last `linesMax` lines. */
  constructor(time: VirtualTime, linesMax: number, echo: ((line: string) => void) | null = null) {
    this.time = time;
    this.linesMax = linesMax;
    this.echo = echo;
  }

  /** Of a board, or of the world (0). */
  note(sid: number, text: string): void {
    const who = sid === 0 ? '-' : `${sid}`;
    const line = `${this.time.nowMs.toFixed(1).padStart(10)} ${who} ${text}`;
    this.hash = crc32(line, this.hash);
    this.onLine?.(text);
    if (this.linesMax > 0) {
      this.lines.push(line);
      if (this.lines.length > 2 * this.linesMax) this.lines.splice(0, this.linesMax);
    }
    this.echo?.(line);
  }

  of(sid: number): Log {
    const at = (level: string) => (message: string, facts?: Record<string, unknown>) => {
      const details = facts === undefined ? '' : ` ${describe(facts)}`;
      this.note(sid, `${level}${message}${details}`);
    };
    return { debug: () => undefined, info: at(''), warn: at('warning: '), error: at('error: ') };
  }
}

function describe(facts: Record<string, unknown>): string {
  return Object.entries(facts)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
}
