/** zoo.cfg, myid, password and key files in the encodings that editors produce. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { readClusterKey } from '../../../../node/common/config/cluster-key.ts';
import { readJaasFile } from '../../../../node/common/config/jaas.ts';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import {
  CLUSTER_KEY,
  MQTT_PASSWORD,
  readSecret,
} from '../../../../node/common/config/secret-file.ts';
import { decodeFile, readTextFile } from '../../../../node/common/config/text-file.ts';
import { loadLocalConfig } from '../../../../node/tools/management/connection/own-config.ts';
import { encodeAsText, encodeInAllForms } from '../../../helpers/commands/saved-forms.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const KEY = 'der Schlüssel aller Boards';
const directory = tempDir();

function write(name: string, content: string | Buffer = ''): string {
  const file = path.join(directory, name);
  fs.writeFileSync(file, content);
  return file;
}

test('zoo.cfg, its dynamic file and myid read the same in every encoding', () => {
  const text = `dataDir=${directory}
picket.domain.2=site=Küche
dynamicConfigFile=${directory}/d
`;
  for (const [encoding, bytes] of encodeAsText(text)) {
    write('myid', encodeInAllForms('2\n').get(encoding));
    write('d', encodeInAllForms('server.1=a:1:2\nserver.2=b:1:2;2181\n').get(encoding));
    const { sid, clientPort, domains } = loadConfigFile(write('zoo.cfg', bytes)).config;
    assert.deepEqual([sid, clientPort, domains.get(2)?.get('site')], [2, 2181, 'Küche'], encoding);
  }
});

// The playbooks' reader is tested with the same files.
for (const { name, hex, text, error } of JSON.parse(readFile('test/fixtures/text-files.json').text))
  test(`${name}: ${error ?? 'is read'}`, () => {
    const read = (): string => decodeFile('f', Buffer.from(hex, 'hex'));
    if (error === undefined) assert.equal(read(), text);
    else assert.throws(read, { message: new RegExp(`^f has ${error}[;,]`) });
  });

test('each file of a configuration is refused with its line, until iconv has converted it', () => {
  const jaas = '// für\n/* für\n */ Server { M required user_a="//ä"; };';
  const [dynamicFile, jaasFile] = [write('d'), write('jaas')];
  const lines = `dynamicConfigFile=${dynamicFile}\npicket.sasl.jaasFile=${jaasFile}`;
  const files = [
    ['zoo.cfg', `dataDir=${directory}\npicket.domain.2=site=Küche\n${lines}`, 2],
    ['d', '# für\nserver.1=a:1:2\nserver.2=b:1:2;2181\xa0', 3],
    ['myid', '# für\n2\xa0', 2],
    ['jaas', jaas, 3],
  ] as const;
  const [file = ''] = files.map(([name, text]) => write(name, text));
  for (const [name, text, line] of files) {
    const saved = write(name, Buffer.from(text, 'latin1'));
    const message = new RegExp(`/${name}:? has .* on line ${line}; .* iconv -f latin1 -t utf-8`);
    for (const load of [loadConfigFile, loadLocalConfig]) assert.throws(() => load(file), message);
    write(name, execFileSync('iconv', ['-f', 'latin1', '-t', 'utf-8', saved]));
  }
  assert.equal(loadConfigFile(file).config.domains.get(2)?.get('site'), 'Küche');
  assert.equal(readJaasFile(jaasFile).users('Server').get('a'), '//ä');
});

test('a key in Latin-1 and a JAAS file with comments in Latin-1 load', () => {
  const jaas = '/* für\n für */ Server { M required user_a="b"; }; // für';
  const file = write(
    'zoo.cfg',
    `dataDir=${directory}
picket.cluster.keyFile=${write('key', Buffer.from(KEY, 'latin1'))}
picket.sasl.jaasFile=${write('jaas', Buffer.from(jaas, 'latin1'))}`,
  );
  for (const load of [loadConfigFile, loadLocalConfig]) assert.doesNotThrow(() => load(file));
});

test('an empty dynamic file causes a warning', () => {
  const file = write('zoo.cfg', `dataDir=${directory}\ndynamicConfigFile=${write('d')}`);
  assert.match(
    loadConfigFile(file).warnings.join(),
    /is empty, which is valid only for a standalone/,
  );
});

test('a secret reads the same in every encoding', () => {
  for (const [encoding, bytes] of encodeInAllForms(`${KEY}\nanother line\n`)) {
    assert.equal(readSecret(write('key', bytes), CLUSTER_KEY).text, KEY, encoding);
  }
  for (const [encoding, bytes] of encodeInAllForms('\n')) {
    assert.throws(() => readSecret(write('pw', bytes), MQTT_PASSWORD), /is empty/, encoding);
  }
});

test('reads the second cluster key like the first, and names its setting in an error', () => {
  const clusterKeyFile = write('first', Buffer.from('the first cluster key'));
  const read = (bytes: Buffer): unknown =>
    readClusterKey({ clusterKeyFile, secondClusterKeyFile: write('second', bytes) })?.second;
  for (const [encoding, bytes] of encodeInAllForms(`${KEY}\n`))
    assert.equal(String(read(bytes)), KEY, encoding);
  assert.throws(() => read(Buffer.from('short')), /picket.cluster.secondKeyFile: .*copy it/);
});

test('a secret keeps its dashes and quotes, with a warning that does not reveal it', () => {
  for (const secret of ['open–sesame', '"sesame"', 'sesame # broker', '{\\rtf1 sesame']) {
    const { text, warning = 'sesame' } = readSecret(write('pw', secret), MQTT_PASSWORD);
    assert.equal(text, secret);
    assert.doesNotMatch(warning, /sesame/);
  }
});

test('a header stays the secret, with a warning that names the remedy', () => {
  for (const text of [
    `-----BEGIN PRIVATE KEY-----\n${KEY}\n-----END PRIVATE KEY-----`,
    '-----BEGIN PRIVATE KEY-----',
    '#Managed by Ansible\n# key version 2',
    `#picket-cluster-key\n${KEY}`,
    `// do not edit this file\n${KEY}`,
    `The key of our rack\n\n${KEY}`,
    `$ANSIBLE_VAULT;1.1;AES256\n${KEY}`,
    `version https://git-lfs.github.com/spec/v1\noid ${KEY}`,
    `ssh-ed25519 ${KEY} pi@board1`,
    '{{ picket_cluster_key }}',
    'head -c 32 /dev/urandom | base64',
    '$(cat /run/secrets/key)',
    'openssl rand -base64 32',
    '#ansible-managed-file\n# key version 2',
    'b3BlbnNzaC1rZXktdjEAAAAABG5vbmUA',
    'MIIEEgIBAzCCA7wGCSqGSIb3DQEHAaCC',
    '$PICKET_CLUSTER_KEY',
    '/run/secrets/cluster-key',
    `age-encryption.org/v1\n${KEY}`,
  ]) {
    const key = readSecret(write('key', text), CLUSTER_KEY);
    assert.equal(key.text, text.split('\n')[0]);
    assert.match(key.warning ?? '', /guess.*tls#rotating-the-key/, text);
    assert.match(readSecret(write('pw', text), MQTT_PASSWORD).warning ?? '', /guess.*first line$/);
  }
});

test('a binary key is guessable if it is a key store or zeros, but not if it is random', () => {
  const read = (hex: string) => readSecret(write('key', Buffer.from(hex, 'hex')), CLUSTER_KEY);
  const pkcs12 = '308203f20201033082039c06092a864886f70d010701a082038d0a55';
  const jks = 'feedfeed0000000200000001000000010001610a55';
  for (const hex of [pkcs12, jks, '00'.repeat(44), 'ff'.repeat(44)]) {
    const { isGuessable, warning = '' } = read(hex);
    assert.ok(isGuessable, hex);
    assert.match(warning, /guess.*tls#rotating-the-key/);
  }
  assert.equal(read(pkcs12).text, Buffer.from(pkcs12.slice(0, -4), 'hex').toString());
  assert.equal(read('9f0d00c3281be280a1ff7f0410fe33908877aa01').isGuessable, false);
});

test('lines after a secret cause a warning, unless they are comments', () => {
  const warningFor = (text: string) => readSecret(write('key', text), CLUSTER_KEY).warning;
  assert.match(warningFor('0123456789abcdef\nsecond\n') ?? '', /only the first is used/);
  for (const key of ['//0123456789abcdef', '#0123456789abcdef', 'correct horse battery staple'])
    assert.equal(warningFor(`${key}\n\n# key version 2\n`), undefined);
});

test('a file that is not plain text is rejected with the reason', () => {
  assert.throws(() => loadConfigFile(write('a.cfg', '{\\rtf1\\ansi')), /dataDir/);
  assert.throws(() => loadConfigFile(write('a.cfg', '\n<!DOCTYPE html>')), /dataDir/);
  assert.throws(() => loadConfigFile(write('b.cfg.txt').slice(0, -4)), /cfg\.txt does; rename/);
  assert.throws(() => loadConfigFile(directory), /is a directory/);
  assert.throws(() => readTextFile(write('long', 'abc'), 2), /larger than 2 bytes/);
});
