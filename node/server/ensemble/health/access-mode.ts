/** Whether an ensemble keeps strangers out. An open one may be intended, so it is no problem. */
import { NOT_SET } from '../../../common/config/config-text.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import type { BrdsResponse } from '../../admin/words/boards.ts';

export interface OpenNote {
  readonly text: string;
  /** Closes the ensemble. */
  readonly command: string;
}

/** Undefined if no server that has responded admits strangers. */
export function openNote(views: readonly BrdsResponse[]): OpenNote | undefined {
  // The servers of `picket up` listen only on loopback.
  const open = views.filter(
    (it) => it.access === 'open' && !requiresLogin(it) && !it.site.isFromUp,
  );
  const [first] = open;
  if (first === undefined) return undefined;
  const sids = open.map((it) => it.askedSid).sort((a, b) => a - b);
  const subject = views.some((it) => it.access === 'closed')
    ? `The ensemble is open on ${formatServers(sids)}`
    : 'The ensemble is open';
  return {
    text: `${subject}: any machine that reaches it can use it. To close it, run on a board:`,
    command: boardCommand(first.site, 'access close'),
  };
}

/** Requiring `digest` keeps nobody out, because that scheme accepts any user and password. */
export function requiresLogin({ settings }: BrdsResponse): boolean {
  const schemes = settings['enforce.auth.schemes'] ?? NOT_SET;
  return schemes !== NOT_SET && !schemes.split(',').includes('digest');
}
