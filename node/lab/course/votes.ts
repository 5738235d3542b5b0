/** Checks and diagrams an election, based on the notifications that the servers received. */
import { isGreaterVote, PeerState, type Vote } from '../../core/zab/election/vote.ts';
import { counterOf, epochOf, formatZxid } from '../../core/zxid.ts';
import type { CapturedVote } from '../boards/boards.ts';
import { findingOf } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { MessageStep, MessagesExhibit } from '../report/exhibit.ts';
import { counted } from '../report/format.ts';

export interface Ballot {
  readonly boards: readonly number[];
  /** In order of arrival. */
  readonly received: readonly CapturedVote[];
  readonly leader: number;
}

/** A newer history is not a violation if the winner's voters never received a vote for it. */
export function checkWinner(ballot: Ballot): Finding {
  const { leader } = ballot;
  const votes = votesOf(ballot);
  const text = notationOf(votes);
  const support = votes.filter(({ notification }) => notification.leader === leader);
  const winning = support[0]?.notification;
  if (winning === undefined) {
    const violations = votes.length > 0 ? [`Board ${leader} won without a vote.`] : [];
    return findingOf(0, violations, '');
  }
  const voters = new Set([leader, ...support.map(({ from }) => from)]);
  const violations = votes
    .filter(({ from, notification }) => voters.has(from) && isGreaterVote(notification, winning))
    .map(({ from, notification }) => {
      return `Board ${from} voted ${text(notification)}, but ${text(winning)} won.`;
    });
  if (voters.size * 2 <= ballot.boards.length) {
    violations.push(`Board ${leader} is the leader with only ${counted(voters.size, 'vote')}.`);
  }
  const names = [...voters].sort().join(', ');
  const proof = `Boards ${names} voted ${text(winning)}, and none of them sent a better vote.`;
  return findingOf(votes.length, [...new Set(violations)], proof);
}

/** Compares votes per link, because only within a link do they arrive in send order. */
export function checkVoteChanges(ballot: Ballot): Finding {
  const votes = votesOf(ballot);
  const text = notationOf(votes);
  const changes = new Set<string>();
  const violations = new Set<string>();
  for (const [index, { from, to, notification }] of votes.entries()) {
    const before = lastOnLink(votes.slice(0, index), from, to);
    if (before === undefined) continue;
    const change = `Board ${from} changed its vote from ${text(before)} to ${text(notification)}.`;
    (isGreaterVote(notification, before) ? changes : violations).add(change);
  }
  const proof = [`${counted(votes.length, 'vote')} arrived.`, ...changes].join(' ');
  return findingOf(votes.length, [...violations], proof);
}

export function diagramOf(ballot: Ballot): MessagesExhibit {
  const { boards, leader } = ballot;
  const votes = votesOf(ballot);
  const text = notationOf(votes);
  const own = (board: number, label: string, remark: string): MessageStep => {
    const party = boards.indexOf(board);
    return { from: party, to: party, label, remark, isStressed: label === 'leads' };
  };
  const held = new Map<number, Vote>();
  const openings = boards.flatMap((board) => {
    const vote = votes.find(({ notification }) => notification.leader === board)?.notification;
    if (vote === undefined) return [];
    held.set(board, vote);
    const remark = `Board ${board} votes for itself; its last zxid is ${formatZxid(vote.zxid)}.`;
    return own(board, text(vote), remark);
  });
  const messages = votes.map(({ from, to, notification }): MessageStep => {
    const current = held.get(to);
    const isBetter = current === undefined || isGreaterVote(notification, current);
    if (isBetter) held.set(to, notification);
    return {
      from: boards.indexOf(from),
      to: boards.indexOf(to),
      label: text(notification),
      remark: current === undefined ? '' : comparison(notification, current, to, text),
      isStressed: isBetter,
    };
  });
  const winning = votes.find(({ notification }) => notification.leader === leader)?.notification;
  const late = winning && votes.find(({ notification }) => isGreaterVote(notification, winning));
  const why = late ? `: a majority had decided before ${text(late.notification)} arrived` : '';
  const isShort = votes.some(({ notification }) => !text(notification).includes('0x'));
  return {
    type: 'messages',
    title: 'The election, vote by vote',
    caption:
      "The servers' actual messages in order of arrival, without duplicates. A vote is " +
      `(candidate, its last zxid)${isShort ? '; only the counter of the zxid is shown' : ''}. ` +
      'A board that receives a better vote than its own adopts it and sends it to all others.',
    parties: boards.map((board) => `Board ${board}`),
    steps: [...openings, ...messages, own(leader, 'leads', `Board ${leader} is elected${why}.`)],
  };
}

type Notation = (vote: Vote) => string;

function comparison(vote: Vote, current: Vote, board: number, text: Notation): string {
  if (isSame(vote, current)) return `The same as board ${board}'s vote.`;
  const [rank, size] = isGreaterVote(vote, current) ? ['Better', 'higher'] : ['Worse', 'lower'];
  let why = `the same zxid, a ${size} id`;
  if (vote.peerEpoch !== current.peerEpoch) why = `a ${size} epoch`;
  else if (vote.zxid !== current.zxid) why = `a ${size} zxid`;
  return `${rank} than board ${board}'s ${text(current)}: ${why}.`;
}

/** The votes of the last round, without consecutive duplicates on a link. */
function votesOf({ received, boards }: Ballot): CapturedVote[] {
  const cast = received.filter(({ notification: { state, leader } }) => {
    return state === PeerState.looking && boards.includes(leader);
  });
  const round = Math.max(...cast.map(({ notification }) => notification.electionEpoch));
  const votes: CapturedVote[] = [];
  for (const vote of cast.filter(({ notification }) => notification.electionEpoch === round)) {
    const before = lastOnLink(votes, vote.from, vote.to);
    if (before === undefined || !isSame(before, vote.notification)) votes.push(vote);
  }
  return votes;
}

function lastOnLink(votes: readonly CapturedVote[], from: number, to: number): Vote | undefined {
  return votes.findLast((vote) => vote.from === from && vote.to === to)?.notification;
}

function isSame(a: Vote, b: Vote): boolean {
  return !isGreaterVote(a, b) && !isGreaterVote(b, a);
}

/** Uses the textbook notation `(1, 6)` if all zxids have the same epoch. */
function notationOf(votes: readonly CapturedVote[]): Notation {
  const epochs = new Set(votes.map(({ notification }) => epochOf(notification.zxid)));
  return ({ leader, zxid }) =>
    `(${leader}, ${epochs.size > 1 ? formatZxid(zxid) : counterOf(zxid)})`;
}
