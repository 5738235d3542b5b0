/** zoo.cfg, myid, password and key files in the encodings that editors produce. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { readClusterKey } from '../../../../node/common/config/cluster-key.ts';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import {
  CLUSTER_KEY,
  MQTT_PASSWORD,
  readSecret,
} from '../../../../node/common/config/secret-file.ts';
import { readTextFile } from '../../../../node/common/config/text-file.ts';
import { decodeGasp, encodeGasp } from '../../../../node/server/net/peer/gasp-port.ts';
import { encodeInAllForms } from '../../../helpers/commands/saved-forms.ts';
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
  for (const [encoding, bytes] of encodeInAllForms(text)) {
    write('myid', encodeInAllForms('2\n').get(encoding));
    write('d', encodeInAllForms('server.1=a:1:2\nserver.2=b:1:2;2181\n').get(encoding));
    const { sid, clientPort, domains } = loadConfigFile(write('zoo.cfg', bytes)).config;
    assert.deepEqual([sid, clientPort, domains.get(2)?.get('site')], [2, 2181, 'Küche'], encoding);
  }
});

test('UTF-8 lines that a shell appended to a UTF-16 file are read', () => {
  for (const encoding of ['UTF-16', 'UTF-16, big-endian']) {
    const saved = encodeInAllForms('a=1\n').get(encoding) ?? assert.fail();
    for (const added of ['b=2\n', 'b=ü\n', '\n']) {
      const file = write('mixed', Buffer.concat([saved, Buffer.from(added)]));
      assert.equal(readTextFile(file).text, `a=1\n${added}`, encoding);
    }
    assert.equal(
      readTextFile(write('pure', encodeInAllForms('a=乂上').get(encoding))).text,
      'a=乂上',
    );
  }
});

test('UTF-16 lines that PowerShell appended cause a warning, and the others are read', () => {
  const added = Buffer.from('server.1=board1.local:2888:3888\r\n', 'utf16le');
  const bytes = Buffer.concat([Buffer.from('dataDir=/dd\nclientPort=2181\n'), added]);
  const { config, warnings } = loadConfigFile(write('zoo.cfg', bytes));
  assert.deepEqual([config.clientPort, warnings.length], [2181, 1]);
  assert.match(warnings.join(), /:3: .*server\.1 is encoded in UTF-16/);
});

test('a path that is garbled by a Latin-1 comment causes a warning', () => {
  const parts = [Buffer.from('dataDir=/küche\n'), Buffer.from('# für\n', 'latin1')];
  const { warnings } = loadConfigFile(write('zoo.cfg', Buffer.concat(parts)));
  assert.match(warnings.join(), /mixes UTF-8 and Latin-1; did you mean \/küche\?/);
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

test('accepts a dying gasp signed with the key as version 0.1.0 reads it from the same file', () => {
  const gasp = { sid: 0, boot: 'b', reason: 'r' };
  const binary = Buffer.from('9f0d00c3281be280a1ff7f0410fe33908877aa01', 'hex');
  const encodings = encodeInAllForms(`${KEY} \n`).set('binary', binary);
  // Skip this form, because 0.1.0 rejects a key file whose first line is blank.
  encodings.delete('blanks');
  for (const [encoding, bytes] of encodings) {
    const legacyKey = Buffer.from(bytes.toString().split(/\r?\n/)[0] ?? '');
    const key = readClusterKey({ clusterKeyFile: write('key', bytes) }) ?? assert.fail();
    assert.deepEqual(decodeGasp(encodeGasp(gasp, 0, legacyKey), key), gasp, encoding);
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
  assert.throws(() => loadConfigFile(write('a.cfg', '{\\rtf1\\ansi')), /rich text.*plain text/);
  assert.throws(() => loadConfigFile(write('a.cfg', '\n<!DOCTYPE html>')), /a web page/);
  assert.throws(() => loadConfigFile(write('b.cfg.txt').slice(0, -4)), /cfg\.txt does; rename/);
  assert.throws(() => loadConfigFile(directory), /is a directory/);
  assert.throws(() => readTextFile(write('long', 'abc'), 2), /larger than 2 bytes/);
});
