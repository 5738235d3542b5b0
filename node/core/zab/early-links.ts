/** Buffers the first packets of learners that connect before this peer knows that it leads. */
import type { ZabMessage } from './messages.ts';

interface EarlyLink {
  readonly link: number;
  readonly messages: ZabMessage[];
}

const LINKS_MAX = 64;

export class EarlyLinks {
  private links: EarlyLink[] = [];

  /** Returns false if too many links are already waiting. */
  add(link: number): boolean {
    if (this.links.length >= LINKS_MAX) return false;
    this.links.push({ link, messages: [] });
    return true;
  }

  remove(link: number): void {
    this.links = this.links.filter((entry) => entry.link !== link);
  }

  /** Buffers a message from a waiting link. Returns false if `link` is not one. */
  message(link: number, message: ZabMessage): boolean {
    const entry = this.links.find((candidate) => candidate.link === link);
    // A learner sends only one packet before the leader responds.
    if (entry?.messages.length === 0) entry.messages.push(message);
    return entry !== undefined;
  }

  take(): readonly EarlyLink[] {
    const links = this.links;
    this.links = [];
    return links;
  }
}
