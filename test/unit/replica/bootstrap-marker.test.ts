/** When a server that may have lost its data is granted a vote. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../node/config/load-config.ts';
import type { JournalRecord } from '../../../node/core/zab/journal-record.ts';
import {
  removeBootstrapMarker,
  withBootstrapVote,
} from '../../../node/replica/bootstrap-marker.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { buildHistoryState } from '../../helpers/zab/zab-driver.ts';

const ONE = 'server.1=a:2888:3888\n';
const THREE = `${ONE}server.2=b:2888:3888\nserver.3=c:2888:3888\n`;

/** Returns the records logged, and whether the server may vote. */
function bootstrap(servers: string, disk = new SimDisk(), hasVote = false) {
  const { config } = loadConfig(`dataDir=/data\nclientPort=2181\n${servers}`, {
    file: 'zoo.cfg',
    readText: (file) => (file === '/data/myid' ? '1' : undefined),
    hostNames: [],
  });
  const logged: JournalRecord[] = [];
  const log = (record: JournalRecord, _: number, done: () => void): void => {
    logged.push(record);
    done();
  };
  const history = withBootstrapVote(disk, config, {
    store: { log },
    history: buildHistoryState({ log: '1.1-3', hasVote }),
  });
  return { logged, hasVote: history.hasVote };
}

test('an ensemble member is not granted a vote by default', () => {
  assert.deepEqual(bootstrap(THREE), { logged: [], hasVote: false });
  assert.deepEqual(bootstrap(THREE, new SimDisk(), true), { logged: [], hasVote: true });
});

test('the only voter grants itself a vote', () => {
  for (const servers of ['', ONE]) {
    assert.deepEqual(bootstrap(servers), {
      logged: [{ type: 'vote', hasVote: true }],
      hasVote: true,
    });
    assert.deepEqual(bootstrap(servers, new SimDisk(), true), { logged: [], hasVote: true });
  }
});

test('the initialize file grants a vote until it is removed', () => {
  for (const hasVote of [false, true]) {
    const disk = new SimDisk();
    disk.makeDirectorySync('/data');
    disk.openSync('/data/initialize', 'create').closeSync();
    assert.equal(bootstrap(THREE, disk, hasVote).hasVote, true);
    assert.equal(bootstrap(THREE, disk).hasVote, true);
    removeBootstrapMarker(disk, '/data');
    assert.deepEqual(disk.listSync('/data'), []);
    assert.equal(bootstrap(THREE, disk).hasVote, false);
  }
});
