/** Which answers to pings confirm a renewal, and when a successor may begin. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CONFIG_PATH } from '../../../../node/core/tree/special-znodes.ts';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import { bytes, header } from '../../../helpers/tree/tree-driver.ts';
import { LearnerDriver, leaderMessage, PeerDriver } from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

function configText(sids: readonly number[], version: number): string {
  const lines = sids.map((sid) => `server.${sid}=h${sid}:1:2:participant`);
  return [...lines, `version=${version.toString(16)}`].join('\n');
}

/** Whether the learner's answer confirms the renewal. Learner N is on link N0. */
function confirms(driver: PeerDriver, sid: number, round: string): boolean {
  const outputs = driver.message(10 * sid, { type: 'ping', zxid: parseZxid(round), sessions: [] });
  return outputs.includes('sync 7 is done');
}

it('a renewal needs a ping that was sent after it, and waits for no proposal', () => {
  const driver = new PeerDriver({ log: '1.1' });
  driver.establish();
  driver.propose('2.1');
  driver.step({ type: 'confirm', token: 6, isLazy: false });
  assert.deepEqual(driver.step({ type: 'confirm', token: 7, isLazy: false }), []);
  assert.deepEqual([confirms(driver, 2, '2.1'), confirms(driver, 2, '2.2')], [false, true]);
});

it('while a reconfiguration is pending, a renewal needs a quorum of both configurations', () => {
  for (const sids of [
    [2, 4],
    [4, 2],
  ]) {
    const file = parseConfiguration(configText([1, 2, 3], 0)) ?? assert.fail();
    const config = { reconfigurable: file, verifier: file.verifier, configText: file.text };
    const driver = new PeerDriver({ log: '1.1', committed: '1.1', config });
    driver.establish();
    for (const sid of [4, 5]) driver.joinLearner(10 * sid, sid, parseZxid('1.1'));
    const zxid = parseZxid('2.1');
    const data = bytes(configText([1, 4, 5], zxid));
    const txn = { type: OpCode.reconfig, path: CONFIG_PATH, data, version: -1 };
    driver.step({ type: 'propose', zxid, txn: encodeTxn(new JuteWriter(), header(zxid), txn) });
    driver.step({ type: 'confirm', token: 7, isLazy: false });
    assert.deepEqual(
      sids.map((sid) => confirms(driver, sid, '2.1')),
      [false, true],
    );
  }
});

it("a follower's response without a ping has no round", () => {
  const driver = new LearnerDriver({ log: '1.1', config: { heartbeatMs: 100 } });
  driver.startServing(2, { heartbeatMs: 100, acceptsProgress: true });
  driver.receive(leaderMessage('PROPOSAL 2.1'));
  const outputs = driver.wait(160).receive(leaderMessage('PROPOSAL 2.2'));
  assert.deepEqual(
    outputs.filter((it) => it.includes('PING')),
    ['answer on 5: PING 0.0'],
  );
});

it("a successor answers pings, and does not begin without its leader's last message", () => {
  const driver = new LearnerDriver({ log: '1.1', committed: '1.1' });
  driver.startServing(2);
  driver.receive({ type: 'successor', sid: 1, epoch: 3 });
  driver.durable();
  const ping = { type: 'ping', zxid: parseZxid('2.1'), sessions: [] } as const;
  assert.deepEqual(driver.receive(ping), ['answer on 5: PING 2.1']);
  driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
  assert.equal(driver.peer.state, PeerState.looking);
});
