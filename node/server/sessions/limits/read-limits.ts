/**
 * Logs reads that exceed a limit: a reply larger than jute.maxbuffer, which many clients reject; a
 * reply over Picket's own limit, which becomes an error; and a watch that would exceed the memory
 * limit. ZooKeeper logs none of these: its users only see a client that keeps disconnecting, or a
 * server that runs out of memory.
 */
import type { Timers } from '../../../core/clock.ts';
import type { Limits } from '../../../core/limits.ts';
import type { Log } from '../../../core/log-sink.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { ReadRequest } from '../../../core/request/requests.ts';
import { PATH_LENGTH_MAX } from '../../../core/tree/path.ts';
import type { ClientConnection } from '../../net/client/client-connection.ts';
import { LogLimiter } from '../../net/log-limiter.ts';

interface ReadLimitsOptions {
  readonly frameBytesMax: number;
  readonly limits: Limits;
}

const REMEDY = 'split the znode, or raise jute.maxbuffer on servers and clients';

export class ReadLimits {
  private readonly log: Log;
  private readonly logLimiter: LogLimiter;
  private readonly options: ReadLimitsOptions;

  constructor(log: Log, timers: Timers, options: ReadLimitsOptions) {
    this.log = log;
    this.logLimiter = new LogLimiter(timers);
    this.options = options;
  }

  /** `bytes` is null if an error was sent instead of the reply. */
  logLargeReply({ remote }: ClientConnection, request: ReadRequest, bytes: number | null): void {
    const subject = describeRequest(request);
    // Rate-limit rejections separately, so that a size warning for the same read cannot hide one.
    const hidden = this.logLimiter.admit(`${subject} ${bytes === null}`);
    if (hidden === null) return;
    const { frameBytesMax, limits } = this.options;
    const fields = 'path' in request ? { path: request.path, hidden } : { hidden };
    if (bytes === null) {
      const text = `the reply to ${subject} for ${remote} exceeds ${limits.replyBytesMax} bytes`;
      this.log.error(`${text}, so an error was sent instead; ${REMEDY}`, fields);
      return;
    }
    const reply = `the reply to ${subject} for ${remote}`;
    const text = `${reply} is ${bytes} bytes, more than jute.maxbuffer`;
    this.log.warn(
      `${text} (${frameBytesMax}), which makes many clients disconnect; ${REMEDY}`,
      fields,
    );
  }

  /**
   * Called after a watch was rejected with an error. A client that restores its watches after a
   * reconnect ignores errors and would never get the events, so it is disconnected to make it try
   * another server.
   */
  onWatchLimit(connection: ClientConnection, request: ReadRequest): void {
    const isRestore = request.type === OpCode.setWatches || request.type === OpCode.setWatches2;
    const hidden = this.logLimiter.admit(`watches ${isRestore}`);
    if (hidden !== null) {
      const { connectionWatchBytesMax, watchBytesMax } = this.options.limits;
      const action = isRestore ? 'closed the connection from' : 'refused a watch from';
      const limitsText = `${connectionWatchBytesMax} bytes per client, ${watchBytesMax} in total`;
      const reason = `watches use too much memory (${limitsText}; raise picket.watches.bytesMax)`;
      const alternative = `or a path is longer than ${PATH_LENGTH_MAX} characters`;
      this.log.warn(`${action} ${connection.remote}: ${reason} ${alternative}`, {
        request: describeRequest(request).slice(0, TEXT_MAX),
        hidden,
      });
    }
    if (isRestore) connection.close('its watches exceed the memory limit');
  }
}

/** Maximum length of a logged path, which could otherwise be as long as a frame. */
const TEXT_MAX = 200;

export function opNameOf(opCode: number): string {
  return Object.entries(OpCode).find(([, code]) => code === opCode)?.[0] ?? 'request';
}

function describeRequest(request: ReadRequest): string {
  const name = opNameOf(request.type);
  if (request.type === OpCode.multiRead) return `${name} of ${request.ops.length} operations`;
  return 'path' in request ? `${name} of ${request.path}` : name;
}
