/**
 * The link to the next leader (the successor) in a leadership transfer, opened while the old leader
 * still leads. It buffers the successor's messages, because they may arrive before this peer learns
 * that the transfer is complete.
 */
import type { ZabMessage } from './messages.ts';
import type { Output } from './outputs.ts';

interface LinkContext {
  nextAttempt(): number;
  learnerInfo(leader: number): ZabMessage;
  put(output: Output): void;
  send(link: number, message: ZabMessage): void;
  close(link: number, reason: string): void;
}

/** The buffer limit, and the estimated size of a message without its transaction. */
const BYTES_MAX = 1024 * 1024;
const MESSAGE_BYTES = 100;

export class SuccessorLink {
  readonly leader: number;
  private readonly ctx: LinkContext;
  private readonly attempt: number;
  link = -1;
  readonly messages: ZabMessage[] = [];
  private bytes = 0;

  private readonly onConnected: () => void;

  constructor(ctx: LinkContext, leader: number, onConnected: () => void) {
    this.onConnected = onConnected;
    this.ctx = ctx;
    this.leader = leader;
    this.attempt = ctx.nextAttempt();
    ctx.put({ type: 'dial', sid: leader, attempt: this.attempt });
  }

  /** Returns false if `attempt` is a different dial. */
  linkUp(attempt: number, link: number): boolean {
    if (attempt !== this.attempt) return false;
    this.link = link;
    this.ctx.send(link, this.ctx.learnerInfo(this.leader));
    this.onConnected();
    return true;
  }

  linkDown(link: number): void {
    if (link === this.link) this.link = -1;
  }

  /** Buffers a message from the successor. Returns false if it arrived on another link. */
  message(link: number, message: ZabMessage): boolean {
    if (link !== this.link) return false;
    this.messages.push(message);
    this.bytes += bytesOf(message);
    if (this.bytes > BYTES_MAX)
      this.close('the successor sent too much data before the transfer completed');
    return true;
  }

  close(reason: string): void {
    if (this.link !== -1) this.ctx.close(this.link, reason);
    this.link = -1;
  }
}

function bytesOf(message: ZabMessage): number {
  if (message.type !== 'proposal') return MESSAGE_BYTES;
  return (message.batch ?? [message]).reduce((sum, { txn }) => sum + MESSAGE_BYTES + txn.length, 0);
}
