/** The decisions of `picket recover`, its edits of zoo.cfg, and its stored formats. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { readOrigin } from '../../../../node/storage/replica/ensemble-file.ts';
import { readPlan } from '../../../../node/tools/cli/recover/apply-plan.ts';
import { planEdits, validateEdits } from '../../../../node/tools/cli/recover/config-edit.ts';
import { confirm } from '../../../../node/tools/cli/recover/confirmation.ts';
import {
  type Decision,
  decide,
  type Situation,
} from '../../../../node/tools/cli/recover/decision.ts';
import type { Survivor } from '../../../../node/tools/cli/recover/survey.ts';
import { writeEdit } from '../../../../node/tools/management/board/config-editor.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const [OLD_ID, NEW_ID] = ['a'.repeat(16), 'b'.repeat(16)];
const FIXTURE = path.join(REPO_DIR, 'test/fixtures/recovery');
const EMPTY = { ensembleId: null, epoch: 0, zxid: 0, hasVote: false };
const ZXID = makeZxid(2, 9);

function membersOf(sids: number[], observer = -1) {
  const lineOf = (sid: number) =>
    `server.${sid}=board${sid}:2888:3888${sid === observer ? ':observer' : ''}`;
  return parseConfiguration(sids.map(lineOf).join('\n')) ?? assert.fail();
}

/** Decides on the first of `servers`, in an ensemble of `size`. */
function decideFor(
  size: number,
  servers: (Partial<Survivor> & { sid: number })[],
  { observer = -1, opaque = [] as Situation['opaque'], version = 0, outsider = {} } = {},
): Decision {
  const sids = Array.from({ length: size }, (_, i) => i + 1);
  const inForce = membersOf(sids, observer);
  const lists = [sids.filter((sid) => sid !== observer).join(':')];
  const data = { ensembleId: OLD_ID, epoch: 2, zxid: ZXID, isDiverged: false, hasVote: true };
  const defaults = { ...data, hasLeader: false, version, lists };
  const [own = assert.fail(), ...survivors] = servers.map((it) => ({ ...defaults, ...it }));
  const known = { inForce, servers: inForce.servers, onlyInFile: [], version, lists };
  // By default, a server that was removed and still runs.
  const outsiders = [{ ...defaults, sid: 9, ...outsider }];
  return decide(
    { own, survivors, opaque, refusingSids: [], lookupErrors: new Map(), outsiders, known },
    NEW_ID,
  );
}

function reasonOf(decision: Decision): string {
  return decision.kind === 'refuse' ? decision.reason : assert.fail(decision.kind);
}

function accepted(decision: Decision) {
  return decision.kind === 'recover' ? decision : assert.fail(JSON.stringify(decision));
}

function recovered(sid: number, isPending = true) {
  const origin = { previousIds: [OLD_ID], zxid: ZXID, founders: [1, 2] };
  const recovery = { ...origin, isPending, members: membersOf([1, 2, 3]).text };
  return { sid, ensembleId: NEW_ID, recovery, hasLeader: !isPending };
}

test('nothing is recovered while a quorum answers, counting the stopped local server', () => {
  assert.match(reasonOf(decideFor(3, [{ sid: 1 }, { sid: 2 }])), /enough for a quorum/);
  assert.match(reasonOf(decideFor(5, [{ sid: 1 }, { sid: 2, hasLeader: true }])), /has a leader/);
  const zooKeeper = (hasLeader: boolean) => ({ opaque: [{ sid: 2, hasLeader }] });
  assert.match(reasonOf(decideFor(5, [{ sid: 1 }], zooKeeper(true))), /has a leader/);
  assert.match(reasonOf(decideFor(5, [{ sid: 1 }], zooKeeper(false))), /does not report its data/);
});

test('nothing is recovered while servers answer that this one does not know as members', () => {
  const decideWith = (outsider: Partial<Survivor>) => decideFor(3, [{ sid: 1 }], { outsider });
  for (const outsider of [{ hasLeader: true }, { version: ZXID }, recovered(9, false), { sid: 2 }])
    assert.match(reasonOf(decideWith(outsider)), /does not know it as a member/);
  accepted(decideWith({ hasLeader: true, ensembleId: NEW_ID }));
});

test('the source has the highest epoch, then the highest zxid, of the usable data', () => {
  const isSource = (other: Partial<Survivor>): boolean =>
    decideFor(5, [{ sid: 1 }, { sid: 2, ...other }]).kind === 'recover';
  assert.equal(isSource({}), true);
  assert.equal(isSource({ zxid: ZXID + 1 }), false);
  assert.equal(isSource({ epoch: 3, zxid: ZXID - 1 }), false);
  assert.equal(isSource({ epoch: 1, zxid: ZXID + 1 }), true);
  assert.equal(isSource({ epoch: 3, isDiverged: true }), true);
  assert.equal(isSource({ epoch: 3, ensembleId: null }), true);
  assert.match(reasonOf(decideFor(3, [{ sid: 1, ...EMPTY }])), /usable data/);
  const foreign = { sid: 2, ensembleId: NEW_ID };
  assert.match(reasonOf(decideFor(5, [{ sid: 1 }, foreign])), /different ensembles/);
  const informed = { sid: 2, version: ZXID };
  assert.match(reasonOf(decideFor(5, [{ sid: 1 }, informed])), /more recent list/);
});

test("a known successor's writes count as lost, even if every old quorum has a survivor", () => {
  const successor = { ensembleId: NEW_ID, epoch: 1002, reportedBy: '4', listsThisServer: false };
  const survivors = (own: Partial<Survivor>) => [
    { sid: 1, hasVote: false, ...own },
    { sid: 2 },
    { sid: 3 },
  ];
  assert.equal(accepted(decideFor(4, survivors({}))).plan.keepsSessions, true);
  assert.equal(accepted(decideFor(4, survivors({ successor }))).plan.keepsSessions, undefined);
});

test('a freshly restored server is no part of the old quorum', () => {
  const restored = { sid: 3, ensembleId: null, isRestored: true };
  for (const servers of [
    [{ sid: 1 }, restored],
    [restored, { sid: 1 }],
  ])
    assert.match(reasonOf(decideFor(3, servers)), /set-aside on server 3/);
});

test('the founders are the smallest quorum with the source, and empty servers come last', () => {
  const servers = [{ sid: 5 }, ...[1, 2, 3].map((sid) => ({ sid, ...EMPTY })), { sid: 4 }];
  const { plan, missing } = accepted(decideFor(5, servers));
  assert.deepEqual([plan.origin.founders, missing], [[5, 4, 1], []]);
});

test('an observer can be the source, and a reconfigured list gets a higher version', () => {
  const { plan, missing } = accepted(decideFor(4, [{ sid: 4 }], { observer: 4, version: ZXID }));
  assert.equal(plan.members, 'server.4=board4:2888:3888:participant\nversion=3ea00000001');
  assert.deepEqual(
    missing.map(({ name }) => name),
    ['board1', 'board2', 'board3'],
  );
});

test('writes may be lost only if the lost servers were a quorum', () => {
  assert.equal(accepted(decideFor(4, [{ sid: 1 }, { sid: 2 }])).mayLoseWrites, false);
  assert.equal(accepted(decideFor(4, [{ sid: 1 }, { sid: 2, ...EMPTY }])).mayLoseWrites, true);
});

test('another survivor joins the recovered one, and gets a vote only before it has served', () => {
  const foundersOf = (...servers: Parameters<typeof decideFor>[1]) =>
    accepted(decideFor(7, servers)).plan.origin.founders;
  assert.deepEqual(foundersOf({ sid: 2 }, recovered(1)), [1, 2]);
  assert.deepEqual(foundersOf({ sid: 2, ...EMPTY }, recovered(1, false)), [1]);
  assert.match(reasonOf(decideFor(7, [{ sid: 3 }, recovered(2)])), /server 1 .* does not answer/);
  assert.match(reasonOf(decideFor(7, [{ sid: 4 }, recovered(1)])), /without this server/);
  const electing = [
    { sid: 3, ...EMPTY },
    { ...recovered(1, false), hasLeader: false },
    recovered(2),
  ];
  assert.match(reasonOf(decideFor(7, electing)), /electing a leader/);
  const waiting = { sid: 3, lists: ['1:2:3:4:5:6:7'] };
  assert.equal(decideFor(3, [recovered(1), { sid: 2 }, waiting]).kind, 'done');
  assert.deepEqual(accepted(decideFor(3, [recovered(1), waiting])).plan.origin.founders, [1, 3]);
});

test('without a terminal, the flags must name exactly the missing boards', async () => {
  const missing = [2, 3].map((sid) => ({ sid, name: `board${sid}` }));
  const check = (off: string[]) => confirm(missing, { off, yes: true });
  assert.equal(await check(['BOARD3', 'board2']), null);
  assert.match((await check(['board2'])) ?? '', /--off '?board2,board3'? --yes/);
  assert.match((await check(['board1', 'board2', 'board3'])) ?? '', /board1 is not a missing/);
});

test('the plan and the origin of version 0.3.0 are readable', () => {
  const { plan } = accepted(decideFor(5, [{ sid: 1 }, { sid: 2 }]));
  assert.deepEqual(readPlan(FIXTURE), plan);
  assert.deepEqual(readOrigin(new OsDisk(), FIXTURE), { id: NEW_ID, ...plan.origin });
});

/** Returns the directory, after leaving only server 1 in its zoo.cfg. */
function shrink(write: (dir: string) => void): string {
  const dir = tempDir();
  fs.writeFileSync(path.join(dir, 'myid'), '1\n');
  write(dir);
  const load = () => loadConfigFile(path.join(dir, 'zoo.cfg')).config;
  const edits = planEdits(load(), membersOf([1]));
  validateEdits(load(), edits);
  for (const edit of edits) writeEdit(edit);
  const { mode, servers, isObserver } = load();
  assert.deepEqual([mode, servers.length, isObserver], ['replicated', 1, false]);
  assert.deepEqual(planEdits(load(), membersOf([1])), []);
  return dir;
}

test('zoo.cfg keeps its other lines, line ends, mode and encoding', () => {
  const lines = [
    ...['# Rack 1', 'clientPort=2181', 'peerType=observer', 'server.1=0.0.0.0:2888:3888:observer'],
    ...['server.2 board2:\\', '  2888:3888', 'server.3=board3:2888:3888', 'group.1=2:3'],
    ...['picket.domain.1=rack=a', 'picket.domain.2=rack=b'],
  ];
  const dir = shrink((dir) => {
    const text = `\ufeff${[`dataDir=${dir}`, ...lines].join('\r\n')}`;
    fs.writeFileSync(path.join(dir, 'zoo.cfg'), text, { encoding: 'utf16le', mode: 0o640 });
  });
  const file = path.join(dir, 'zoo.cfg');
  const kept = fs.readFileSync(file, 'utf16le').split('\r\n').slice(1);
  assert.deepEqual(
    kept.filter((line) => !/^(# Before|# Added|$)/.test(line)),
    [
      ...['# Rack 1', 'clientPort=2181', 'picket.domain.1=rack=a', 'standaloneEnabled=false'],
      'server.1=0.0.0.0:2888:3888:participant',
    ],
  );
  assert.equal(fs.statSync(file).mode & 0o777, 0o640);
});

test('server lines are edited in the dynamicConfigFile', () => {
  shrink((dir) => {
    const dynamic = path.join(dir, 'zoo.cfg.dynamic');
    fs.writeFileSync(dynamic, membersOf([1, 2, 3]).text);
    const text = `dataDir=${dir}\nclientPort=2181\ndynamicConfigFile=${dynamic}\n`;
    fs.writeFileSync(path.join(dir, 'zoo.cfg'), text);
  });
});

test('an old copy is never the source, although its epoch is higher', () => {
  const image = { sid: 1, epoch: 7, isOldCopy: true };
  assert.match(reasonOf(decideFor(5, [{ sid: 2 }, image])), /server 1 is an old copy. Stop/);
  const successor = { ensembleId: OLD_ID, epoch: 1, reportedBy: '2', listsThisServer: true };
  const stopped = { sid: 1, epoch: 7, successor: { ...successor, isOldCopy: true } };
  for (const own of [image, stopped])
    assert.match(reasonOf(decideFor(5, [own, { sid: 2 }])), /this server's data is an old copy/);
});

test('a returning server does not join under an id that another board has got', () => {
  const decideWith = (host: string): Decision => {
    const source = recovered(1, false);
    const members = `server.1=board1:2888:3888\nserver.3=${host}:2888:3888\nversion=3eb00000005`;
    return decideFor(3, [{ sid: 3 }, { ...source, recovery: { ...source.recovery, members } }]);
  };
  accepted(decideWith('board3'));
  assert.match(reasonOf(decideWith('board4')), /id 3 now belongs to the server at board4/);
});
