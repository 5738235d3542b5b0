/** The text output of `picket spare`. */
import { serversText } from '../../core/boards/domains.ts';
import type { SpareAnswer } from './spare-answer.ts';

/** What to do before unplugging the board; empty if nothing is needed. */
export function adviceText({ isSpare, leaderSid, sid }: SpareAnswer): string {
  if (!isSpare || leaderSid !== sid) return '';
  return `Server ${sid} is the leader: stop it first, so that it transfers leadership.`;
}

/** The text starts with `Yes` or `No`. */
export function spareText(answer: SpareAnswer): string {
  const name = `server ${answer.sid} (${answer.host})`;
  return answer.isSpare ? `Yes. ${yes(answer, name)}` : `No. ${no(answer, name)}`;
}

function yes(answer: SpareAnswer, name: string): string {
  const { isObserver, left, role } = answer;
  const remaining = `${serversText(left)} ${left.length === 1 ? 'continues' : 'continue'}`;
  if (isObserver) return `${capital(name)} is an observer: ${remaining} without it.`;
  const offlinePrefix = role === 'offline' ? `${capital(name)} is already offline: ` : '';
  const others = `${offlinePrefix}${remaining} without ${offlinePrefix === '' ? name : 'it'}.`;
  return `${capital(others)} ${nextFailure(answer)}`;
}

/** Describes which further failure would cost the quorum. */
function nextFailure({ mayFail, fatal }: SpareAnswer): string {
  if (mayFail === null || fatal === null) return 'Check again before you take down another server.';
  if (mayFail === 0)
    return `A failure of server ${fatal.sids.join(' or ')} would then cost the quorum.`;
  const more =
    mayFail === 1 ? 'They tolerate 1 more failure' : `They tolerate ${mayFail} more failures`;
  const { sids, domain } = fatal;
  const what =
    domain === null ? `${serversText(sids)} together` : `${domain} (${serversText(sids)})`;
  return `${more}; a failure of ${what} would cost the quorum.`;
}

function no(answer: SpareAnswer, name: string): string {
  const { leaderSid, left, missing, needed, isMajority } = answer;
  const verb = missing.length === 1 ? 'is' : 'are';
  const offline = missing.length === 0 ? '' : ` ${capital(serversText(missing))} ${verb} offline.`;
  if (leaderSid === null) {
    return `The ensemble has no leader, so it needs every board.${offline}`;
  }
  if (isMajority === true) {
    return `Some of the other servers are not in sync yet, and ${name} is needed until they are.`;
  }
  const rest = left.length === 0 ? 'no server' : `only ${serversText(left)}`;
  const count = needed === null ? 'that is not a quorum' : `${needed} are needed`;
  return `Without ${name}, ${rest} would be left, and ${count}.${offline}`;
}

function capital(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}
