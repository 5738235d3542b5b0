/** Failure domains: the syntax of `picket.domain.N`, and the output of `picket check`. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type LoadedConfig, loadConfig } from '../../../../node/common/config/load-config.ts';
import { domainLines } from '../../../../node/tools/cli/check/check-command.ts';

const HEAD = 'tickTime=2000\ndataDir=/d\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n';
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:2888:3888\n`).join('');

function load(lines: readonly string[], servers = SERVERS): LoadedConfig {
  const readText = (file: string): string | undefined => (file === '/d/myid' ? '1' : undefined);
  const text = `${HEAD}${servers}${lines.join('\n')}`;
  return loadConfig(text, { file: 'zoo.cfg', readText, hostNames: [] });
}

describe('picket.domain.N', () => {
  it('assigns failure domains with arbitrary names', () => {
    const { config, warnings } = load([
      'picket.domain.1=site=lisbon, rack = a ,power=ups1',
      'picket.domain.2 = power=ups2,site=lisbon,rack=b',
      'picket.domain.3=site=Évora,rack=c 1,power=3×12V',
    ]);
    const parsed = [...config.domains].map(([sid, names]) => [sid, Object.fromEntries(names)]);
    assert.deepEqual(parsed, [
      [1, { site: 'lisbon', rack: 'a', power: 'ups1' }],
      [2, { site: 'lisbon', rack: 'b', power: 'ups2' }],
      [3, { site: 'Évora', rack: 'c 1', power: '3×12V' }],
    ]);
    assert.deepEqual(warnings, []);
    assert.equal(load([]).config.domains.size, 0);
  });

  for (const [line, message] of [
    [
      'picket.domain.4=site=a',
      /domain\.4=site=a: there is no line server\.4; specify an existing server/,
    ],
    ['picket.domain.x=site=a', /domain\.x=.*number after picket\.domain\. must be from 0 to 254/],
    ['picket.domain.255=site=a', /must be from 0 to 254/],
    ['picket.domain.01=site=a', /must be from 0 to 254/],
    ['picket.domain.1=', /a part between commas is empty; must be like site=lisbon,/],
    ['picket.domain.1=site=a,,rack=b', /a part between commas is empty/],
    ['picket.domain.1=lisbon', /: lisbon is not name=value; must be like site=lisbon,/],
    ['picket.domain.1=site=', /site= is not name=value/],
    ['picket.domain.1=a=b=c', /a=b=c is not name=value/],
    ['picket.domain.1=site=a,=b', /: =b has no name/],
    ['picket.domain.1=site=a,rack=b,site=c', /sets site twice; keep only one/],
    [`picket.domain.1=site=${'a'.repeat(65)}`, /limited to 64 characters/],
    ['picket.domain.1=site=a\\u001b[31m', /contains invisible characters/],
    ['picket.domain.1=site=a\\u202eb', /contains invisible characters/],
  ] as const) {
    it(`is rejected with the reason: ${line.slice(0, 60)}`, () => {
      assert.throws(() => load([line]), message);
    });
  }

  it('warns about voters that omit a domain', () => {
    const observer = `${SERVERS}server.4=h4:2888:3888:observer\n`;
    const lines = [
      'picket.domain.1=site=a,power=x',
      'picket.domain.2=site=a',
      'picket.domain.4=a=b',
    ];
    const [second = '', third = '', ...rest] = load(lines, observer).warnings;
    assert.match(
      second,
      /^zoo\.cfg:11: picket\.domain\.2: does not set power, unlike other servers/,
    );
    assert.match(
      third,
      /^zoo\.cfg: picket\.domain\.3: does not set site, power, unlike other servers/,
    );
    assert.match(third, /server 3 is assumed not to share those domains$/);
    assert.deepEqual(rest, []);
  });
});

describe('picket check', () => {
  it('reports a domain whose failure would break the quorum, with a remedy', () => {
    const { config } = load([
      'picket.domain.1=site=lisbon,power=ups1',
      'picket.domain.2=site=lisbon,power=ups1',
      'picket.domain.3=site=lisbon,power=ups2',
    ]);
    assert.deepEqual(domainLines(config), {
      warnings: [
        'zoo.cfg: if power=ups1 fails, the quorum is lost (servers 1 and 2): add ' +
          'another power=… for server 2',
      ],
      summary: ['all voters are in site=lisbon: if it fails, so does the ensemble'],
    });
  });

  it('prints nothing without domains, or if none is shared', () => {
    assert.deepEqual(domainLines(load([]).config), { warnings: [], summary: [] });
    const separateDomains = [1, 2, 3].map((sid) => `picket.domain.${sid}=power=${sid}`);
    assert.deepEqual(domainLines(load(separateDomains).config), { warnings: [], summary: [] });
  });

  it('takes groups and weights into account', () => {
    const groups = 'group.1=1:2:3\nweight.1=3\nweight.2=2\nweight.3=2\n';
    const lines = ['picket.domain.1=power=a', 'picket.domain.2=power=b', 'picket.domain.3=power=b'];
    const { config } = load(lines, `${SERVERS}${groups}`);
    const { warnings, summary } = domainLines(config);
    const [line = '', ...rest] = [...warnings, ...summary];
    assert.match(line, /if power=b fails.*: add another power=… for server 3$/);
    assert.deepEqual(rest, []);
  });
});
