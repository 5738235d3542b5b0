/**
 * The ensemble in zoo.cfg: server lines, groups and weights, dynamic files, and the configuration
 * text that is sent to ZooKeeper servers.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { buildQuorumVerifier, configText } from '../../../../node/common/config/config-text.ts';
import { type LoadedConfig, loadConfig } from '../../../../node/common/config/load-config.ts';
import {
  formatServerLine,
  parseServerLine,
} from '../../../../node/core/zab/membership/server-line.ts';

const HEAD = 'tickTime=2000\ndataDir=/d\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n';

function load(lines: string, files: Record<string, string> = { '/d/myid': '1' }): LoadedConfig {
  const readText = (file: string): string | undefined => files[file];
  return loadConfig(HEAD + lines, { file: 'zoo.cfg', readText, hostNames: [] });
}

function serverLines(n: number, extraLines = ''): string {
  const line = (_: unknown, index: number): string =>
    `server.${index + 1}=h${index + 1}:2888:3888\n`;
  return Array.from({ length: n }, line).join('') + extraLines;
}

function assertRejected(lines: string, message: RegExp, files?: Record<string, string>): void {
  assert.throws(() => load(lines, files), message);
}

describe('a server line', () => {
  it('has a host, two ports, and an optional role and client address', () => {
    const base = { sid: 1, host: 'pi1.local', quorumPort: 2888, electionPort: 3888 };
    const participant = { ...base, role: 'participant' as const };
    const cases: Array<[string, unknown]> = [
      ['pi1.local:2888:3888', participant],
      ['pi1.local:2888:3888:Observer', { ...base, role: 'observer' }],
      ['pi1.local:2888:3888;2181', { ...participant, clientHost: '0.0.0.0', clientPort: 2181 }],
      [
        'pi1.local:2888:3888:participant;10.0.0.1:2181',
        { ...participant, clientHost: '10.0.0.1', clientPort: 2181 },
      ],
      [
        '[fe80::1]:2888:3888:participant;[::1]:2181',
        { ...participant, host: 'fe80::1', clientHost: '::1', clientPort: 2181 },
      ],
    ];
    for (const [text, server] of cases) {
      assert.deepEqual(parseServerLine(1, text), { server, addresses: 1 }, text);
    }
  });

  it('is rejected with a specific message if it is malformed', () => {
    const cases: Array<[string, RegExp]> = [
      ['h', /^must be host:quorumPort/],
      ['h:2888', /election port is missing/],
      ['h:0:3888', /quorum port 0 must be from 1 to 65535/],
      ['h:2888:70000', /election port 70000 must/],
      ['h:2888:2888', /must differ/],
      ['h:2888:3888:witness', /role witness must be/],
      ['h:2888:3888:observer:1', /^must be host/],
      ['h:2888:3888;2181;2182;2183', /^must be host/],
      ['a:1:2:observer|b:1:2:participant', /same role/],
      ['h:2888:3888;:2181', /found :2181 after/],
      ['h:2888:3888;h:x', /client port x must/],
      ['fe80::1:2888:3888', /^must be host|quorum port/],
      ['[fe80::1:2888:3888', /brackets/],
      [':2888:3888', /^must be host/],
    ];
    for (const [text, message] of cases) {
      const result = parseServerLine(1, text);
      assert.equal(typeof result, 'string', text);
      assert.match(String(result), message, text);
    }
  });

  it('has its role after the last address, and passes on all only if that is enabled', () => {
    const line = 'b:1:2|a:3:4:observer;;0.0.0.0:5';
    const passedOn = (...keys: string[]): string | undefined => {
      const extra = [`server.4=${line}`, ...keys.map((key) => `${key}=true`), ''].join('\n');
      return load(serverLines(3, extra)).config.servers.map(formatServerLine)[3];
    };
    assert.equal(passedOn('reconfigEnabled'), 'b:1:2:observer;;0.0.0.0:5');
    assert.equal(passedOn('reconfigEnabled', 'multiAddress.enabled'), line);
  });

  it('may have several addresses; the first is used, with a warning', () => {
    const { config, warnings } = load(serverLines(2, 'server.3=a:1:2|b:3:4\n'));
    assert.equal(config.servers[2]?.host, 'a');
    assert.match(warnings.join(), /server\.3: has 2 addresses; only the first is used: if a is/);
  });

  it('get an explanation of multiAddress and observerMasterPort', () => {
    const text = serverLines(
      3,
      'multiAddress.reachabilityCheckEnabled=true\nobserverMasterPort=2191\n',
    );
    assert.match(
      load(text).warnings.join(),
      /only the first address.*finds no master among Picket/,
    );
  });
});

describe('an ensemble', () => {
  it('of three is replicated, without a warning', () => {
    const { config, warnings } = load(serverLines(3));
    assert.deepEqual(warnings, []);
    assert.equal(config.mode, 'replicated');
    assert.deepEqual([...buildQuorumVerifier(config).participants], [1, 2, 3]);
  });

  it('of one runs standalone, unless standaloneEnabled=false', () => {
    const { config, warnings } = load(serverLines(1));
    assert.equal(config.mode, 'standalone');
    assert.match(warnings.join(), /the only server, so it runs standalone/);
    assert.deepEqual([...buildQuorumVerifier(config).participants], [1]);
    assert.equal(load(`${serverLines(1)}standaloneEnabled=false`).config.mode, 'replicated');
  });

  it('of two or four causes a warning', () => {
    assert.match(load(serverLines(2)).warnings.join(), /tolerates no server failure/);
    assert.match(load(serverLines(4)).warnings.join(), /4 participants: no more failures.* with 3/);
  });

  it('can have observers, but not only observers', () => {
    const observer = 'server.9=h9:2888:3888:observer\n';
    const { config } = load(serverLines(3, `${observer}peerType=observer\n`), { '/d/myid': '9' });
    assert.equal(config.isObserver, true);
    assert.deepEqual([...buildQuorumVerifier(config).observers], [9]);
    assertRejected(observer, /observers need participants/, { '/d/myid': '9' });
    assertRejected(serverLines(1, observer), /observers need a quorum/);
  });

  it('takes the role from the server line when peerType differs', () => {
    const { config, warnings } = load(serverLines(3, 'peerType=observer\n'));
    assert.equal(config.isObserver, false);
    assert.match(warnings.join(), /peerType: differs from the role in the server line/);
    assertRejected(
      serverLines(3, 'peerType=witness\n'),
      /peerType=witness: must be participant or observer/,
    );
  });

  it('rejects two servers on one address, and sids out of range', () => {
    assertRejected(
      serverLines(2, 'server.3=H1:2888:3889\n'),
      /H1:2888 is already used by server\.1/,
    );
    assertRejected(serverLines(2, 'server.300=h3:2888:3888\n'), /server\.300=.*from 0 to 254/);
    assertRejected(serverLines(2, 'server.x=h3:2888:3888\n'), /server\.x=.*from 0 to 254/);
  });

  it('may set the client address in the server line, which must match clientPort', () => {
    const line = (client: string): string =>
      serverLines(2).replace('h1:2888:3888', `h1:2888:3888;${client}`);
    const { config } = load(line('10.0.0.1:2181'));
    assert.deepEqual([config.clientPort, config.clientPortAddress], [2181, '10.0.0.1']);
    assert.equal(load(line('2181')).config.clientPortAddress, undefined);
    assertRejected(
      line('2182'),
      /clientPort=2181: server\.1 specifies 0\.0\.0\.0:2182; they must match/,
    );
    assertRejected(
      serverLines(2).replace('2888', '2181'),
      /is also the quorum or election port of server\.1/,
    );
  });
});

describe('groups', () => {
  const groups = 'group.1=1:2:3\ngroup.2=4:5\n';

  it('form a hierarchical quorum', () => {
    const { config, warnings } = load(serverLines(5, `${groups}weight.4=3\nweight.5=0\n`));
    assert.deepEqual(warnings, []);
    const verifier = buildQuorumVerifier(config);
    assert.equal(verifier.containsQuorum(new Set([1, 2, 4])), true);
    assert.equal(verifier.containsQuorum(new Set([1, 2, 3, 5])), false);
    assert.equal(verifier.weightOf(4), 3);
  });

  it('must contain every participant exactly once, and nothing else', () => {
    assertRejected(serverLines(5, 'group.1=1:2:3\n'), /server\.4=.*is not in a group/);
    assertRejected(
      serverLines(3, 'group.1=1:2:3\ngroup.2=3\n'),
      /group\.2=3: server 3 is also in group 1/,
    );
    assertRejected(serverLines(3, 'group.1=1:2:3\ngroup.2=7\n'), /has no participant/);
    assertRejected(serverLines(3, 'group.1=1:2::3\n'), /an empty id is not a participant/);
    assertRejected(serverLines(3, 'weight.1=2\n'), /weights apply only to groups/);
    assertRejected(
      serverLines(3, 'group.1=1:2:3\nweight.1=-2\n'),
      /weight\.1=-2: must be a whole number/,
    );
    const zero = 'weight.1=0\nweight.2=0\nweight.3=0\n';
    assertRejected(serverLines(3, `group.1=1:2:3\n${zero}`), /every weight is 0/);
  });
});

describe('the configuration text', () => {
  it("matches ZooKeeper's for the same lines", () => {
    const lines = `server.9=127.0.0.1:23309:23409:observer
server.1=127.0.0.1:23301:23401\nserver.2=127.0.0.1:23302:23402\nserver.3=127.0.0.1:23303:23403\n`;
    assert.equal(
      configText(load(lines).config),
      `server.1=127.0.0.1:23301:23401:participant
server.2=127.0.0.1:23302:23402:participant
server.3=127.0.0.1:23303:23403:participant
server.9=127.0.0.1:23309:23409:observer
version=0`,
    );
  });

  it('has client addresses, brackets, groups and weights', () => {
    const lines = `server.10=[fe80::1]:2888:3888;[::1]:2182\nserver.1=h1:2888:3888;2181
group.2=10\ngroup.1=1\nweight.10=2\n`;
    assert.equal(
      configText(load(lines).config),
      `server.1=h1:2888:3888:participant;0.0.0.0:2181
server.10=[fe80::1]:2888:3888:participant;[::1]:2182
group.1=1\ngroup.2=10\nweight.1=1\nweight.10=2\nversion=0`,
    );
  });

  it('is empty for a standalone server', () => {
    assert.equal(configText(load('').config), '');
  });
});

describe('a dynamic file', () => {
  const file = '/etc/zoo.cfg.dynamic.10000001f';

  it('provides the servers, and its name provides the version', () => {
    const { config } = load(`dynamicConfigFile=${file}\n`, {
      [file]: serverLines(3),
      '/d/myid': '2',
    });
    assert.equal(config.sid, 2);
    assert.equal(config.configVersion, 0x10000001f);
    assert.match(configText(config), /\nversion=10000001f$/);
  });

  it('may list four voters if zoo.cfg turns on automatic voters', () => {
    const files = { [file]: serverLines(4), '/d/myid': '1', '/key': '0123456789abcdef'.repeat(4) };
    const lines = [
      ...[`dynamicConfigFile=${file}`, 'reconfigEnabled=true', 'db.autocreate=false'],
      ...['picket.cluster.tls=require', 'picket.cluster.keyFile=/key', ''],
    ].join('\n');
    assert.match(load(lines, files).warnings.join(), /4 participants/);
    assert.doesNotMatch(load(`${lines}picket.voters=3`, files).warnings.join(), /participants/);
  });

  it('is validated, with errors that name the file', () => {
    const key = `dynamicConfigFile=${file}\n`;
    assertRejected(key, /dynamicConfigFile=.*: does not exist/);
    assertRejected(`${key}${serverLines(1)}`, /server\.1=.*must be in the dynamic file/, {
      [file]: '',
    });
    const files = (text: string) => ({ '/d/myid': '1', [file]: serverLines(3, text) });
    assertRejected(
      key,
      /10000001f:4: tickTime=1: a dynamic file may contain only server/,
      files('tickTime=1'),
    );
    assertRejected(
      key,
      /10000001f:4: version=1: the version belongs in the name/,
      files('version=1'),
    );
  });
});
