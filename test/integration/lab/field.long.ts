/** The scenarios for slow cards and weak links, with Picket and ZooKeeper. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, test } from 'node:test';
import { listOrEmpty, statOf } from '../../../node/common/formats/optional-files.ts';
import { apacheUnavailableReason } from '../../../node/tools/lab/boards/local/apache-server.ts';
import { boardFiles } from '../../../node/tools/lab/boards/local/board-files.ts';
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { runCourse, withVerdict } from '../../helpers/lab/lab-course.ts';
import { defineKillTests, localSubject, type Subject } from './killed/killed-runs.ts';

const VIRTUAL = ['--boards', 'virtual'];
const virtualMissing = virtualUnavailableReason();

function using(software: string): (text: string) => string {
  return (text) => `${text}software: ${software}\n`;
}

for (const name of ['busy-cards', 'wi-fi', 'slow-return']) {
  test(`${name} passes on process boards`, async () => {
    await runCourse(name, 'as expected');
  });

  test(`${name} passes on virtual boards`, { skip: virtualMissing ?? false }, async () => {
    await runCourse(name, 'as expected', undefined, VIRTUAL);
  });

  test(`${name} passes with ZooKeeper`, {
    skip: virtualMissing ?? apacheUnavailableReason() ?? false,
  }, async () => {
    // With 30 MB, Debian's 3.8.0 may start over until it runs out of memory (ZOOKEEPER-4394).
    const edit = (text: string): string => using('apache')(text.replace('to 30MB', 'to 3MB'));
    await runCourse(name, 'as expected', edit, VIRTUAL);
  });
}

test("busy-cards fails if only the leader's card is busy", async () => {
  const edit = (text: string): string => text.replace('cards of all boards', 'card of the leader');
  const run = await runCourse('busy-cards', 'broken', edit);
  assert.ok(withVerdict(run, 'broken').includes('no election takes place'));
  assert.match(run.html, /too busy to complete a flush/);
});

describe('the cleanup of busy virtual cards', { skip: virtualMissing ?? false }, () => {
  const subject: Subject = {
    ...localSubject('virtual'),
    lastingFault: 'keep the cards of all boards busy',
    isFaultActive: ({ runsDir }) =>
      listOrEmpty(runsDir).some((run) => statOf(boardFiles(path.join(runsDir, run), 3).imageSpeed)),
  };
  defineKillTests(subject, 'few');
});
