/** The keys of repair and automatic voters: defaults, and settings that cannot work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';

const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=board${sid}:2888:3888`);
const REQUIRED = ['reconfigEnabled=true', 'picket.cluster.tls=require', 'db.autocreate=false'];

function load(...lines: string[]) {
  const text = ['dataDir=/d', 'clientPort=2181', 'picket.cluster.keyFile=/key', ...lines].join(
    '\n',
  );
  const readText = (file: string) => (file === '/key' ? '0123456789abcdef'.repeat(4) : '1');
  return loadConfig(text, { file: 'zoo.cfg', readText, hostNames: [] }).config;
}

test('only the scrub is on by default', () => {
  const { repair, voters } = load(...SERVERS, ...REQUIRED);
  assert.deepEqual(repair, { isEnabled: false, scrubIntervalMs: 86_400_000 });
  assert.deepEqual(voters, { max: 0, isEligible: true, delayMs: 60_000 });
});

test('picket.voters names exactly the setting that is missing', () => {
  assert.equal(load(...SERVERS, ...REQUIRED, 'picket.voters=5').voters.max, 5);
  for (const missing of REQUIRED) {
    const others = REQUIRED.filter((it) => it !== missing);
    assert.throws(
      () => load(...SERVERS, ...others, 'picket.voters=3'),
      new RegExp(`also needs ${missing} \\(`),
    );
  }
  assert.throws(
    () => load(...SERVERS, ...REQUIRED, 'picket.voters=3', 'group.1=1:2:3'),
    /remove the group/,
  );
});

test('a standalone server accepts picket.repair, but not picket.voters', () => {
  assert.equal(load('picket.repair=true').repair.isEnabled, true);
  assert.throws(() => load('picket.voters=3'), /picket\.voters.*needs other servers/);
});

test('invalid values are refused with the valid ones', () => {
  assert.throws(() => load(...SERVERS, 'picket.voters=4'), /must be 3, 5 or off/);
  assert.throws(() => load('picket.scrub.intervalMs=24'), /at least 1000/);
  assert.throws(() => load('picket.voters.delayMs=60'), /from 1000 to/);
});
