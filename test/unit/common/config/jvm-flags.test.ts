/** Finding a ZooKeeper installation's JVM flags, and the keys that replace them. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the strings are shell scripts
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { formatProblem } from '../../../../node/common/config/config-error.ts';
import { listDifferences } from '../../../../node/common/config/jvm/flag-warnings.ts';
import { findInstallation } from '../../../../node/common/config/jvm/installation.ts';
import { ShellVariables } from '../../../../node/common/config/jvm/shell-variables.ts';
import { Findings, Settings } from '../../../../node/common/config/settings.ts';
import { lacksPrograms } from '../../../helpers/system/system-commands.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const DEBIAN = '/etc/zookeeper/conf';
const DECIDED = 'enforceQuota=true\nextendedTypesEnabled=true\nadmin.enableServer=false\n';

/** Writes the files below a new root, and returns the warnings for the first one. */
function warningsFor(files: Record<string, string | Buffer>, env = {}): string[] {
  const root = tempDir();
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(root + name), { recursive: true });
    const text = typeof content === 'string' ? content.replaceAll('ROOT', root) : content;
    fs.writeFileSync(root + name, text);
  }
  const file = root + Object.keys(files)[0];
  const settings = new Settings(file, fs.readFileSync(file, 'utf8'), new Findings());
  const warnings = listDifferences(settings, findInstallation(file, { root, env }));
  fs.rmSync(root, { recursive: true });
  return warnings.map((it) => formatProblem(it).replaceAll(root, ''));
}

function forScript(script: string | Buffer, config = ''): string[] {
  return warningsFor({ '/zk/conf/zoo.cfg': DECIDED + config, '/zk/conf/java.env': script });
}

function additions(warnings: readonly string[]): string[] {
  return warnings.map((it) => /; add (\S+?),? /.exec(it)?.[1] ?? it);
}

test('variables get the values that bash gives them', { skip: lacksPrograms('bash') }, () => {
  const scripts = [
    'X=a',
    'export X="a b" # it\'s a comment',
    'X=\'a "b" $c\'#d',
    'X="a \\\n  b\n c"',
    'X=a\\\nb\\ c',
    'X="a \\"b\\" \\$c \\d"',
    'A=1; B=$A$A X="$B-${A}x"',
    'X=a\nX="$X b"\nX+=" c"',
    'X=a\nX=b\n#X=c',
    'A=1\nX="${A:-2} ${B:-"3 4"} ${A:+5}${B:+6} ${C:=7} $C"',
    'X=a\nunset X\nX="${X}b"',
    'A=(a "b c" # comment\n d)\nX="${A[@]}"',
    'export "X=a b" Y=c',
    'declare -x X=a; echo X=b >/dev/null',
    'X=a\nif true; then\n  X="$X b"\nfi\n[ -n a ] && X="$X c"\nX=d$X',
  ];
  for (const script of scripts) {
    const variables = new ShellVariables({}, () => undefined);
    assert.equal(variables.read('file', script), undefined, script);
    const command = ['-c', `${script}\nprintf %s "$X"`];
    assert.equal(variables.values.get('X'), execFileSync('bash', command).toString(), script);
  }
});

test('names each key with its line, however the file was saved', () => {
  const script = [
    '# JVMFLAGS=-Dzookeeper.skipACL=yes',
    'SIZE=4194304',
    'export JVMFLAGS="-Xmx1g -Djute.maxbuffer=$SIZE \\',
    '  -Dzookeeper.enforce.auth.enabled=true -Djava.security.auth.login.config=$ZOOCFGDIR/jaas"',
    'CLIENT_JVMFLAGS="-Djute.maxbuffer=1 -Dzookeeper.ssl.trustStore.location=/x"',
  ].join('\n');
  const windows = `\ufeff${script.replaceAll('\n', '\r\n')}\r\n`;
  for (const content of [script, windows, Buffer.from(windows, 'utf16le')]) {
    const warning = (line: number, key: string, value: string, danger = ''): string =>
      `/zk/conf/java.env:${line}: ${key}: Picket ignores this JVM flag${danger}; ` +
      `add ${key}=${value} to /zk/conf/zoo.cfg`;
    assert.deepEqual(forScript(content), [
      warning(4, 'enforce.auth.enabled', 'true', ', and accepts anonymous clients'),
      warning(3, 'jute.maxbuffer', '4194304'),
      warning(4, 'picket.sasl.jaasFile', '/zk/conf/jaas'),
    ]);
  }
});

test('finds the flags wherever an installation keeps them', () => {
  const flag = '-Dzookeeper.maxCnxns=7';
  const unit = '/etc/systemd/system/zookeeper.service';
  const start = '[Service]\nExecStart=ROOT/zk/bin/zkServer.sh start\n';
  const places: readonly (readonly [string, Record<string, string>])[] = [
    [DEBIAN, { [`${DEBIAN}/environment`]: `JAVA_OPTS="${flag}"` }],
    [
      DEBIAN,
      {
        [`${DEBIAN}/environment`]: 'JAVA_OPTS=-Dzookeeper.skipACL=yes',
        '/etc/default/zookeeper': `JAVA_OPTS=${flag}`,
      },
    ],
    ['/zk/conf', { '/zk/conf/zookeeper-env.sh': `SERVER_JVMFLAGS="$SERVER_JVMFLAGS${flag}"` }],
    [
      '/zk/conf',
      { '/zk/conf/java.env': '. "$ZOOCFGDIR/more"', '/zk/conf/more': `JVMFLAGS=${flag}` },
    ],
    ['/zk/conf', { '/zk/conf/java.env': `if x; then JVMFLAGS=${flag}; else JVMFLAGS=-Xmx1g; fi` }],
    ['/zk/conf', { '/zk/bin/zkServer.sh': `# Apache Software Foundation\nZOOMAIN="${flag} Main"` }],
    ['/zk/conf', { [unit]: `${start}Description=it's\nEnvironment="JVMFLAGS=-Xmx1g ${flag}"` }],
    ['/zk/conf', { [unit]: `[Service]\nExecStart=java \\\n ${flag} Main ROOT/zk/conf/zoo.cfg` }],
    [
      '/zk/conf',
      {
        [unit]: start,
        [`${unit}.d/override.conf`]: '[Service]\nEnvironmentFile=-ROOT/flags',
        '/flags': `JVMFLAGS=-Xmx1g ${flag}`,
      },
    ],
  ];
  for (const [directory, files] of places) {
    const warnings = warningsFor({ [`${directory}/zoo.cfg`]: DECIDED, ...files });
    assert.deepEqual(additions(warnings), ['maxCnxns=7'], JSON.stringify(files));
  }
  assert.deepEqual(additions(warningsFor({ '/zoo.cfg': '' }, { JVMFLAGS: flag })), ['maxCnxns=7']);
});

test("a copy of ZooKeeper's zoo.cfg is compared with it, and another ensemble's is not", () => {
  const debian = {
    [`${DEBIAN}/zoo.cfg`]: 'server.1=[fd00::1]:2888:3888\nclientPort=2181',
    '/etc/default/zookeeper': 'JAVA_OPTS=-Dzookeeper.maxCnxns=7',
    '/etc/systemd/system/zookeeper.service': '[Service]\nEnvironment=JVMFLAGS=-Djute.maxbuffer=9',
  };
  const check = (line: string) =>
    additions(warningsFor({ '/etc/picket/zoo.cfg': `${line}\nclientPort=2181`, ...debian }));
  assert.deepEqual(check('server.1=[fd00::1]:2888:3888;2181'), ['maxCnxns=7', 'jute.maxbuffer=9']);
  assert.deepEqual(check('server.1=[fd00::2]:2888:3888'), []);
});

test('is silent about flags that change nothing', () => {
  const flags = `-Dzookeeper.log.dir=/x -Dzookeeper.snapCount=9 -Dcom.sun.management.jmxremote
    -Dzookeeper.sslQuorum=true -Dzookeeper.jute.maxbuffer=9 -DskipACL=yes -Dzookeeper.maxCnxns=1
    -Djute.maxbuffer=0x1000`;
  assert.deepEqual(forScript(`JVMFLAGS="${flags}"`, 'maxCnxns=2\njute.maxbuffer=4096'), []);
});

test('reports a flag that overrode zoo.cfg, and flags without an equivalent', () => {
  const flags = '-Djute.maxbuffer=9 -Dzookeeper.forceSync=no -Dzookeeper.kerberos.x=1';
  assert.match(
    forScript(`JVMFLAGS="${flags}"`, 'jute.maxbuffer=5').join('\n'),
    /^.*set jute.maxbuffer=9 there.*\n.*forceSync: Picket has no such setting.*\n.*not Kerberos$/,
  );
});

test('prints no secret, runs nothing, and admits what it cannot read', () => {
  const marker = path.join(tempDir(), 'ran');
  const script = `JVMFLAGS="-Dzookeeper.ssl.keyStore.password=hunter2 -Dzookeeper.unknown=hunter2
    -Dzookeeper.DigestAuthenticationProvider.superDigest=super:hunter2 $(touch "${marker}")
    -Dzookeeper.maxCnxns=1\\\n-Dzookeeper.ssl.trustStore.password=hunter2
    -Djute.maxbuffer=\`touch ${marker}\`"\nA='hunter2`;
  const warnings = forScript(script);
  assert.doesNotMatch(warnings.join(), /hunter2/);
  assert.deepEqual(additions(warnings).slice(0, 4), [
    ...['ssl.keyStore.password', 'DigestAuthenticationProvider.superDigest'],
    ...['maxCnxns', 'jute.maxbuffer'],
  ]);
  assert.match(warnings.join('\n'), /:6: .*unclosed quote.*\n.*:1: .*output of a command/);
  assert.ok(!fs.existsSync(marker));
});

test('survives scripts that grow, nest or include without end', () => {
  assert.deepEqual(forScript(`X=a\n${'X=$X$X\n'.repeat(100)}. java.env; . /dev/zero`), []);
  assert.match(forScript(`X=${'${X:-'.repeat(40_000)}`).join(), /nested too deeply/);
});

test('names the defaults that differ, only where ZooKeeper was set up', () => {
  const all = ['enforceQuota=false', 'extendedTypesEnabled=false', 'admin.serverAddress=0.0.0.0'];
  const check = (files: Record<string, string>) =>
    additions(warningsFor({ '/conf/zoo.cfg': 'clientPort=2181', ...files }));
  assert.deepEqual(check({}), []);
  assert.deepEqual(check({ '/conf/java.env': 'CLIENT_JVMFLAGS=-Xmx1g' }), []);
  assert.deepEqual(check({ '/conf/environment': 'JAVA_OPTS=""' }), all);
  const debian = {
    [`${DEBIAN}/zoo.cfg`]: 'clientPort=2181\ndataDir=ROOT/data',
    [`${DEBIAN}/environment`]: 'JAVA_OPTS=""',
  };
  assert.deepEqual(check(debian), []);
  assert.deepEqual(check({ ...debian, '/data/version-2/log.1': '' }), all);
  const enforced = 'JAVA_OPTS=-Dzookeeper.enforceQuota=true';
  assert.deepEqual(check({ '/conf/environment': enforced }), all.slice(1));
});
