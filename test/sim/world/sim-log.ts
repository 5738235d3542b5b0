/**
 * The trace of a run: the boards' log lines and the injected faults, with timestamps. Its hash
 * shows whether two runs were identical.
 */
import { crc32 } from 'node:zlib';
import type { Log } from '../../../node/core/log-sink.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';

/** The MQTT bridge draws this suffix from the system, and it does not affect the run. */
const RANDOM_CLIENT_ID = /picket-\d+-[0-9a-f]{6}/g;

export class SimLog {
  /** Hash of all lines so far. */
  hash = 0;
  /** Called with each line, without the time and sid prefix. */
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

  /** Logs a line for a board, or for the environment (sid 0). */
  note(sid: number, text: string): void {
    const source = sid === 0 ? '-' : `${sid}`;
    const line = `${this.time.nowMs.toFixed(1).padStart(10)} ${source} ${text}`;
    this.hash = crc32(line.replace(RANDOM_CLIENT_ID, ''), this.hash);
    this.onLine?.(text);
    if (this.linesMax > 0) {
      this.lines.push(line);
      if (this.lines.length > 2 * this.linesMax) this.lines.splice(0, this.linesMax);
    }
    this.echo?.(line);
  }

  of(sid: number): Log {
    const logAtLevel = (level: string) => (message: string, fields?: Record<string, unknown>) => {
      const details = fields === undefined ? '' : ` ${formatFields(fields)}`;
      this.note(sid, `${level}${message}${details}`);
    };
    return {
      debug: () => undefined,
      info: logAtLevel(''),
      warn: logAtLevel('warning: '),
      error: logAtLevel('error: '),
    };
  }
}

function formatFields(fields: Record<string, unknown>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
}
