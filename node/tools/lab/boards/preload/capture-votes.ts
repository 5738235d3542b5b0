/** Runs inside a server and captures the messages that arrive on its election connections. */
import net from 'node:net';
import { JuteError } from '../../../../common/jute/errors.ts';
import { FrameParser } from '../../../../common/jute/frame-parser.ts';
import { readInitialMessage } from '../../../../common/jute/initial-message.ts';
import {
  decodeNotification,
  NOTIFICATION_BYTES_MAX,
  PING_BYTES,
} from '../../../../common/jute/notification.ts';
import { type ElectionPorts, machineMs, type VoteMessage } from './messages.ts';

type Reader = (chunk: Buffer) => void;
type OnVote = (vote: VoteMessage) => void;

export function captureVotes({ ownPort, sids }: ElectionPorts, onVote: OnVote): void {
  const readers = new WeakMap<net.Socket, Reader | null>();
  const { push } = net.Socket.prototype;
  net.Socket.prototype.push = function (this: net.Socket, chunk: unknown, encoding) {
    if (!readers.has(this)) {
      const dialedSid = sids[`${this.remoteAddress}:${this.remotePort}`];
      const isElection = dialedSid !== undefined || this.localPort === ownPort;
      readers.set(this, isElection ? voteReader(dialedSid, onVote) : null);
    }
    try {
      if (Buffer.isBuffer(chunk)) readers.get(this)?.(Buffer.from(chunk));
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      readers.set(this, null);
    }
    return push.call(this, chunk, encoding);
  };
}

/** On an inbound connection, the initial message identifies the sender. */
function voteReader(dialedSid: number | undefined, onVote: OnVote): Reader {
  const frames = new FrameParser(NOTIFICATION_BYTES_MAX);
  let from = dialedSid;
  let head = Buffer.alloc(0);
  return (chunk) => {
    if (from === undefined) {
      head = Buffer.concat([head, chunk]);
      const initial = readInitialMessage(head);
      if (initial === null) return;
      from = initial.sid ?? 0;
      frames.push(head.subarray(initial.bytesUsed));
    } else frames.push(chunk);
    for (let frame = frames.next(); frame !== null; frame = frames.next()) {
      if (frame.length === PING_BYTES) continue;
      onVote({ machineMs: machineMs(), from, notification: decodeNotification(frame) });
    }
  };
}
