/**
 * ZOOKEEPER-2872, 3642 and 5094. A synchronization is interrupted after each event in turn, the
 * learner synchronizes with another leader, and power fails with every possible prefix of the last
 * write on disk. No interruption may leave a hole or an extra transaction.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isNext } from '../../node/core/zab/history.ts';
import { LabCommands } from '../helpers/zab/zab-lab-commands.ts';

interface Case {
  readonly name: string;
  /**
   * The initial journals, in the transcript syntax of README.md. Servers 2 and 3 have the same
   * history, so 3 leads first. Server 1 is the learner under test.
   */
  readonly journals: readonly string[];
  readonly tree: string;
}

const CASES: readonly Case[] = [
  {
    name: 'DIFF',
    journals: [
      'journal 1: promise 1, epoch 1 from 0.0, 1.1',
      'journal 2: promise 1, epoch 1 from 0.0, 1.1-3',
      'journal 3: promise 1, epoch 1 from 0.0, 1.1-3',
    ],
    tree: '1.1-3',
  },
  {
    name: 'TRUNC',
    journals: [
      'journal 1: promise 1, epoch 1 from 0.0, 1.1-9',
      'journal 2: promise 2, epoch 1 from 0.0, 1.1-3, epoch 2 from 1.3, 2.1',
      'journal 3: promise 2, epoch 1 from 0.0, 1.1-3, epoch 2 from 1.3, 2.1',
    ],
    tree: '1.1-3 2.1',
  },
  {
    name: 'SNAP',
    journals: [
      'journal 1: promise 1, epoch 1 from 0.0, 1.1-2',
      'journal 2: promise 1, snapshot 1.4 of 1.1-4, epoch 1 from 1.4, 1.5-6, known 1.5',
      'journal 3: promise 1, snapshot 1.4 of 1.1-4, epoch 1 from 1.4, 1.5-6, known 1.5',
    ],
    tree: '1.1-6',
  },
  {
    name: 'SNAP over a longer history',
    journals: [
      'journal 1: promise 2, epoch 1 from 0.0, 1.1-2, epoch 2 from 1.2, 2.1-3',
      'journal 2: promise 3, snapshot 1.4 of 1.1-4, epoch 3 from 1.4, 3.1, known 1.4',
      'journal 3: promise 3, snapshot 1.4 of 1.1-4, epoch 3 from 1.4, 3.1, known 1.4',
    ],
    tree: '1.1-4 3.1',
  },
];

/** The number of events in an uninterrupted start of all three peers. */
function countEvents({ journals }: Case): number {
  const commands = start(journals);
  let events = 0;
  while (commands.run('next').length > 0) events += 1;
  commands.run('expect leader 3');
  commands.run('expect followers 1, 2');
  return events;
}

function start(journals: readonly string[]): LabCommands {
  const commands = new LabCommands();
  for (const command of ['ensemble 3 participants', ...journals, 'start 1, 2, 3']) {
    commands.run(command);
  }
  return commands;
}

/** Asserts that the journal's transactions have no hole, as real recovery would. */
function checkJournal(commands: LabCommands, sid: number): void {
  let last = 0;
  for (const record of commands.lab.node(sid).durable) {
    if (record.type === 'truncate') last = Math.min(last, record.zxid);
    if (record.type === 'snapshot') last = record.zxid;
    if (record.type !== 'txn') continue;
    assert.ok(isNext(last, record.zxid), `hole between ${last} and ${record.zxid}`);
    last = record.zxid;
  }
}

describe('a synchronization interrupted after any event', () => {
  for (const testCase of CASES) {
    const events = countEvents(testCase);

    it(`${testCase.name}: another leader synchronizes the learner, then power fails`, () => {
      assert.ok(events > 30, 'the schedule is long enough to be worth interrupting');
      for (let interruptAt = 1; interruptAt < events; interruptAt += 1) {
        for (const keptRecords of [0, 1, 2, 9]) {
          const commands = start(testCase.journals);
          commands.run(`next ${interruptAt}`);
          commands.run('crash 3');
          commands.run('wait 3000 ms');
          commands.run('expect one history');
          commands.run(`expect tree 1, 2 = ${testCase.tree}`);
          commands.run(`crash 1 keeping ${keptRecords}`);
          commands.run('crash 2');
          checkJournal(commands, 1);
          commands.run('start 1, 3');
          commands.run('wait 3000 ms');
          commands.run(`expect tree 1, 3 = ${testCase.tree}`);
          commands.run('expect one history');
        }
      }
    });

    it(`${testCase.name}: all peers lose power, with any prefix of the learner's last write`, () => {
      // If the epoch were durable before the history, server 1 would win the election against
      // server 2 with an incomplete history.
      for (let interruptAt = 1; interruptAt < events; interruptAt += 1) {
        for (const keptRecords of [0, 1, 2, 9]) {
          const commands = start(testCase.journals);
          commands.run(`next ${interruptAt}`);
          commands.run('crash 2, 3');
          commands.run(`crash 1 keeping ${keptRecords}`);
          checkJournal(commands, 1);
          commands.run('start 1, 2');
          commands.run('wait 3000 ms');
          commands.run(`expect tree 1, 2 = ${testCase.tree}`);
          commands.run('expect one history');
        }
      }
    });

    it(`${testCase.name}: the learner loses power with any prefix of its last write`, () => {
      for (let interruptAt = 1; interruptAt < events; interruptAt += 1) {
        for (const keptRecords of [0, 1, 2, 9]) {
          const commands = start(testCase.journals);
          commands.run(`next ${interruptAt}`);
          commands.run(`crash 1 keeping ${keptRecords}`);
          checkJournal(commands, 1);
          commands.run('start 1');
          commands.run('wait 3000 ms');
          commands.run(`expect tree 1, 2, 3 = ${testCase.tree}`);
          commands.run('expect one history');
        }
      }
    });

    it(`${testCase.name}: the learner recovers after its link breaks`, () => {
      for (let interruptAt = 1; interruptAt < events; interruptAt += 1) {
        const commands = start(testCase.journals);
        commands.run(`next ${interruptAt}`);
        commands.run('reset 1, 3');
        commands.run('wait 3000 ms');
        commands.run('expect leader 3');
        commands.run(`expect tree 1, 2, 3 = ${testCase.tree}`);
        commands.run('expect one history');
      }
    });
  }
});
