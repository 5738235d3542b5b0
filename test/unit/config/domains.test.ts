/** Where servers stand: what `picket.domain.N` may say, and what `picket check` makes of it. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { domainLines } from '../../../node/cli/check/domain-lines.ts';
import { type LoadedConfig, loadConfig } from '../../../node/config/load-config.ts';

const HEAD = 'tickTime=2000\ndataDir=/d\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n';
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:2888:3888\n`).join('');

function load(lines: readonly string[], servers = SERVERS): LoadedConfig {
  const readText = (file: string): string | undefined => (file === '/d/myid' ? '1' : undefined);
  const text = `${HEAD}${servers}${lines.join('\n')}`;
  return loadConfig(text, { file: 'zoo.cfg', readText, hostNames: [] });
}

describe('picket.domain.N', () => {
  it('says where a server stands, under any names', () => {
    const { config, warnings } = load([
      'picket.domain.1=site=lisbon, rack = a ,power=ups1',
      'picket.domain.2 = power=ups2,site=lisbon,rack=b',
      'picket.domain.3=site=Évora,rack=c 1,power=3×12V',
    ]);
    const said = [...config.domains].map(([sid, names]) => [sid, Object.fromEntries(names)]);
    assert.deepEqual(said, [
      [1, { site: 'lisbon', rack: 'a', power: 'ups1' }],
      [2, { site: 'lisbon', rack: 'b', power: 'ups2' }],
      [3, { site: 'Évora', rack: 'c 1', power: '3×12V' }],
    ]);
    assert.deepEqual(warnings, []);
    assert.equal(load([]).config.domains.size, 0);
  });

  for (const [line, message] of [
    ['picket.domain.4=site=a', /domain\.4=site=a: there is no line server\.4; name a server/],
    ['picket.domain.x=site=a', /domain\.x=.*number after picket\.domain\. must be from 0 to 254/],
    ['picket.domain.255=site=a', /must be from 0 to 254/],
    ['picket.domain.01=site=a', /must be from 0 to 254/],
    ['picket.domain.1=', /a part between commas is empty; must be like site=lisbon,/],
    ['picket.domain.1=site=a,,rack=b', /a part between commas is empty/],
    ['picket.domain.1=lisbon', /: lisbon is not name=value; must be like site=lisbon,/],
    ['picket.domain.1=site=', /site= is not name=value/],
    ['picket.domain.1=a=b=c', /a=b=c is not name=value/],
    ['picket.domain.1=site=a,=b', /: =b has no name/],
    ['picket.domain.1=site=a,rack=b,site=c', /says twice what site is; keep the one/],
    [`picket.domain.1=site=${'a'.repeat(65)}`, /at most 64 characters/],
    ['picket.domain.1=site=a\\u001b[31m', /has characters that cannot be seen/],
    ['picket.domain.1=site=a\\u202eb', /has characters that cannot be seen/],
  ] as const) {
    it(`is refused with the reason: ${line.slice(0, 60)}`, () => {
      assert.throws(() => load([line]), message);
    });
  }

  it('names the voters of which something is not said', () => {
    const observer = `${SERVERS}server.4=h4:2888:3888:observer\n`;
    const lines = [
      'picket.domain.1=site=a,power=x',
      'picket.domain.2=site=a',
      'picket.domain.4=a=b',
    ];
    const [second = '', third = '', ...more] = load(lines, observer).warnings;
    assert.match(second, /^zoo\.cfg:11: picket\.domain\.2: says nothing of power, as lines of/);
    assert.match(third, /^zoo\.cfg: picket\.domain\.3: says nothing of site, power, as lines of/);
    assert.match(third, /server 3 is taken to share none with them$/);
    assert.deepEqual(more, []);
  });
});

describe('picket check', () => {
  it('names the domain that would take the majority with it, and what helps', () => {
    const { config } = load([
      'picket.domain.1=site=lisbon,power=ups1',
      'picket.domain.2=site=lisbon,power=ups1',
      'picket.domain.3=site=lisbon,power=ups2',
    ]);
    assert.deepEqual(domainLines(config), [
      'warning: zoo.cfg: if power=ups1 fails, the quorum is lost (servers 1 and 2): add ' +
        'another power=… for server 2',
      'all voters are in site=lisbon: if it fails, so does the ensemble',
    ]);
  });

  it('says nothing where nothing is said, or nothing is wrong', () => {
    assert.deepEqual(domainLines(load([]).config), []);
    const apart = [1, 2, 3].map((sid) => `picket.domain.${sid}=power=${sid}`);
    assert.deepEqual(domainLines(load(apart).config), []);
  });

  it('counts groups and weights', () => {
    const groups = 'group.1=1:2:3\nweight.1=3\nweight.2=2\nweight.3=2\n';
    const lines = ['picket.domain.1=power=a', 'picket.domain.2=power=b', 'picket.domain.3=power=b'];
    const { config } = load(lines, `${SERVERS}${groups}`);
    const [line = '', ...more] = domainLines(config);
    assert.match(line, /if power=b fails.*: add another power=… for server 3$/);
    assert.deepEqual(more, []);
  });
});
