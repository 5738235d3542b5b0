/** When `picket restore --manage-services` goes ahead, and with which members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerConfig } from '../../../../node/common/config/peer-config.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import {
  chooseFounders,
  findOldQuorum,
  withBackupMembers,
} from '../../../../node/tools/cli/backup/restore-plan.ts';
import type {
  KnownMembers,
  Responses,
  Survivor,
} from '../../../../node/tools/cli/recover/survey.ts';

const [OLD_ID, NEW_ID] = ['a'.repeat(16), 'b'.repeat(16)];

/** Servers above 3 are observers. */
function membersOf(size: number, host = 'board') {
  const lines = Array.from({ length: size }, (_, i) => i + 1).map(
    (sid) => `server.${sid}=${host}${sid}:2888:3888${sid > 3 ? ':observer' : ''}`,
  );
  return parseConfiguration([...lines, 'version=100000009'].join('\n')) ?? assert.fail();
}

function knownOf(size: number, version = 9): KnownMembers {
  const inForce = membersOf(size);
  return { inForce, servers: inForce.servers, onlyInFile: [], version, lists: ['1:2:3'] };
}

function responsesOf(refusingSids: number[], ...running: Partial<Survivor>[]): Responses {
  const data = { sid: 0, ensembleId: OLD_ID, epoch: 1, zxid: 9, isDiverged: false, hasVote: true };
  const survivors = running.map((it) => ({
    ...{ ...data, hasLeader: false, version: 9, lists: ['1:2:3'] },
    ...it,
  }));
  return { survivors, opaque: [], refusingSids, lookupErrors: new Map(), outsiders: [] };
}

test('the old ensemble counts as able to serve until a quorum is known to be stopped', () => {
  const obstacleOf = (...args: Parameters<typeof responsesOf>) =>
    findOldQuorum(1, knownOf(5), responsesOf(...args), [OLD_ID], NEW_ID) ?? 'none';
  assert.match(obstacleOf([4, 5]), /could serve on servers 2 and 3/);
  assert.equal(obstacleOf([2], { sid: 3 }), 'none');
  assert.equal(obstacleOf([], { sid: 2, ensembleId: NEW_ID }), 'none');
  // Standbys have replaced the stopped voters.
  assert.match(obstacleOf([2, 3], { sid: 4, hasLeader: true }), /serves on server 4/);
  const swapped = { sid: 4, version: 10, lists: ['3:4:5'] };
  assert.match(obstacleOf([2, 3], swapped), /could serve on servers 4 and 5/);
});

test('the founders include a quorum of the old voters, all of them stopped', () => {
  assert.deepEqual(chooseFounders(1, knownOf(5), responsesOf([3, 4])), [1, 3]);
  assert.equal(chooseFounders(1, knownOf(5), responsesOf([4, 5], { sid: 2 })), null);
  assert.equal(chooseFounders(4, knownOf(5), responsesOf([1, 5])), null);
  assert.deepEqual(chooseFounders(4, knownOf(5), responsesOf([1, 2, 3])), [4, 1, 2]);
});

test("a board without data takes the backup's members only if they extend its own", () => {
  const config = { reconfigEnabled: true } as PeerConfig;
  const sizeWith = (inBackup: ReturnType<typeof membersOf>) =>
    withBackupMembers(config, knownOf(2, 0), inBackup, false).servers.length;
  assert.deepEqual([membersOf(5), membersOf(1), membersOf(5, 'other')].map(sizeWith), [5, 2, 2]);
});
