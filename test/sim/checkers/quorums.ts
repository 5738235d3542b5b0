/**
 * Each decision of a leader has a majority: to start an epoch, to serve, to commit, and to propose
 * or settle an ensemble id. The checker counts the messages that the leader has received, without
 * `containsQuorum`. durable-state.ts checks that their senders tell the truth.
 */
import type { EnsembleId } from '../../../node/core/zab/identity.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { LearnerInfoMessage, ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { ZabPeer } from '../../../node/core/zab/peer.ts';
import { parseVoterList, type VoterList } from '../../../node/core/zab/voter-list.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'quorum';

/** What a learner has sent on one connection. */
interface Connection {
  readonly info: LearnerInfoMessage;
  /** The epoch in the leader's LEADERINFO. */
  epoch: number;
  hasPromised: boolean;
  hasJoined: boolean;
  ackedZxid: Zxid;
  storedId: string | null;
}

export class Quorums implements Checker {
  private readonly tallies = new Map<SimBoard, Tally>();

  onStart(board: SimBoard): void {
    if (board.peer !== null) this.tallies.set(board, new Tally(board.sid, board.peer.peer));
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    this.tallies.get(board)?.step(input, outputs);
  }
}

class Tally {
  private readonly sid: number;
  private readonly zab: ZabPeer;
  private readonly connections = new Map<number, Connection>();
  /** The state before the current step, which may end the role or activate a configuration. */
  private before;

  constructor(sid: number, zab: ZabPeer) {
    this.sid = sid;
    this.zab = zab;
    this.before = this.state;
  }

  step(input: Input, outputs: readonly Output[]): void {
    if (input.type === 'message') this.receive(input.link, input.message);
    // A successor's first step needs no quorum: its predecessor has counted the promises.
    let isLeader = this.before.isLeader;
    for (const output of outputs) {
      if (output.type === 'role' && output.role === 'looking') isLeader = false;
      else if (output.type === 'send' && output.message.type === 'leaderInfo') {
        const connection = this.connections.get(output.link);
        if (connection !== undefined) connection.epoch = output.message.epoch;
      } else if (isLeader) this.check(output);
    }
    this.before = this.state;
  }

  private get state() {
    const { leading, epoch, configurations, verifier, ensembleId, members } = this.zab;
    const voters = configurations?.committed.verifier ?? verifier;
    return { isLeader: leading !== null, epoch, voters, ensembleId, lists: members.remembered };
  }

  private receive(link: number, message: ZabMessage): void {
    if (message.type === 'learnerInfo') {
      const nothing = { hasPromised: false, hasJoined: false, ackedZxid: 0, storedId: null };
      this.connections.set(link, { info: message, epoch: 0, ...nothing });
    }
    const connection = this.connections.get(link);
    if (connection === undefined) return;
    if (message.type === 'ackEpoch') connection.hasPromised = message.currentEpoch !== -1;
    else if (message.type === 'ensemble') connection.storedId = message.ensemble.id;
    else if (message.type === 'ack' && counterOf(message.zxid) === 0) connection.hasJoined = true;
    else if (message.type === 'ack') connection.ackedZxid = message.zxid;
  }

  private check(output: Output): void {
    if (output.type === 'append' && output.records.some(({ type }) => type === 'epoch'))
      this.checkEpoch('starts its epoch', ({ hasPromised }) => hasPromised);
    else if (output.type === 'role') this.checkEpoch('serves', ({ hasJoined }) => hasJoined);
    else if (output.type === 'storeId') this.checkId(output.ensemble);
    else if (output.type === 'apply') {
      const zxid = output.entries.at(-1)?.zxid ?? 0;
      // The initial history is committed by serving.
      if (epochOf(zxid) < this.before.epoch) return;
      const isAfterChange = zxid > (this.zab.configurations?.committed.configVersion ?? zxid);
      const { voters } = isAfterChange ? this.state : this.before;
      const holders = this.select(({ hasJoined, ackedZxid }) => hasJoined && ackedZxid >= zxid);
      if (!this.isMajority(holders, voters)) this.fail(`commits ${formatZxid(zxid)}`, holders);
    }
  }

  /** Applies the rules of amnesia.ts and membership-memory.ts. */
  private checkEpoch(action: string, hasAgreed: (connection: Connection) => boolean): void {
    const isFirstStart = this.zab.history.last === 0;
    const agreed = this.select(
      (it) => hasAgreed(it) && (isFirstStart || it.info.hasVote !== false),
    );
    const usesLists = !isFirstStart && this.zab.configurations?.isReconfigured !== true;
    const satisfies = (lists: readonly VoterList[] = []): boolean =>
      !usesLists || lists.every((it) => this.isMajority(agreed, parseVoterList(it) ?? undefined));
    const counted = agreed.filter(({ info }) => satisfies(info.rememberedVoters));
    if (!this.isMajority(counted) || !satisfies(this.before.lists)) this.fail(action, counted);
  }

  /** Applies the rules of leader/id-agreement.ts. */
  private checkId({ id, isSettled }: EnsembleId): void {
    const own = this.before.ensembleId;
    const reports = [own, ...this.select(() => true).map(({ info }) => info.ensemble)];
    if (reports.some((it) => it?.id === id && it.isSettled)) return;
    if (isSettled) {
      const holders = this.select(({ storedId }) => storedId === id);
      if (!this.isMajority(holders)) this.fail(`settles the id ${id}`, holders);
      return;
    }
    const latest = Math.max(...reports.map((it) => (it?.id === id ? it.epoch : 0)));
    const agreed = this.select(({ info }) => (info.ensemble?.epoch ?? 0) <= latest);
    if ((own?.epoch ?? 0) > latest || !this.isMajority(agreed))
      this.fail(`proposes the id ${id} instead of a later one`, agreed);
  }

  private select(isIncluded: (connection: Connection) => boolean): Connection[] {
    const { epoch } = this.before;
    return [...this.connections.values()].filter((it) => it.epoch === epoch && isIncluded(it));
  }

  /** Counts the leader too. */
  private isMajority(learners: readonly Connection[], voters = this.before.voters): boolean {
    const sids = [this.sid, ...learners.map(({ info }) => info.sid)];
    const won = voters.groups.filter(({ members, weight }) => {
      const present = members.filter((sid) => sids.includes(sid));
      return present.reduce((sum, sid) => sum + voters.weightOf(sid), 0) * 2 > weight;
    });
    return won.length * 2 > voters.groups.length;
  }

  private fail(action: string, learners: readonly Connection[]): never {
    const sids = learners.map(({ info }) => info.sid).join(', ') || 'none';
    throw new Violation(RULE, `board ${this.sid} ${action}; learners that count: ${sids}`);
  }
}
