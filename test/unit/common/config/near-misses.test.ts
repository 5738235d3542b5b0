/** Lines that ZooKeeper accepts, and lines that do not mean what their author intended. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatProblem } from '../../../../node/common/config/config-error.ts';
import { readConfig } from '../../../../node/common/config/load-config.ts';

const BASE = ['dataDir=/d', 'clientPort=2181', 'initLimit=5', 'syncLimit=2'];
const SERVERS = [0, 1, 2].map((sid) => `server.${sid}=b${sid}:2888:3888`);

/** `lines` come first and replace the lines of `base` with the same key, ignoring case. */
function read(lines: string, myid = '0', base = [...BASE, ...SERVERS]) {
  const kept = base.filter(
    (it) => !lines.toLowerCase().includes(`${it.split('=')[0]}=`.toLowerCase()),
  );
  const { config, findings } = readConfig([lines, ...kept].join('\n'), {
    file: 'z',
    readText: (file) => (file.endsWith('myid') ? myid : undefined),
  });
  return { config, errors: findings.problems.map(formatProblem), warnings: findings.warnings };
}

describe('server ids', () => {
  it('may be 0, in every key that contains one', () => {
    const { config, errors } = read(
      'group.0=0:1:2\nweight.0=2\npicket.domain.0=rack=a\npicket.power.0=shelly,url=http://plug',
    );
    assert.deepEqual(errors, []);
    const { sid, weights, domains, power } = config;
    assert.deepEqual([sid, weights.get(0), domains.has(0), power.has(0)], [0, 2, true, true]);
  });

  it('are limited to 254 for this server, but a ZooKeeper server may have 255', () => {
    assert.match(read('server.255=c:1:2', '255').errors.join(), /from 0 to 254/);
    const { errors, warnings } = read('server.255=c:1:2');
    assert.deepEqual(errors, []);
    assert.match(warnings.join(), /server\.255: can only be an Apache ZooKeeper server/);
  });

  it('are not required on a standalone server', () => {
    for (const myid of ['', '1000', 'replace this text with the id']) {
      const { config, errors } = read('', myid, BASE);
      assert.deepEqual([config.sid, errors], [1, []]);
    }
  });
});

describe('lines that are accepted without a warning', () => {
  for (const [line, equivalent] of [
    ['server.1=a:2888:3888;', 'server.1=a:2888:3888'],
    ['server.1=a:+2888:3888:', 'server.1=a:2888:3888'],
    ['server.1= pi–1 : 2888：3888 ; 2181', 'server.1=pi-1:2888:3888;2181'],
    ['maxClientCnxns=-1', 'maxClientCnxns=0'],
    ['\u200bmaxClientCnxns=–1', 'maxClientCnxns=0'],
    ['clientPortAddress=[::1]', 'clientPortAddress=::1'],
    ['group.1=0:1:2:', 'group.1=0:1:2'],
  ] as const) {
    it(JSON.stringify(line), () => {
      assert.deepEqual(read(line), { config: read(equivalent).config, errors: [], warnings: [] });
    });
  }
});

describe('lines that cause one warning', () => {
  for (const [line, expected] of [
    ['dataDir=/var/lib/picket # SSD', /a trailing comment.*is \/var\/lib\/picket # SSD/],
    ['dataDir=C:\\zookeeper\\data', /is a Windows path/],
    ['dataDir=~/data', /only a shell expands ~/],
    ['dataDir="/data"', /quotes are read as part/],
    ['dataDir=“/data”', /quotes are read as part/],
    ['dataDir=/zk–1', /did you mean \/zk-1\?.*directory is \/zk–1/],
    ['dataLogDir=$HOME/log', /\$HOME is an unexpanded template/],
    ['server.1={{ ip }}:2888:3888', /\{\{ ip \}\} is an unexpanded template/],
    [`server.2=$\{HOST3}:2888:3888`, /\{HOST3\} is an unexpanded template/],
    ['dataDir=/data\\\ntickTime=2000', /backslash at the end.*joins the next/],
    ['server.1=192.168.1.300:2888:3888', /192\.168\.1\.300 is not an IPv4 address/],
    ['{% endfor %}', /is an unexpanded template/],
    ['Server.3=c:1:2', /did you mean server\.3\? Keys are case-sensitive/],
    ['server3=c:1:2', /did you mean server\.3\?$/],
    ['4lw.commands.whitelist=* # all', /a trailing comment/],
    ['jute.maxbuffer=1073741824', /268435456 is used/],
    ['group.1=0:1:2:7', /7 is not a participant/],
    ['weight.9=2\ngroup.1=0:1:2', /server 9 is not a participant/],
  ] as const) {
    it(JSON.stringify(line), () => {
      const { errors, warnings } = read(line);
      assert.deepEqual([errors, warnings.length], [[], 1]);
      assert.match(warnings.join(), new RegExp(`^z:1: .*${expected.source}`));
    });
  }
});

describe('lines that cause one error with the right line number', () => {
  for (const [line, expected] of [
    ['server.0=a:2888:3888 # first', /a trailing comment/],
    ['server.0=a:2888\ngroup.1=0:1:2\npicket.domain.0=rack=a', /election port is missing/],
    ['server.0=<host name>:2888:3888', /<host name> is an unexpanded template/],
    ['server.2=c:2888:3888tickTime=2000', /run together.*before tickTime/],
    ['clientPort=2181 // usual\nclientPortAddress=::1', /a trailing comment/],
    ['dataDir=C:\\users\\pi', /is a Windows path/],
    ['dataDir=\\usr\\zk', /malformed/],
    ['server.1=http://b:2888:3888', /remove http:\/\//],
    ['clientPort=CLIENT_PORT', /is CLIENT_PORT an unexpanded template/],
    ['clientPortAddress=10.0.0.1:2181', /without a port/],
  ] as const) {
    it(JSON.stringify(line), () => {
      const { errors, warnings } = read(line);
      assert.deepEqual([errors.length, warnings], [1, []]);
      assert.match(errors.join(), new RegExp(`^z:1: .*${expected.source}`));
    });
  }
});

it('a miscapitalized dataDir is reported as the cause', () => {
  assert.match(read('datadir=/x').errors.join(), /line 1 has datadir: did you mean dataDir/);
});

it('a server with only secureClientPort starts, and needs no clientPort', () => {
  const { errors, warnings } = read('secureClientPort=2281', '0', ['dataDir=/d', ...SERVERS]);
  assert.deepEqual(errors, []);
  assert.doesNotMatch(warnings.join(), /no client can connect/);
});

it('reports a placeholder in a key that a standalone server ignores', () => {
  assert.match(
    read('initLimit=INIT_LIMIT', '', BASE).warnings.join(),
    /is INIT_LIMIT an unexpanded template/,
  );
});
