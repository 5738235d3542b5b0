/** The text output of `picket spare`. */
import { formatServers } from '../../../core/boards/domains.ts';
import type { SpareAnswer } from '../../../server/ensemble/spare-answer.ts';

/** What to do before unplugging the board; empty if nothing is needed. */
export function formatAdvice({ isSpare, leaderSid, sid }: SpareAnswer): string {
  if (!isSpare || leaderSid !== sid) return '';
  return `Server ${sid} is the leader: stop it first, so that it transfers leadership.`;
}

/** The text starts with `Yes` or `No`. */
export function formatSpareAnswer(answer: SpareAnswer): string {
  const name = `server ${answer.sid} (${answer.host})`;
  return answer.isSpare ? `Yes. ${formatSafe(answer, name)}` : `No. ${formatUnsafe(answer, name)}`;
}

function formatSafe(answer: SpareAnswer, name: string): string {
  const { isObserver, left, role } = answer;
  const remaining = `${formatServers(left)} ${left.length === 1 ? 'continues' : 'continue'}`;
  if (isObserver) return `${capitalize(name)} is an observer: ${remaining} without it.`;
  const offlinePrefix = role === 'offline' ? `${capitalize(name)} is already offline: ` : '';
  const sentence = `${offlinePrefix}${remaining} without ${offlinePrefix === '' ? name : 'it'}.`;
  return `${capitalize(sentence)} ${formatNextFailure(answer)}`;
}

/** Describes which further failure would break the quorum. */
function formatNextFailure({ mayFail, fatal }: SpareAnswer): string {
  if (mayFail === null || fatal === null) return 'Check again before you take down another server.';
  if (mayFail === 0)
    return `A failure of server ${fatal.sids.join(' or ')} would then break the quorum.`;
  const tolerance =
    mayFail === 1 ? 'They tolerate 1 more failure' : `They tolerate ${mayFail} more failures`;
  const { sids, domain } = fatal;
  const subject =
    domain === null ? `${formatServers(sids)} together` : `${domain} (${formatServers(sids)})`;
  return `${tolerance}; a failure of ${subject} would break the quorum.`;
}

function formatUnsafe(answer: SpareAnswer, name: string): string {
  const { leaderSid, left, missing, running = [], risks = [], needed, isMajority } = answer;
  const offline = missing.filter((sid) => !running.includes(sid));
  const causes = [
    ...formatState(offline, 'offline'),
    ...formatState(running, 'running, but not serving'),
    ...risks,
  ]
    .map((cause) => ` ${capitalize(cause)}.`)
    .join('');
  if (answer.fatalDamage !== undefined) {
    const rest =
      isMajority === true
        ? ` To replace its disk, stop it anyway: ${formatServers(left)} would continue.`
        : causes;
    return `${capitalize(name)} would not return after a restart: ${answer.fatalDamage}.${rest}`;
  }
  if (leaderSid === null) {
    return `The ensemble has no leader, so it needs every board.${causes}`;
  }
  if (answer.isObserver && isMajority !== false && risks.length === 0)
    return `${capitalize(name)} is about to become a voter. Check again after that.${causes}`;
  if (isMajority === true) {
    return `Some of the other servers are not in sync yet, and ${name} is needed until they are.`;
  }
  const remaining = left.length === 0 ? 'no server' : `only ${formatServers(left)}`;
  const count = needed === null ? 'that is not a quorum' : `${needed} are needed`;
  return `Without ${name}, ${remaining} would be left, and ${count}.${causes}`;
}

function formatState(sids: readonly number[], state: string): string[] {
  if (sids.length === 0) return [];
  return [`${formatServers(sids)} ${sids.length === 1 ? 'is' : 'are'} ${state}`];
}

function capitalize(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}
