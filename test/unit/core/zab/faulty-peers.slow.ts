/**
 * No message from another server breaks an invariant. One peer runs through several terms as leader
 * and learner, while the others mix random messages into the protocol.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { Input } from '../../../../node/core/zab/inputs.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { epochOf, makeZxid, type Zxid } from '../../../../node/core/zxid.ts';
import { EMPTY_STATE, Fold } from '../../../../node/storage/log/journal/fold.ts';
import {
  leaderInfo,
  learnerInfo,
  newLeader,
  PeerDriver,
  vote,
} from '../../../helpers/zab/zab-driver.ts';
import { entry } from '../../../helpers/zab/zab-text.ts';

const { PICKET_ZAB_SEEDS } = process.env;
const SEEDS = Number(PICKET_ZAB_SEEDS ?? 1000);
const TERMS = 6;

class FaultyPeers {
  commits = 0;
  readonly inputs: Input[] = [];
  private readonly prng: Prng;
  private readonly peer;
  private readonly journal = new Fold(EMPTY_STATE);
  /** Disk operations and dials that have not completed yet. */
  private readonly completions: Input[] = [];
  private link = 0;
  private round = 0;
  private nowMs = 0;

  constructor(seed: number) {
    this.prng = new Prng(seed);
    const config = { newEnsembleId: '1'.repeat(16) };
    this.peer = new PeerDriver({ hasVote: !this.prng.oneIn(8), config }).peer;
  }

  run(): void {
    this.step({ type: 'start' });
    for (let term = 0; term < TERMS; term += 1) {
      if (this.prng.oneIn(2)) this.lead();
      else this.follow();
      this.step({ type: 'resign', reason: 'next term' });
    }
  }

  private lead(): void {
    const { peer, prng } = this;
    const { acceptedEpoch, currentEpoch, last: lastZxid } = peer.history;
    this.elect(1, PeerState.looking, PeerState.looking);
    for (const sid of [2, 3]) {
      this.step({ type: 'linkAccepted', link: ++this.link });
      this.send({ ...learnerInfo(sid, acceptedEpoch), supportsTransfer: true, ensemble: null });
      this.send({ type: 'ackEpoch', currentEpoch, lastZxid });
      this.send({ type: 'ack', zxid: makeZxid(peer.epoch, 0) });
      this.broadcast();
    }
    if (prng.oneIn(2))
      this.step({ type: 'transferLeadership', cause: 'request', reason: 'asked', untilMs: 0 });
    this.send({ type: 'ack', zxid: makeZxid(peer.history.acceptedEpoch, 0) });
    this.broadcast();
  }

  private broadcast(): void {
    const { peer, prng } = this;
    for (let count = 0; count < 3 && peer.leading?.isServing === true; count += 1) {
      const zxid = peer.nextZxid() ?? 0;
      this.step({ type: 'propose', ...entry(zxid) });
      if (prng.oneIn(4)) this.step({ type: 'sync', token: zxid });
      this.send({ type: 'ack', zxid: prng.oneIn(4) ? this.randomZxid() : zxid });
    }
  }

  private follow(): void {
    const { peer, prng } = this;
    const epoch = peer.history.acceptedEpoch + prng.below(3);
    this.elect(2, PeerState.leading, PeerState.following);
    this.nowMs += 200;
    this.step({ type: 'tick' });
    this.complete();
    this.send(leaderInfo(epoch));
    const start = prng.oneIn(4) ? this.randomZxid() : peer.history.last;
    this.send({ type: prng.pick(['diff', 'trunc', 'snap'] as const), zxid: start, image: null });
    this.send(newLeader(epoch));
    this.send({ type: 'upToDate' });
    const zxid = Math.max(peer.history.last, makeZxid(epoch, 0)) + 1;
    this.send({ type: 'proposal', ...entry(zxid) });
    if (peer.history.canCommit(zxid, false)) this.send({ type: 'commit', zxid });
    this.send({ type: 'successor', sid: 1 + prng.below(4), epoch: epoch + 1 });
    const link = ++this.link;
    this.step({ type: 'linkAccepted', link });
    this.step({ type: 'message', link, message: learnerInfo(3, epoch + 1) });
    for (const old of [link - 1, link - 2]) this.send({ type: 'succeed', zxid }, old);
    this.broadcast();
  }

  private elect(leader: number, ...states: PeerState[]): void {
    const { last: zxid, currentEpoch: peerEpoch } = this.peer.history;
    this.round += 100;
    for (const [index, state] of states.entries()) {
      const notification = vote({ leader, zxid, peerEpoch, state, electionEpoch: this.round });
      this.step({ type: 'notification', from: 2 + index, notification });
    }
  }

  private send(message: ZabMessage, link = this.link): void {
    while (this.prng.oneIn(6)) this.step({ type: 'message', link, message: this.randomMessage() });
    this.step({ type: 'message', link, message });
    this.complete();
  }

  private complete(): void {
    while (!this.prng.oneIn(8)) {
      const [input] = this.completions.splice(this.prng.oneIn(3) ? -1 : 0, 1);
      if (input === undefined) return;
      this.step(input);
    }
  }

  private step(input: Input): void {
    const { completions, journal } = this;
    this.inputs.push(input);
    for (const output of this.peer.step(this.nowMs, input)) {
      if (output.type === 'apply') this.commits += 1;
      else if (output.type === 'storeId') completions.push({ ...output, type: 'idStored' });
      else if (output.type === 'installSnapshot')
        completions.push({ type: 'snapshotInstalled', token: output.token });
      else if (output.type === 'dial')
        completions.push({ ...output, type: 'linkUp', link: ++this.link });
      else if (output.type === 'append') {
        for (const record of output.records) {
          assert.equal(journal.problem(record), null);
          journal.apply(record);
        }
        journal.commit(output.committed);
        completions.push({ type: 'durable', token: output.token });
      }
    }
  }

  private randomZxid(): Zxid {
    const { peer, prng } = this;
    if (prng.oneIn(3)) return peer.history.last + prng.below(3) - 1;
    return makeZxid(Math.max(0, peer.history.acceptedEpoch + prng.below(5) - 2), prng.below(3));
  }

  private randomMessage(): ZabMessage {
    const { prng } = this;
    const zxid = this.randomZxid();
    const epoch = Math.max(0, epochOf(this.randomZxid()));
    const sid = prng.below(5);
    return prng.pick<ZabMessage>([
      { type: prng.pick(['ack', 'commit', 'succeed'] as const), zxid },
      { type: prng.pick(['diff', 'trunc', 'snap'] as const), zxid, image: null },
      { type: prng.pick(['proposal', 'inform'] as const), ...entry(Math.max(0, zxid)) },
      { type: 'ackEpoch', currentEpoch: epoch - 1, lastZxid: zxid },
      { type: 'ping', zxid, sessions: [] },
      { type: 'successor', sid, epoch },
      { type: 'ensemble', ensemble: { id: `${sid}`.repeat(16), epoch, isSettled: prng.oneIn(2) } },
      { type: 'upToDate' },
      { ...leaderInfo(epoch), acknowledged: zxid },
      { ...learnerInfo(sid, epoch, prng.oneIn(2)), hasVote: prng.oneIn(2) },
      newLeader(epoch),
    ]);
  }
}

test('wrong, repeated and early messages break no invariant', () => {
  let commits = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const peers = new FaultyPeers(seed);
    try {
      peers.run();
    } catch (cause) {
      const inputs = peers.inputs.slice(-12).map((input) => JSON.stringify(input));
      throw new Error(`seed ${seed} fails after:\n${inputs.join('\n')}`, { cause });
    }
    commits += peers.commits;
  }
  assert.ok(commits > SEEDS, `only ${commits} commits`);
});
