/** Runs every transcript in test/scenario/transcripts and compares it line by line. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Output } from '../../node/core/zab/outputs.ts';
import { LabNode } from '../helpers/zab/zab-lab-node.ts';
import { findViolation } from '../helpers/zab/zab-lab-rules.ts';
import { parseZxid } from '../helpers/zab/zab-text.ts';
import { checkTranscript, rerun, transcriptNames } from '../helpers/zab/zab-transcript.ts';

describe('transcripts', () => {
  for (const name of transcriptNames()) it(name.replace(/\.txt$/, ''), () => checkTranscript(name));

  it('compare histories by position, even if the peers start with data', () => {
    const setup =
      'ensemble 3 participants\njournal 1, 2, 3: promise 1, epoch 1 from 0.0, 1.1, known 1.1';
    const writes = 'start 1, 2, 3\nrun\nwrite 3 a\nwrite 3 b\nrun\nexpect acknowledged 2.1=a 2.2=b';
    const restart = 'crash 1\nrun\nstart 1\nwait 1000 ms\nexpect tree 1 = 1.1 2.1=a 2.2=b';
    const commands = `${setup}\n${writes}\n${restart}\nexpect one history`;
    rerun(commands.replace(/^/gm, '> '));
  });

  it('fail on a violated durability rule, regardless of their expectations', () => {
    const node = new LabNode(1);
    const others = [node, new LabNode(2), new LabNode(3)];
    const isQuorum = (sids: ReadonlySet<number>): boolean => sids.size > 1;
    const zxid = parseZxid('1.1');
    const ack: Output = { type: 'send', link: 1, message: { type: 'ack', zxid } };
    const findViolationFor = (output: Output) => findViolation(node, output, others, isQuorum);
    assert.equal(findViolationFor(ack), 'ACK of 1.1, which is not on its disk');
    node.durable.push({ type: 'txn', zxid, txn: new Uint8Array(1) });
    assert.equal(findViolationFor(ack), null);
    const peer = { leading: {}, history: { acceptedEpoch: 2 } };
    Object.assign(node, { peer });
    const entries = [{ zxid, txn: new Uint8Array(1) }];
    const commits = 'commits 1.1, which only 1 has on disk';
    assert.equal(findViolationFor({ type: 'apply', entries }), commits);
    const message = { type: 'ackEpoch', lastZxid: zxid, currentEpoch: 1 } as const;
    const promise: Output = { type: 'send', link: 1, message };
    assert.equal(findViolationFor(promise), 'ACKEPOCH of 2, which is not durable');
  });

  it('fail when an expectation is not met', () => {
    const text = '> ensemble 3 participants\n> start 1\n> expect leader 1\n';
    assert.throws(() => rerun(text), /> expect leader 1/);
  });
});
