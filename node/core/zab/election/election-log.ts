/** Records this peer's last elections, for people. The protocol never reads the records. */
import {
  type CatchUp,
  ELECTIONS_MAX,
  type ElectionRecord,
  type Outcome,
  type RecordedVote,
  VOTES_MAX,
} from '../../elections/election-record.ts';
import type { ZabContext } from '../context.ts';
import { isSameCandidacy, type Notification, PeerState, type Vote } from './vote.ts';

type Start = Pick<ElectionRecord, 'cause' | 'formerLeader' | 'detectionMs'>;

/** An election that has not ended yet. */
interface Pending extends Start {
  readonly sinceMs: number;
  readonly isHandover: boolean;
  retries: number;
  retryCause: string;
  /** The latest epoch that is known to have had a leader before this peer could take part. */
  establishedEpoch: number;
}

/** One try to find a leader and join it. */
class Attempt {
  own: Vote | null = null;
  declineReason = '';
  readonly votes: RecordedVote[] = [];
  omittedVotes = 0;
  outcome: Outcome = 'vote';
  supporters: readonly number[] = [];
  decidedMs: number | null = null;
}

export class ElectionLog {
  /** Oldest first. */
  readonly records: ElectionRecord[] = [];
  private readonly ctx: ZabContext;
  /** Not a field of the records, because those are sent to other servers and to the web UI. */
  private readonly handovers = new WeakSet<ElectionRecord>();
  private attempt = new Attempt();
  private current: Pending | null = null;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  /** Null while this peer serves. */
  get pending(): Start | null {
    return this.current;
  }

  /** Whether the election began because this peer gave up leadership of its own accord. */
  isHandover(record: ElectionRecord): boolean {
    return this.handovers.has(record);
  }

  /** Call whenever this peer leaves a role, whether it has served in it or not. */
  begin(
    cause: string,
    formerLeader: number | null,
    silenceMs: number | null,
    isHandover: boolean,
  ): void {
    const { nowMs: sinceMs, history } = this.ctx;
    this.attempt = new Attempt();
    if (this.current !== null) {
      this.current.retries += 1;
      this.current.retryCause = cause;
      return;
    }
    const detectionMs = silenceMs === null ? null : Math.round(silenceMs);
    const progress = { retries: 0, retryCause: '', establishedEpoch: history.currentEpoch };
    this.current = { cause, formerLeader, detectionMs, sinceMs, isHandover, ...progress };
  }

  /** Call when a voter begins to vote. `own` is null if it has lost its data. */
  stand(round: number, own: Vote | null, declineReason: string): void {
    Object.assign(this.attempt, { own, declineReason });
    this.add(this.ctx.config.sid, round, declineReason === '' ? own : null);
  }

  /** Call with each notification that this peer sends during an election, or receives. */
  record(from: number, { state, leader, zxid, peerEpoch, electionEpoch }: Notification): void {
    const { current, attempt } = this;
    const { sid, verifier } = this.ctx.config;
    if (current === null || !verifier.isParticipant(from)) return;
    if (state !== PeerState.looking) {
      // Only a server that serves reports the epoch of its leader. The others report an older one.
      current.establishedEpoch = Math.max(current.establishedEpoch, peerEpoch);
      return;
    }
    // The election ignores a vote of an earlier round, and so do the records.
    const own = attempt.votes.findLast((it) => it.from === sid);
    if (own === undefined || electionEpoch < (own.vote === null ? 1 : own.round)) return;
    const isCandidacy = verifier.isParticipant(leader) && zxid >= 0;
    this.add(from, electionEpoch, isCandidacy ? { leader, zxid, peerEpoch } : null);
  }

  decide(outcome: Outcome, supporters: Iterable<number> = []): void {
    const sids = [...supporters].sort((a, b) => a - b);
    Object.assign(this.attempt, { outcome, supporters: sids, decidedMs: this.ctx.nowMs });
  }

  /** Call when this peer begins to serve. */
  end(leader: number, epoch: number, catchUp: CatchUp | null): void {
    if (this.current === null) return;
    const { config, nowMs } = this.ctx;
    const { sinceMs, isHandover, establishedEpoch, ...start } = this.current;
    const { decidedMs, ...attempt } = this.attempt;
    const isWitness = leader === config.sid || attempt.outcome === 'transfer';
    const record = {
      sid: config.sid,
      voters: [...config.verifier.participants].sort((a, b) => a - b),
      leader,
      epoch,
      ...start,
      ...attempt,
      outcome: isWitness || epoch > establishedEpoch ? attempt.outcome : 'join',
      catchUp,
      votingMs: Math.round((decidedMs ?? nowMs) - sinceMs),
      syncMs: Math.round(nowMs - (decidedMs ?? nowMs)),
    };
    if (isHandover) this.handovers.add(record);
    if (this.records.push(record) > ELECTIONS_MAX) this.records.shift();
    this.current = null;
  }

  private add(from: number, round: number, vote: Vote | null): void {
    const { votes, decidedMs } = this.attempt;
    const last = votes.findLast((it) => it.from === from);
    if (last?.round === round && isSameCandidacy(last.vote, vote)) return;
    if (votes.push({ from, round, vote, isLate: decidedMs !== null }) <= VOTES_MAX) return;
    // This peer's last vote stays, because it has the current round.
    const ownIndex = votes.findLastIndex((it) => it.from === this.ctx.config.sid);
    votes.splice(ownIndex === 0 ? 1 : 0, 1);
    this.attempt.omittedVotes += 1;
  }
}
