/**
 * Drives one Zab peer in tests: takes one input and returns all outputs as text, except log lines.
 */
import assert from 'node:assert/strict';
import type { ZabConfig } from '../../../node/core/zab/context.ts';
import { type Notification, PeerState } from '../../../node/core/zab/election/vote.ts';
import type { HistoryState } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { StoredMembership } from '../../../node/core/zab/journal-record.ts';
import type { Trailer, ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { ZabPeer } from '../../../node/core/zab/peer.ts';
import { voterListOf } from '../../../node/core/zab/voter-list.ts';
import { makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import { zabConfig } from './zab-config.ts';
import { entries, entry, outputText, parseZxid } from './zab-text.ts';

export interface DriverOptions {
  readonly sid?: number;
  readonly participants?: number;
  readonly observers?: number;
  /** The journal's transactions, such as `1.1-3 2.1`. */
  readonly log?: string;
  readonly base?: string;
  readonly committed?: string;
  readonly confirmed?: string;
  readonly acceptedEpoch?: number;
  readonly currentEpoch?: number;
  readonly ancestry?: HistoryState['ancestry'];
  /** Default: true. */
  readonly hasVote?: boolean;
  /** The tree may be corrupt, so a snapshot must replace it before the peer serves. */
  readonly mustResync?: boolean;
  /** The membership in the journal. */
  readonly members?: StoredMembership | null;
  /** Overrides for the default test configuration. */
  readonly config?: Partial<ZabConfig>;
}

export class PeerDriver {
  readonly peer: ZabPeer;
  readonly sid: number;
  private readonly participants: number;
  nowMs = 1000;
  protected hasStarted = false;
  /** The token of the last `append` or `installSnapshot` output. */
  lastToken = 0;
  /** The outputs of the last step. */
  outputs: readonly Output[] = [];

  constructor(options: DriverOptions = {}) {
    const { sid = 1, participants = 3, observers = 0 } = options;
    this.sid = sid;
    this.participants = participants;
    const config = { ...zabConfig({ sid, participants, observers }), ...options.config };
    // The peer has served before, with the same voter list.
    const voters = [voterListOf(config.verifier)];
    const { mustResync = false, members = null } = options;
    const stored = { mustResync, remembered: voters, members };
    this.peer = new ZabPeer(config, buildHistoryState(options), stored);
  }

  step(input: Input): string[] {
    const outputs = this.peer.step(this.nowMs, input);
    this.outputs = outputs;
    for (const output of outputs) {
      if (output.type === 'append' || output.type === 'installSnapshot') {
        this.lastToken = output.token;
      }
    }
    return outputs.filter((output) => output.type !== 'log').map(outputText);
  }

  start(): string[] {
    this.hasStarted = true;
    return this.step({ type: 'start' });
  }

  /** Advances time, then ticks. */
  advance(ms: number): string[] {
    this.nowMs += ms;
    return this.step({ type: 'tick', pausedMs: Math.max(0, this.nowMs - this.peer.deadlineMs) });
  }

  /** Advances time without a tick. */
  wait(ms: number): this {
    this.nowMs += ms;
    return this;
  }

  receiveVote(from: number, notification: Partial<Notification>): string[] {
    return this.step({ type: 'notification', from, notification: vote(notification) });
  }

  message(link: number, message: ZabMessage): string[] {
    return this.step({ type: 'message', link, message });
  }

  /** Completes the append with `token`, by default the newest. */
  durable(token = this.lastToken): string[] {
    return this.step({ type: 'durable', token });
  }

  propose(zxid: string): string[] {
    return this.step({ type: 'propose', ...entry(zxid) });
  }

  /**
   * A learner connects and sends FOLLOWERINFO (or OBSERVERINFO). `trailer` holds the extra fields
   * that Picket appends to the message.
   */
  connectLearner(
    link: number,
    sid: number,
    acceptedEpoch: number,
    isObserver = false,
    trailer: Trailer = {},
  ): string[] {
    const accepted = this.step({ type: 'linkAccepted', link });
    const message = { ...learnerInfo(sid, acceptedEpoch, isObserver), ...trailer };
    return [...accepted, ...this.message(link, message)];
  }

  ackEpoch(link: number, currentEpoch: number, last: string): string[] {
    return this.message(link, { type: 'ackEpoch', currentEpoch, lastZxid: parseZxid(last) });
  }

  ack(link: number, zxid: string): string[] {
    return this.message(link, { type: 'ack', zxid: parseZxid(zxid) });
  }

  /** All other participants vote for this peer, which is elected immediately. */
  elect(): string[] {
    this.start();
    const { history } = this.peer;
    const ownVote = { leader: this.sid, zxid: history.last, peerEpoch: history.currentEpoch };
    const outputs: string[] = [];
    for (let sid = 1; sid <= this.participants; sid += 1) {
      if (sid !== this.sid) outputs.push(...this.receiveVote(sid, ownVote));
    }
    assert.equal(this.peer.state, PeerState.leading);
    return outputs;
  }

  /**
   * Elects this peer and connects peer 2, until acceptedEpoch is durable and LEADERINFO is sent.
   */
  runDiscovery(
    followerAcceptedEpoch = this.peer.history.acceptedEpoch,
    trailer: Trailer = {},
  ): void {
    this.elect();
    this.connectLearner(20, 2, followerAcceptedEpoch, false, trailer);
    this.durable();
  }

  /** Establishes a new epoch, with peer 2 as a follower on link 20. */
  establish(trailer: Trailer = {}): void {
    this.runDiscovery(undefined, trailer);
    const { history } = this.peer;
    this.message(20, {
      type: 'ackEpoch',
      currentEpoch: history.currentEpoch,
      lastZxid: history.last,
    });
    this.durable();
    this.message(20, { type: 'ack', zxid: makeZxid(history.currentEpoch, 0) });
    assert.equal(this.peer.isServing, true);
  }

  /** Connects another learner, up to its ACK of NEWLEADER. */
  joinLearner(link: number, sid: number, last: Zxid, isObserver = false): void {
    const { epoch, history } = this.peer;
    this.connectLearner(link, sid, epoch - 1, isObserver);
    const currentEpoch = Math.min(epoch - 1, history.currentEpoch);
    this.message(link, { type: 'ackEpoch', currentEpoch, lastZxid: last });
    this.message(link, { type: 'ack', zxid: makeZxid(epoch, 0) });
  }
}

/** Drives a learner whose leader is peer 2, on link 5. */
export class LearnerDriver extends PeerDriver {
  /** The others report that peer 2 leads, so this peer dials it. */
  follow(): string[] {
    if (!this.hasStarted) this.start();
    const { history } = this.peer;
    const leaderVote = { leader: 2, zxid: history.last, peerEpoch: history.currentEpoch };
    this.receiveVote(3, { ...leaderVote, state: PeerState.following });
    const outputs = this.receiveVote(2, { ...leaderVote, state: PeerState.leading });
    assert.equal(this.peer.leaderSid, 2);
    return outputs;
  }

  connect(attempt = 1, link = 5): string[] {
    return this.step({ type: 'linkUp', attempt, link });
  }

  /** Delivers messages from the leader in order. Returns the outputs of the last one. */
  receive(...messages: readonly ZabMessage[]): string[] {
    let outputs: string[] = [];
    for (const message of messages) outputs = this.message(5, message);
    return outputs;
  }

  /** Runs up to ACKEPOCH in `epoch`. */
  promiseEpoch(epoch: number, trailer: Trailer = {}): string[] {
    this.follow();
    this.connect();
    this.receive({ ...leaderInfo(epoch), ...trailer });
    return this.durable();
  }

  /** Runs until the peer serves in `epoch`, after an empty DIFF. */
  startServing(epoch: number, trailer: Trailer = {}): string[] {
    this.promiseEpoch(epoch, trailer);
    const zxid = this.peer.history.last;
    this.receive({ type: 'diff', zxid }, newLeader(epoch));
    this.durable();
    const outputs = this.receive({ type: 'upToDate' });
    assert.equal(this.peer.isServing, true);
    return outputs;
  }
}

export function newLeader(epoch: number): ZabMessage {
  return { type: 'newLeader', epoch, config: 'version=0' };
}

export function leaderInfo(epoch: number) {
  return { type: 'leaderInfo', epoch, protocolVersion: 0x10000, boot: 'run of 2' } as const;
}

/** Parses `DIFF 1.6`, `TRUNC 1.6`, `PROPOSAL 1.6`, `COMMIT 1.6`, `INFORM 1.6` or `SNAP 1.6`. */
export function leaderMessage(text: string): ZabMessage {
  const [type = '', at = ''] = text.toLowerCase().split(' ');
  const zxid = parseZxid(at);
  switch (type) {
    case 'diff':
    case 'trunc':
    case 'commit':
      return { type, zxid };
    case 'snap':
      return { type, zxid, image: `tree ${at}` };
    case 'proposal':
    case 'inform':
      return { type, ...entry(zxid) };
    default:
      throw new Error(`unsupported leader message "${text}"`);
  }
}

/** The history for a log. Its last epoch is the default currentEpoch and acceptedEpoch. */
export function buildHistoryState(options: DriverOptions): HistoryState {
  const list = entries(options.log ?? '');
  const base = parseZxid(options.base ?? '0.0');
  const last = list.at(-1)?.zxid ?? base;
  const currentEpoch = options.currentEpoch ?? Math.floor(last / 2 ** 32);
  const committed = options.committed === undefined ? base : parseZxid(options.committed);
  return {
    acceptedEpoch: options.acceptedEpoch ?? currentEpoch,
    currentEpoch,
    ancestry: options.ancestry ?? [],
    committed,
    confirmed: options.confirmed === undefined ? committed : parseZxid(options.confirmed),
    base,
    entries: list,
    hasVote: options.hasVote ?? true,
  };
}

export function vote(notification: Partial<Notification>): Notification {
  return {
    state: PeerState.looking,
    leader: 1,
    zxid: 0,
    peerEpoch: 0,
    electionEpoch: 1,
    version: 2,
    config: 'version=0',
    ...notification,
  };
}

export function learnerInfo(sid: number, acceptedEpoch: number, isObserver = false) {
  return {
    type: 'learnerInfo',
    isObserver,
    acceptedEpoch,
    sid,
    protocolVersion: 0x10000,
    configVersion: 0,
    boot: `run of ${sid}`,
  } as const;
}
