/** Checks and diagrams an election, based on the notifications that the servers received. */
import type { MessageStep } from '../../../core/elections/sequence-diagram.ts';
import {
  createVoteFormatter,
  describeDifference,
  type FormatVote,
} from '../../../core/elections/vote-diagram.ts';
import { pluralize } from '../../../core/quantities.ts';
import {
  isGreaterVote,
  isSameCandidacy,
  PeerState,
  type Vote,
} from '../../../core/zab/election/vote.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { CapturedVote } from '../boards/boards.ts';
import { createFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { SequenceFigure } from '../report/figure.ts';

export interface ElectionRecord {
  readonly boards: readonly number[];
  /** In order of arrival. */
  readonly received: readonly CapturedVote[];
  readonly leader: number;
}

/** Checks only the winner's supporters, because a better vote may lose if it arrives late. */
export function checkWinner(election: ElectionRecord): Finding {
  const { leader } = election;
  const votes = votesOf(election);
  const formatVote = createVoteFormatter(votes.map(({ notification }) => notification));
  const support = votes.filter(({ notification }) => notification.leader === leader);
  const winner = support[0]?.notification;
  if (winner === undefined) {
    const violations = votes.length > 0 ? [`Board ${leader} won without a vote.`] : [];
    return createFinding(0, violations, '');
  }
  const voters = new Set([leader, ...support.map(({ from }) => from)]);
  const violations = votes
    .filter(({ from, notification }) => voters.has(from) && isGreaterVote(notification, winner))
    .map(({ from, notification }) => {
      return `Board ${from} voted ${formatVote(notification)}, but ${formatVote(winner)} won.`;
    });
  if (voters.size * 2 <= election.boards.length) {
    violations.push(`Board ${leader} is the leader with only ${pluralize(voters.size, 'vote')}.`);
  }
  const names = [...voters].sort().join(', ');
  const winningVote = formatVote(winner);
  const evidence = `Boards ${names} voted ${winningVote}, and none of them sent a better vote.`;
  return createFinding(votes.length, [...new Set(violations)], evidence);
}

/** Compares votes per link, because only within a link do they arrive in send order. */
export function checkVoteChanges(election: ElectionRecord): Finding {
  const votes = votesOf(election);
  const formatVote = createVoteFormatter(votes.map(({ notification }) => notification));
  const changes = new Set<string>();
  const violations = new Set<string>();
  for (const [index, { from, to, notification }] of votes.entries()) {
    const previous = lastOnLink(votes.slice(0, index), from, to);
    if (previous === undefined) continue;
    const change =
      `Board ${from} changed its vote from ${formatVote(previous)} to ` +
      `${formatVote(notification)}.`;
    (isGreaterVote(notification, previous) ? changes : violations).add(change);
  }
  const evidence = [`${pluralize(votes.length, 'vote')} arrived.`, ...changes].join(' ');
  return createFinding(votes.length, [...violations], evidence);
}

export function createElectionDiagram(election: ElectionRecord): SequenceFigure {
  const { boards, leader } = election;
  const votes = votesOf(election);
  const formatVote = createVoteFormatter(votes.map(({ notification }) => notification));
  const localStep = (board: number, label: string, remark: string): MessageStep => {
    const party = boards.indexOf(board);
    return { from: party, to: party, label, remark, isStressed: label === 'leads' };
  };
  const currentVotes = new Map<number, Vote>();
  const initialSteps = boards.flatMap((board) => {
    const vote = votes.find(({ notification }) => notification.leader === board)?.notification;
    if (vote === undefined) return [];
    currentVotes.set(board, vote);
    const remark = `Board ${board} votes for itself; its last zxid is ${formatZxid(vote.zxid)}.`;
    return localStep(board, formatVote(vote), remark);
  });
  const messages = votes.map(({ from, to, notification }): MessageStep => {
    const current = currentVotes.get(to);
    const isBetter = current === undefined || isGreaterVote(notification, current);
    if (isBetter) currentVotes.set(to, notification);
    return {
      from: boards.indexOf(from),
      to: boards.indexOf(to),
      label: formatVote(notification),
      remark: current === undefined ? '' : compareText(notification, current, to, formatVote),
      isStressed: isBetter,
    };
  });
  const winner = votes.find(({ notification }) => notification.leader === leader)?.notification;
  const lateVote = winner && votes.find(({ notification }) => isGreaterVote(notification, winner));
  const reason = lateVote
    ? `: a majority had decided before ${formatVote(lateVote.notification)} arrived`
    : '';
  const isCounterOnly = votes.some(({ notification }) => !formatVote(notification).includes('0x'));
  return {
    type: 'messages',
    title: 'The election, vote by vote',
    caption:
      "The servers' actual messages in order of arrival, without duplicates. A vote is " +
      '(candidate, its last zxid)' +
      `${isCounterOnly ? '; only the counter of the zxid is shown' : ''}. ` +
      'A board that receives a better vote than its own adopts it and sends it to all others.',
    parties: boards.map((board) => `Board ${board}`),
    steps: [
      ...initialSteps,
      ...messages,
      localStep(leader, 'leads', `Board ${leader} is elected${reason}.`),
    ],
  };
}

function compareText(vote: Vote, current: Vote, board: number, formatVote: FormatVote): string {
  if (isSameCandidacy(vote, current)) return `The same as board ${board}'s vote.`;
  const rank = isGreaterVote(vote, current) ? 'Better' : 'Worse';
  const reason = describeDifference(vote, current);
  return `${rank} than board ${board}'s ${formatVote(current)}: ${reason}.`;
}

/** The votes of the last round, without consecutive duplicates on a link. */
function votesOf({ received, boards }: ElectionRecord): CapturedVote[] {
  const lookingVotes = received.filter(({ notification: { state, leader } }) => {
    return state === PeerState.looking && boards.includes(leader);
  });
  const round = Math.max(...lookingVotes.map(({ notification }) => notification.electionEpoch));
  const votes: CapturedVote[] = [];
  for (const vote of lookingVotes.filter(
    ({ notification }) => notification.electionEpoch === round,
  )) {
    const previous = lastOnLink(votes, vote.from, vote.to);
    if (previous === undefined || !isSameCandidacy(previous, vote.notification)) votes.push(vote);
  }
  return votes;
}

function lastOnLink(votes: readonly CapturedVote[], from: number, to: number): Vote | undefined {
  return votes.findLast((vote) => vote.from === from && vote.to === to)?.notification;
}
