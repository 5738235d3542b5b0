/** When a leader is an old copy, and which configurations a server remembers. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import {
  decodeEnsembleReport,
  type EnsembleReport,
  encodeEnsembleReport,
  FINGERPRINTS_MAX,
} from '../../../../node/common/jute/ensemble-report.ts';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { ForkWatch } from '../../../../node/server/runtime/fork-watch.ts';
import { Lineage } from '../../../../node/server/runtime/lineage.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { PeerDriver, vote } from '../../../helpers/zab/zab-driver.ts';

const OTHER = '3aaaaaaaaaaa';

test('a leader that was replaced unnoticed is no old copy, because nobody follows it', () => {
  const { driver, report, answerPing, stops } = leadThree();
  report('3:4:5');
  assert.equal(stops.length, 0);
  driver.step({ type: 'linkDown', link: 20, reason: 'closed' });
  answerPing();
  assert.equal(stops.length, 0);
});

test('a leader stops only without a quorum of an authenticated descendant', () => {
  for (const [voters, isDescendant, isAuthenticated, count] of [
    ['3:4:5', true, true, 1],
    ['1:2:3:4:5', true, true, 1],
    ['1:2:4', true, true, 0],
    ['3:4:5', false, true, 0],
    ['3:4:5', true, false, 0],
  ] as const) {
    const { report, answerPing, stops } = leadThree(isAuthenticated);
    report(voters, isDescendant);
    answerPing();
    assert.equal(stops.length, count, `${voters} ${isDescendant} ${isAuthenticated}`);
  }
});

test('a held vote is not trusted for its address once its sender has been removed', () => {
  for (const [members, trustsByAddress, isTrusted] of [
    [[1, 2, 3], true, false],
    [[1, 2, 4], true, true],
    [[1, 2, 3], false, true],
  ] as const) {
    const { peer } = new PeerDriver({ config: { reconfigurable: configuration([1, 2, 3], 0) } });
    peer.configurations?.adopt(configuration([1, 2, 3, 4], 1).text);
    const inputs: unknown[] = [];
    const probes: ((report: null) => void)[] = [];
    const watch = new ForkWatch({
      ...optionsFor(peer),
      trustsByAddress,
      probe: { askWith: (_sid, _fields, done) => probes.push(done), askStranger: () => undefined },
      step: (input) => inputs.push(input),
    });
    const own = watch.configuration;
    watch.record(reportOf({ ...own, fingerprints: [OTHER, ...own.fingerprints] }));
    const notification = vote({ boot: 'b'.repeat(32), config: configuration([4], 3).text });
    const input = { type: 'notification', from: 4, notification, isTrusted: true } as const;
    watch.screen(input);
    assert.equal(inputs.length, 0);
    peer.configurations?.adopt(configuration(members, 2).text);
    probes[0]?.(null);
    assert.deepEqual(inputs, [{ ...input, isTrusted }]);
  }
});

test("a server stores another one's lineage only after its repair is granted", (t) => {
  const { options } = leadThree();
  const open = t.mock.method(options.disk, 'open');
  let isWaiting = true;
  const watch = new ForkWatch({ ...options, isWaitingForRepair: () => isWaiting, step: () => {} });
  const own = watch.configuration;
  const report = reportOf({ ...own, fingerprints: [OTHER, ...own.fingerprints] });
  watch.record(report);
  assert.equal(open.mock.callCount(), 0);
  isWaiting = false;
  watch.record(report);
  assert.equal(open.mock.callCount(), 1);
});

test('the lineage keeps the smallest configurations across a restart', async () => {
  const { driver, options } = leadThree();
  const { configurations } = driver.peer;
  assert.ok(configurations);
  const lineage = new Lineage(options);
  let alone = '';
  for (let counter = 1; counter < 100; counter += 1) {
    configurations.propose(configuration(counter === 5 ? [1] : [1, 2, 3], counter));
    lineage.extend();
    configurations.commitTo(configurations.latest.configVersion);
    if (counter === 5) alone = lineage.own;
  }
  const { ancestry } = lineage;
  assert.equal(ancestry.fingerprints.length, FINGERPRINTS_MAX);
  assert.ok(ancestry.fingerprints.includes(alone));
  assert.deepEqual(ancestry.soleVoters, [{ sid: 1, host: 'board1', port: 3888 }]);
  const file = path.join(options.dataDir, 'lineage');
  await eventually(
    'the file',
    () => fs.existsSync(file) && fs.readFileSync(file).includes(lineage.own),
  );
  assert.deepEqual(new Lineage(options).ancestry, ancestry);
  const report = reportOf({ ...ancestry, voters: '1:2:3', leader: 1 });
  assert.deepEqual(decodeEnsembleReport(encodeEnsembleReport(report)), report);

  const text = fs.readFileSync(file, 'utf8');
  for (const damaged of ['{"fingerprints":[\0', text.replace(alone, OTHER)]) {
    fs.writeFileSync(file, damaged);
    assert.deepEqual(new Lineage(options).ancestry.fingerprints, [lineage.own]);
  }
});

test('a stored lineage keeps its format and its fingerprints', () => {
  const { driver, options } = leadThree();
  const { configurations } = driver.peer;
  assert.ok(configurations);
  const first = new Lineage(options).own;
  configurations.propose(configuration([1, 2], 1));
  configurations.commitTo(configurations.latest.configVersion);
  const lineage = new Lineage({
    ...options,
    dataDir: path.join(REPO_DIR, 'test/fixtures/lineage'),
  });
  assert.deepEqual(lineage.ancestry, {
    fingerprints: ['1aaaaaaaaaaa', first, lineage.own],
    soleVoters: [{ sid: 1, host: 'board1', port: 3888 }],
  });
});

/** Server 1 leads, and server 2 follows it. */
function leadThree(isAuthenticated = true) {
  const driver = new PeerDriver({ config: { reconfigurable: configuration([1, 2, 3], 0) } });
  driver.establish();
  const stops: unknown[] = [];
  let ping: ZabMessage | undefined;
  const options = optionsFor(driver.peer);
  const watch: ForkWatch = new ForkWatch({
    ...options,
    isAuthenticated,
    onOldCopy: (succession) => stops.push(succession),
    step: (input) => {
      driver.step(input);
      execute();
    },
  });
  const execute = (): void => {
    for (const output of driver.outputs) {
      if (output.type === 'syncDone') watch.syncDone(output.token);
      if (output.type === 'send' && output.message.type === 'ping') ping = output.message;
    }
  };
  const report = (voters: string, isDescendant = true): void => {
    const fingerprints = [...(isDescendant ? watch.configuration.fingerprints : []), OTHER];
    watch.record(reportOf({ fingerprints, soleVoters: [], voters, leader: 4 }));
  };
  const answerPing = (): void => {
    if (ping === undefined) return;
    driver.message(20, ping);
    execute();
  };
  return { driver, options, report, answerPing, stops };
}

function optionsFor(zab: PeerDriver['peer']) {
  const dataDir = tempDir();
  return {
    zab,
    disk: new OsDisk(),
    dataDir,
    config: { sid: 1, dataDir },
    clock: systemClock,
    isAuthenticated: true,
    trustsByAddress: true,
    isWaitingForRepair: () => false,
    probe: undefined,
    boards: { view: () => ({ askedSid: 1, leaderSid: 1, boards: [], mayFail: 0 }) },
    onReport: () => undefined,
    onOldCopy: () => undefined,
    onStorageFailed: assert.fail,
  };
}

function reportOf(configuration: NonNullable<EnsembleReport['configuration']>): EnsembleReport {
  const ensemble = { id: 'a'.repeat(16), isSettled: true, epoch: 1 };
  const state = { isServing: true, hasServed: true, listsReceiver: true };
  return { from: 4, to: 1, boot: 'b'.repeat(32), ensemble, ...state, configuration };
}

function configuration(sids: readonly number[], counter: number) {
  const lines = sids.map((sid) => `server.${sid}=board${sid}:2888:3888:participant`);
  const version = counter === 0 ? 0 : 2 ** 32 + counter;
  const parsed = parseConfiguration([...lines, `version=${version.toString(16)}`].join('\n'));
  assert.ok(parsed);
  return parsed;
}
