/**
 * Loading zoo.cfg: existing files work unchanged, the defaults are ZooKeeper's, and no key is
 * ignored silently.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import {
  type LoadedConfig,
  loadConfig,
  loadConfigFile,
} from '../../../../node/common/config/load-config.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const STANDALONE = 'tickTime=2000\ndataDir=/var/lib/picket\nclientPort=2181\n';
const COURSE = `${STANDALONE}server.1=siserver1.local:2888:3888
server.2=siserver2.local:2888:3888
server.3=siserver3.local:2888:3888
`;
const MYID = '/var/lib/picket/myid';

function load(
  text: string,
  files: Record<string, string> = {},
  hostNames: string[] = [],
): LoadedConfig {
  return loadConfig(text, { file: 'zoo.cfg', readText: (file) => files[file], hostNames });
}

/** The lines of the error that `text` causes. */
function problems(text: string, files: Record<string, string> = {}): string[] {
  try {
    load(text, files);
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.message.split('\n');
  }
  return assert.fail('the configuration was accepted');
}

function warnings(text: string, files: Record<string, string> = {}): readonly string[] {
  return load(text, files).warnings;
}

describe("the course's configuration files", () => {
  it('accepts the standalone file unchanged', () => {
    const { config, warnings } = load(STANDALONE);
    assert.deepEqual(warnings, []);
    assert.equal(config.mode, 'standalone');
    assert.equal(config.sid, 1);
    assert.equal(config.tickTimeMs, 2000);
    assert.equal(config.clientPort, 2181);
    assert.equal(config.dataDir, '/var/lib/picket');
    assert.deepEqual([config.minSessionTimeoutMs, config.maxSessionTimeoutMs], [4000, 40_000]);
  });

  it('accepts the ensemble file unchanged, and warns about assumed values', () => {
    const { config, warnings } = load(COURSE, {}, ['SIserver2', 'siserver2.local', '10.0.0.2']);
    assert.equal(config.mode, 'replicated');
    assert.equal(config.sid, 2);
    assert.equal(config.isObserver, false);
    assert.deepEqual([config.initLimitTicks, config.syncLimitTicks], [10, 5]);
    assert.equal(config.connectToLearnerMasterLimitTicks, 10);
    assert.equal(warnings.length, 3);
    assert.match(warnings.join('\n'), /initLimit: is not set; 10 ticks/);
    assert.match(warnings.join('\n'), /syncLimit: is not set; 5 ticks/);
    assert.match(
      warnings.join('\n'),
      /myid is missing; server\.2 \(siserver2\.local\) is this board/,
    );
  });

  it('prefers myid to the host name', () => {
    const { config } = load(COURSE, { [MYID]: '3\n' }, ['siserver2.local']);
    assert.equal(config.sid, 3);
  });
});

describe('myid', () => {
  it('is required unless exactly one line matches this machine', () => {
    assert.match(problems(COURSE).join(), /dataDir: .*myid is missing and no server line matches/);
    const lines = COURSE.replaceAll(/siserver\d\.local:2888:3888/g, (_, at: number) => {
      return `127.0.0.1:${3000 + at}:${4000 + at}`;
    });
    assert.throws(() => load(lines, {}, ['127.0.0.1']), /server\.2, server\.3 match this/);
  });

  it('must be a number from 0 to 254 with a server line', () => {
    for (const text of ['', 'one', '255', '-1', '1.5']) {
      const [problem = ''] = problems(COURSE, { [MYID]: text });
      assert.match(problem, /^zoo\.cfg:2: dataDir: .*myid .* from 0 to 254$/, text);
    }
    assert.match(
      problems(COURSE, { [MYID]: '4' }).join(),
      /contains 4, but there is no line server\.4/,
    );
    assert.equal(load(COURSE, { [MYID]: ' 2 \r\nrest' }).config.sid, 2);
  });
});

describe('defaults', () => {
  it("are ZooKeeper's", () => {
    const { config } = load('dataDir=/d\nclientPort=2181');
    assert.equal(config.tickTimeMs, 3000);
    assert.equal(config.maxClientCnxns, 60);
    assert.equal(config.maxCnxns, 0);
    assert.equal(config.clientPortListenBacklog, -1);
    assert.equal(config.clientPortAddress, undefined);
    assert.deepEqual(config.fourLetterWhitelist, ['srvr']);
    assert.equal(config.leaderServes, true);
    assert.equal(config.globalOutstandingLimit, 1000);
    assert.equal(config.juteMaxBufferBytes, 0xfffff);
    assert.equal(config.cnxTimeoutMs, 5000);
    assert.deepEqual(config.containers, {
      checkIntervalMs: 1000,
      maxPerMinute: 10_000,
      neverUsedMs: 0,
      emptyMs: 30_000,
    });
    assert.equal(config.extendedTypesEnabled, true);
    assert.deepEqual(
      [config.minNotificationIntervalMs, config.maxNotificationIntervalMs],
      [200, 60_000],
    );
    assert.equal(config.skipAcl, false);
    assert.equal(config.superDigest, undefined);
    assert.equal(config.dataLogDir, '/d');
    assert.equal(config.journal.segmentBytes, 4_194_304);
    assert.equal(config.mqtt, undefined);
  });

  it('are overridden by the file, with or without the zookeeper. prefix', () => {
    const { config, warnings } = load(
      `${STANDALONE}minSessionTimeout=100\nmaxSessionTimeout=900\nmaxClientCnxns=0
zookeeper.globalOutstandingLimit=5\njute.maxbuffer=0x10000\nleaderServes=no
4lw.commands.whitelist=stat, ruok ,,srvr\nelectionAlg=3\nclientPortAddress=127.0.0.1
dataLogDir=/log/\nextendedTypesEnabled=false\nznode.container.checkIntervalMs=50
zookeeper.cnxTimeout=177\ndb.autocreate=false\n`,
    );
    assert.deepEqual(warnings, []);
    assert.deepEqual([config.minSessionTimeoutMs, config.maxSessionTimeoutMs], [100, 900]);
    assert.equal(config.maxClientCnxns, 0);
    assert.equal(config.globalOutstandingLimit, 5);
    assert.equal(config.juteMaxBufferBytes, 65_536);
    assert.equal(config.leaderServes, false);
    assert.deepEqual(config.fourLetterWhitelist, ['srvr', 'stat', 'ruok']);
    assert.equal(config.clientPortAddress, '127.0.0.1');
    assert.equal(config.dataLogDir, '/log');
    assert.equal(config.extendedTypesEnabled, false);
    assert.equal(config.containers.checkIntervalMs, 50);
    assert.equal(config.cnxTimeoutMs, 177);
    assert.equal(config.mayStartEmpty, false);
  });
});

describe('local sessions', () => {
  const on = 'localSessionsEnabled=true\n';
  const upgrading = 'localSessionsUpgradingEnabled=true\n';
  const loadEnsemble = (lines: string): LoadedConfig => load(COURSE + lines, { [MYID]: '1' });

  it('are off by default, and upgrade only if that is enabled too', () => {
    assert.equal(loadEnsemble('').config.localSessions, 'off');
    assert.equal(loadEnsemble(on).config.localSessions, 'on');
    const { config, warnings } = loadEnsemble(on + upgrading);
    assert.equal(config.localSessions, 'upgrading');
    assert.ok(!warnings.some((warning) => warning.includes('localSessions')));
  });

  it('are off on a standalone server, and the upgrade key alone has no effect', () => {
    const standalone = load(STANDALONE + on);
    assert.equal(standalone.config.localSessions, 'off');
    assert.match(standalone.warnings.join(), /localSessionsEnabled.* on a standalone server/);
    const off = loadEnsemble(upgrading);
    assert.equal(off.config.localSessions, 'off');
    assert.match(off.warnings.join(), /Upgrading.* no effect without localSessionsEnabled/);
  });
});

describe('errors', () => {
  it('are all reported together, sorted by line', () => {
    assert.deepEqual(
      problems('tickTime=0\n\nclientPort=99999\nelectionAlg=2\nstandaloneEnabled=maybe\n'),
      [
        'zoo.cfg:1: tickTime=0: must be from 1 to 107374182 milliseconds',
        'zoo.cfg:3: clientPort=99999: must be a port from 0 to 65535 (0 for none)',
        'zoo.cfg:4: electionAlg=2: must be 3, fast leader election',
        'zoo.cfg:5: standaloneEnabled=maybe: must be true or false (or yes or no)',
        'zoo.cfg: dataDir: is not set; specify the data directory, ' +
          'for example dataDir=/var/lib/picket',
      ],
    );
  });

  it('in the session timeouts show both values', () => {
    const [problem = ''] = problems(`${STANDALONE}minSessionTimeout=50000`);
    assert.match(problem, /^zoo\.cfg:4: minSessionTimeout=50000: .*\(50000 > 40000 ms\)$/);
    assert.match(
      problems(`${STANDALONE}maxSessionTimeout=3999`).join(),
      /:4: maxSessionTimeout=3999/,
    );
  });

  it('in a secret do not reveal it', () => {
    const key = 'zookeeper.DigestAuthenticationProvider.superDigest';
    const [problem = ''] = problems(`${STANDALONE}${key}=super:opensesame`);
    assert.match(problem, /^zoo\.cfg:4: zookeeper\.Digest.*: must be user:base64/);
    assert.doesNotMatch(problem, /opensesame/);
    const digest = 'super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';
    assert.equal(load(`${STANDALONE}${key}=${digest}`).config.superDigest, digest);
  });

  it('are not raised for a client port that is 0 or unset (no listener)', () => {
    assert.deepEqual(load('dataDir=/d\nclientPort=0').warnings, []);
    assert.equal(load('dataDir=/d\nclientPort=0').config.clientPort, 0);
    assert.match(warnings('dataDir=/d').join(), /clientPort: is not set; no client can connect/);
    assert.match(problems('dataDir=/d\nclientPortAddress=10.0.0.1').join(), /clientPort is not/);
  });
});

describe('metrics', () => {
  const PROMETHEUS =
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
  const metricsOf = (lines: string) => load(`${STANDALONE}${lines}\n`).config.metrics;

  it("are served if the provider is set, on ZooKeeper's default address", () => {
    assert.equal(metricsOf(''), undefined);
    assert.deepEqual(metricsOf(PROMETHEUS), {
      host: '0.0.0.0',
      port: 7000,
      hasProcessMetrics: true,
    });
    const lines = `${PROMETHEUS}\nmetricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=9
metricsProvider.exportJvmInfo=false`;
    assert.deepEqual(metricsOf(lines), { host: '127.0.0.1', port: 9, hasProcessMetrics: false });
  });

  it('are not served by the providers that open no port', () => {
    const name = 'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider';
    assert.equal(metricsOf(`metricsProvider.className=${name}`), undefined);
  });

  it('require a known provider and a valid port', () => {
    const lines = `metricsProvider.className=a.B\n`;
    assert.match(problems(`${STANDALONE}${lines}`).join(), /className=a\.B: must be org\.apache/);
    const port = `${PROMETHEUS}\nmetricsProvider.httpPort=0\n`;
    assert.match(problems(`${STANDALONE}${port}`).join(), /httpPort=0: must be a port from 1/);
  });

  it('cause a warning for each of their keys that has no effect', () => {
    const lines = warnings(`${STANDALONE}metricsProvider.httpPort=7000\n`);
    assert.match(lines.join(), /httpPort: has no effect without metricsProvider\.className=org/);
    const others = warnings(`${STANDALONE}${PROMETHEUS}\nmetricsProvider.maxQueueSize=5\n`);
    assert.match(others.join(), /maxQueueSize: has no effect: Picket's metrics endpoint has no/);
  });
});

describe('keys without effect', () => {
  it('are reported with the reason', () => {
    const text = `${STANDALONE}snapCount=1000\nautopurge.purgeInterval=1\nforceSync=no
fips-mode=true\nskipACL=yes\nmetricsProvider.httpPort=7000\n`;
    const lines = warnings(text);
    assert.equal(lines.length, 4);
    assert.match(load(text).note ?? '', /are harmless: snapCount, autopurge\.purgeInterval$/);
    assert.match(lines.join('\n'), /:6: forceSync: has no effect: Picket always flushes/);
    assert.match(lines.join('\n'), /:7: fips-mode: has no effect: Picket has no FIPS mode/);
    assert.match(lines.join('\n'), /:8: skipACL: every client/);
  });

  it("cause no warning if they match Picket's behavior", () => {
    const lines =
      'forceSync=yes\nadmin.enableServer=false\nreconfigEnabled=false\nsyncEnabled=true\n';
    assert.deepEqual(warnings(`${STANDALONE}${lines}sslQuorum=false\n`), []);
  });

  it('are reported with a spelling suggestion if they are unknown', () => {
    const lines = warnings(`${STANDALONE}tiktime=1\nsynclimit=4\npicket.mqtt.ulr=x\nqqqqqqqqq=1`);
    assert.match(
      lines[0] ?? '',
      /:4: tiktime: is not a Picket or ZooKeeper key.* did you mean tickTime\?/,
    );
    assert.match(lines[1] ?? '', /:5: synclimit: .*did you mean syncLimit\?/);
    assert.match(lines[2] ?? '', /:6: picket\.mqtt\.ulr: .*did you mean picket\.mqtt\.url\?/);
    assert.match(lines[3] ?? '', /:7: qqqqqqqqq: .*it has no effect$/);
  });

  it('are reported if they are set twice, and the last line wins', () => {
    const { config, warnings } = load(`${STANDALONE}tickTime=500\n`);
    assert.equal(config.tickTimeMs, 500);
    assert.match(warnings.join(), /:4: tickTime: already set on line 1/);
  });
});

describe('directories', () => {
  const rest = '\nclientPort=2181';

  it('in /tmp cause a warning, because they are lost on reboot', () => {
    assert.match(warnings(`dataDir=/tmp/zookeeper${rest}`).join(), /lost on reboot/);
    assert.deepEqual(warnings(`dataDir=/tmpfiles${rest}`), []);
  });

  it('with Windows backslashes cause an error or a warning', () => {
    const [problem = ''] = problems(`dataDir=\\tmp\\zookeeper${rest}`);
    assert.match(
      problem,
      /^zoo\.cfg:1: dataDir=mpzookeeper: \\tmp\\zookeeper has .*write \/tmp\/zookeeper or/,
    );
    assert.match(
      warnings(`dataDir=C:\\zookeeper\\data${rest}`)[0] ?? '',
      /is a Windows path.*\/C:zookeeperdata/,
    );
    assert.match(problems(`dataDir=C:\\users\\pi${rest}`).join(), /is a Windows path/);
  });

  it('are made absolute', () => {
    const { config, warnings } = load(`dataDir=data${rest}`);
    assert.equal(config.dataDir, path.resolve('data'));
    assert.match(warnings.join(), /is relative/);
  });
});

describe("Picket's own keys", () => {
  const broker = 'picket.mqtt.url=mqtt://127.0.0.1:1883\n';

  it('configure the MQTT bridge', () => {
    assert.deepEqual(load(`${STANDALONE}${broker}`).config.mqtt, {
      url: 'mqtt://127.0.0.1:1883',
      topic: 'picket',
      username: undefined,
      passwordFile: undefined,
    });
    const extraLines =
      'picket.mqtt.topic=lab/zk\npicket.mqtt.username=u\npicket.mqtt.passwordFile=/pw\n';
    const { mqtt } = load(`${STANDALONE}${broker}${extraLines}`, { '/pw': 'secret' }).config;
    assert.deepEqual(mqtt, {
      url: 'mqtt://127.0.0.1:1883',
      topic: 'lab/zk',
      username: 'u',
      passwordFile: '/pw',
    });
  });

  it('select what the MQTT bridge publishes', () => {
    const read = (...lines: string[]): string =>
      STANDALONE + broker + lines.map((it) => `picket.mqtt.${it}\n`).join('');
    const lines = ['include=/a, /b c,', 'exclude=/a/x', 'values=true', 'replayBytesMax=65536'];
    const { include, exclude, publishesValues, replayBytesMax } =
      load(read(...lines)).config.mqtt ?? {};
    assert.deepEqual(
      [include, exclude, publishesValues, replayBytesMax],
      [['/a', '/b c'], ['/a/x'], true, 65_536],
    );
    assert.equal(load(read('include=')).config.mqtt?.include, undefined);
    for (const [line, pattern] of [
      ['include=a', /include.*must start with \//],
      ['exclude=/a/', /exclude.*must not end with \//],
      ['exclude=/a/#', /remove the wildcard/],
      ['exclude=/a /b', /a comma is missing/],
      ['exclude=/a # secrets', /trailing comment/],
      ['values=on', /must be true or false/],
      ['replayBytesMax=8M', /must be from 65536 to 268435456 bytes/],
    ] as const) {
      assert.match(problems(read(line)).join(), pattern);
    }
    assert.match(warnings(read('include=/a/b', 'exclude=/a')).join(), /exclude takes precedence/);
    assert.match(warnings(read('include=/zookeeper')).join(), /never published/);
  });

  it('are validated', () => {
    const problemsWith = (line: string): string[] => problems(`${STANDALONE}${broker}${line}`);
    assert.match(
      problemsWith('picket.mqtt.url=http://x').join(),
      /must be a broker URL like mqtt:/,
    );
    for (const url of ['mqtt://u:pw123@h', 'tcp://u:pw123@h', 'u:pw123@h', 'mqtt://u:pw123/@h']) {
      const [secret = ''] = problemsWith(`picket.mqtt.url=${url}`);
      assert.match(secret, /must not contain credentials/);
      assert.doesNotMatch(secret, /pw123/);
    }
    for (const topic of ['a/#', 'a+', '/a', 'a/', 'a//b', 'a'.repeat(257), '$SYS', '']) {
      assert.match(problemsWith(`picket.mqtt.topic=${topic}`).join(), /must be a topic/, topic);
    }
    assert.match(
      problemsWith('picket.mqtt.publish=yes').join(),
      /publish.*must be public .* or all/,
    );
    assert.match(problemsWith('picket.mqtt.passwordFile=/none').join(), /does not exist/);
    assert.match(warnings(`${STANDALONE}picket.mqtt.topic=x`).join(), /without picket\.mqtt\.url/);
  });

  for (const [name, field] of [
    ['catchUp', 'servesCatchUp'],
    ['locks', 'publishesLocks'],
    ['fastFailover', 'hasFastFailover'],
  ] as const) {
    it(`leave ${name} off by default, and enable nothing else with it`, () => {
      const key = `picket.mqtt.${name}`;
      const read = (line: string) => load(`${STANDALONE}${broker}${line}`).config.mqtt;
      assert.ok(!read('')?.[field]);
      assert.deepEqual(read(`${key}=false`), read(''));
      assert.deepEqual(read(`${key}=true`), { ...read(''), [field]: true });
      assert.match(problems(`${STANDALONE}${broker}${key}=maybe`).join(), /true or false/);
      assert.match(warnings(`${STANDALONE}${key}=true`).join(), /without picket\.mqtt\.url/);
    });
  }

  it('has a Home Assistant prefix only with discovery on', () => {
    const bridge = `${STANDALONE}picket.mqtt.url=mqtt://broker\n`;
    const on = `${bridge}picket.mqtt.homeAssistant=true\n`;
    const key = 'picket.mqtt.homeAssistantPrefix';
    const prefixes = [bridge, on, `${on}${key}=picket/ha`, `${bridge}${key}=ha`].map(
      (text) => load(text).config.mqtt?.homeAssistantPrefix,
    );
    assert.deepEqual(prefixes, [undefined, 'homeassistant', 'picket/ha', undefined]);
    assert.match(warnings(`${bridge}${key}=ha`).join(), /without picket\.mqtt\.homeAssistant=true/);
    for (const prefix of ['ha/#', 'ha/', 'ha/+/x'])
      assert.match(problems(`${on}${key}=${prefix}`).join(), /must be a topic.*like homeassistant/);
    for (const prefix of ['picket', 'picket/set', 'picket/state/ha'])
      assert.match(problems(`${on}${key}=${prefix}`).join(), /overlaps the znode topics/);
  });
});

describe('files', () => {
  it('are read from disk, with or without a byte-order mark, with myid in dataDir', () => {
    const dir = tempDir();
    fs.writeFileSync(path.join(dir, 'myid'), '1\n');
    const file = path.join(dir, 'zoo.cfg');
    fs.writeFileSync(file, `\ufefftickTime=2000\ndataDir=${dir}\nclientPort=2181\n`);
    const { config } = loadConfigFile(file);
    assert.equal(config.tickTimeMs, 2000);
    assert.equal(config.file, file);
    assert.throws(() => loadConfigFile(path.join(dir, 'none.cfg')), /none\.cfg: cannot be read/);
  });

  it('include the annotated sample, which causes no warnings', () => {
    const sample = new URL('../../../../../deploy/zoo.cfg.sample', import.meta.url);
    const { config, warnings } = load(fs.readFileSync(sample, 'utf8'), { [MYID]: '1' });
    assert.deepEqual(warnings, []);
    assert.equal(config.servers.length, 3);
    assert.deepEqual([config.http.isosPort, config.http.admin?.page], [undefined, 'local']);
  });
});

it('the default heartbeat interval never lengthens a timeout of at least 400 ms', () => {
  const intervalMs = (limitMs: number): number =>
    load(`${STANDALONE}picket.heartbeat.limitMs=${limitMs}`).config.heartbeats.intervalMs;
  assert.deepEqual([300, 400, 500, 600, 5000].map(intervalMs), [100, 100, 125, 150, 150]);
});
