/**
 * Logs reads that ask for too much: a reply beyond jute.maxbuffer, which many clients do not take;
 * a reply beyond Picket's own limit, which is an error instead; a watch for which there is no room.
 * ZooKeeper logs none of them: its users see a client that loses its connection again and again, or
 * a server that is out of memory.
 */
import type { Timers } from '../../core/clock.ts';
import type { Limits } from '../../core/limits.ts';
import type { Log } from '../../core/log-sink.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { ReadRequest } from '../../core/request/requests.ts';
import { PATH_LENGTH_MAX } from '../../core/tree/path.ts';
import type { ClientConnection } from '../../net/client/client-connection.ts';
import { LogBurst } from '../../net/log-burst.ts';

interface ReadLimitsOptions {
  readonly frameBytesMax: number;
  readonly limits: Limits;
}

const REMEDY = 'split the znode, or raise jute.maxbuffer on servers and clients';

export class ReadLimits {
  private readonly log: Log;
  private readonly bursts: LogBurst;
  private readonly options: ReadLimitsOptions;

  constructor(log: Log, timers: Timers, options: ReadLimitsOptions) {
    this.log = log;
    this.bursts = new LogBurst(timers);
    this.options = options;
  }

  /** `bytes`: null for a reply that was answered with an error instead. */
  largeReply({ remote }: ClientConnection, request: ReadRequest, bytes: number | null): void {
    const what = nameOf(request);
    // A refusal is logged also where the same read has just been logged for its size.
    const hidden = this.bursts.open(`${what} ${bytes === null}`);
    if (hidden === null) return;
    const { frameBytesMax, limits } = this.options;
    const facts = 'path' in request ? { path: request.path, hidden } : { hidden };
    if (bytes === null) {
      const text = `${what} for ${remote} takes more than ${limits.replyBytesMax} bytes`;
      this.log.error(`${text}: it got an error; ${REMEDY}`, facts);
      return;
    }
    const text = `${what} for ${remote} takes ${bytes} bytes, more than jute.maxbuffer`;
    this.log.warn(`${text} (${frameBytesMax}): many clients hang up on it; ${REMEDY}`, facts);
  }

  /**
   * There was no room for a watch, and its client got an error. A client that sets its watches
   * again after a reconnect ignores errors and would wait for events in vain: its connection ends,
   * so that it tries another server.
   */
  watchesFull(connection: ClientConnection, request: ReadRequest): void {
    const isSetAgain = request.type === OpCode.setWatches || request.type === OpCode.setWatches2;
    const hidden = this.bursts.open(`watches ${isSetAgain}`);
    if (hidden !== null) {
      const { connectionWatchBytesMax, watchBytesMax } = this.options.limits;
      const what = isSetAgain ? 'closed the connection from' : 'refused a watch to';
      const most = `${connectionWatchBytesMax} bytes for one client, ${watchBytesMax} for all`;
      const why = `watches take too much memory (${most}; picket.watches.bytesMax allows more)`;
      const or = `or a path is too long (${PATH_LENGTH_MAX} characters)`;
      this.log.warn(`${what} ${connection.remote}: ${why} ${or}`, {
        request: nameOf(request).slice(0, TEXT_MAX),
        hidden,
      });
    }
    if (isSetAgain) connection.close('there is no room for its watches');
  }
}

/** A path in the log; it may be as long as a frame. */
const TEXT_MAX = 200;

function nameOf(request: ReadRequest): string {
  const [name] = Object.entries(OpCode).find(([, code]) => code === request.type) ?? ['a read'];
  if (request.type === OpCode.multiRead) return `${name} of ${request.ops.length} operations`;
  return 'path' in request ? `${name} of ${request.path}` : name;
}
