/** `picket.leader.prefer`: its syntax, and the check that its domain has a voter. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { checkFile, isRefusedIfNew } from '../../../../node/tools/management/checks/judge.ts';

const KEY = 'picket.leader.prefer';
const SERVERS = [1, 2, 3, 4].map(
  (it) => `server.${it}=h${it}:2888:3888${it === 4 ? ':observer' : ''}`,
);
const SITES = ['home', 'away', 'away', 'cloud'].map(
  (it, index) => `picket.domain.${index + 1}=site=${it}`,
);

/** The file is for another machine, so no server is asked. */
function read(value: string, lines = [...SERVERS, ...SITES]) {
  const head = ['dataDir=/d', 'clientPort=2181', 'tickTime=2000', 'initLimit=10', 'syncLimit=5'];
  const options = { file: 'zoo.cfg', readText: () => undefined, hostNames: [] };
  const text = [...head, ...lines, `${KEY}=${value}`].join('\n');
  return readConfig(text, { ...options, allowsRemoteCheck: true });
}

async function judge(value: string, lines?: string[]): Promise<string> {
  const result = read(value, lines);
  await checkFile(result);
  const warnings = result.findings.warningDetails.filter(({ key }) => key === KEY);
  return warnings.map((it) => `${isRefusedIfNew(it) ? 'refused' : 'warned'}: ${it.message}`).join();
}

test('the value is one failure domain', () => {
  assert.equal(read(' site = home').config.preferredDomain, 'site=home');
  const problemOf = (value: string) => read(value).findings.problems.find(({ key }) => key === KEY);
  assert.equal(problemOf('rack=a'), undefined);
  for (const value of [
    '',
    'home',
    '1',
    'site=',
    '=home',
    'a=b=c',
    'site=a,rack=b',
    'site=a,site=b',
  ])
    assert.match(`${problemOf(value)?.message}`, /must name one failure domain.*site=home/, value);
  assert.match(`${problemOf(`site=${'x'.repeat(65)}`)?.message}`, /limited to 64 characters/);
});

test('a domain without a voter is named, and one without a member is refused', async () => {
  assert.equal(await judge('site=home'), '');
  assert.match(
    await judge('site=Home'),
    /^refused: no voter is in site=Home.*site=home, site=away$/,
  );
  assert.match(await judge('site=cloud'), /^warned: no voter is in site=cloud.*\(server 4\)/);
  assert.match(await judge('site=home', SERVERS), /^refused: .*add site=home to a voter's picket/);
  const weights = ['group.1=1:2:3', 'weight.1=0'];
  assert.match(await judge('site=home', [...SERVERS, ...SITES, ...weights]), /^warned: no voter/);
  assert.match(await judge('site=home', []), /^refused: .*standalone/);
});

test("with automatic voters, a file's roles and gaps prove nothing", async () => {
  const automatic = [...SERVERS, 'picket.voters=3'];
  assert.equal(await judge('site=cloud', [...automatic, ...SITES]), '');
  assert.equal(await judge('site=home', [...automatic, ...SITES.slice(1)]), '');
  assert.match(await judge('site=moon', [...automatic, ...SITES]), /^refused: no voter/);
});
