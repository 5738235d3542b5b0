/** `picket config` without a running server: its edits, refusals and comparisons. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { sharedSettings } from '../../../../node/common/config/config-text.ts';
import { linePrints } from '../../../../node/common/config/line-prints.ts';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { ExitCode } from '../../../../node/server/runtime/exit-codes.ts';
import { isKeyReplaced } from '../../../../node/tools/cli/check/key-findings.ts';
import { describeOthers } from '../../../../node/tools/cli/config/comparison.ts';
import { checkKey } from '../../../../node/tools/cli/config/key-rules.ts';
import { validate } from '../../../../node/tools/cli/config/validation.ts';
import { setLines } from '../../../../node/tools/management/board/config-editor.ts';
import { LocalBoard } from '../../../../node/tools/management/board/local-board.ts';
import { comparerOf } from '../../../../node/tools/management/board/running-settings.ts';
import { writeWithUndo } from '../../../../node/tools/management/board/undo-file.ts';
import { assertExit } from '../../../helpers/commands/recover-command.ts';
import { SetupBoard } from '../../../helpers/commands/setup-board.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { killAll } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const read = (...lines: string[]) =>
  readConfig(['dataDir=/data', 'clientPort=2181', ...lines].join('\n'), { file: 'zoo.cfg' });

test('an edit keeps comments, line endings and the encoding, and drops duplicates', () => {
  const before = '# café\r\nmaxCnxns = 1\r\n# tick\r\nzookeeper.maxCnxns:2\\\r\n  0\r\ntickTime=9';
  const after = '# café\r\n# tick\r\nmaxCnxns=3\r\ntickTime=9\r\npicket.mqtt.topic=\\u00e9\r\n';
  const encodings: ((text: string) => Buffer)[] = [
    (it) => Buffer.from(it),
    (it) => Buffer.from(`\ufeff${it}`),
    (it) => Buffer.from(it, 'latin1'),
    (it) => Buffer.from(`\ufeff${it}`, 'utf16le'),
    (it) => Buffer.from(`\ufeff${it}`, 'utf16le').swap16(),
  ];
  for (const encode of encodings) {
    const values = { maxCnxns: '3', 'picket.mqtt.topic': 'é' };
    assert.deepEqual(setLines(encode(before), values), encode(after));
    assert.deepEqual(setLines(encode(after), values), encode(after));
  }
  assert.equal(
    `${setLines(Buffer.from('\ufeffa=1\nb=2\\'), { a: null, c: '3' })}`,
    '\ufeffb=2\\\n\nc=3\n',
  );
});

test('a key that needs a procedure is refused with a section of the manual', () => {
  const keys = `server.4 weight.1 peerType dataDir dataLogDir clientPort picket.cluster.tls
    picket.cluster.keyFile picket.cluster.secondKeyFile quorum.auth.enableSasl reconfigEnabled
    sslQuorum standaloneEnabled db.autocreate DigestAuthenticationProvider.superDigest`;
  for (const key of keys.split(/\s+/))
    for (const isRemoval of [false, true])
      assert.throws(() => checkKey(key, isRemoval, read()), /procedure: .* help \S+#/, key);
  assert.throws(() => checkKey('picket.mqtt.ulr', false, read()), /did you mean picket.mqtt.url/);
  assert.throws(() => checkKey('snapCount', false, read()), /has no effect/);
  assert.throws(() => checkKey('ssl.keyStore.password', false, read()), /passwordPath=-/);
  checkKey('tyop', true, read('tyop=1'));
});

test('a value that the server would reject or ignore is refused', async () => {
  const board = new LocalBoard('config', (await SetupBoard.create()).file);
  const check = (line: string, server = board.server) => {
    const values = Object.fromEntries(line.split(' ').map((it) => it.split('=')));
    const planned = Object.assign(Object.create(board), { server });
    return validate(planned, `${setLines(fs.readFileSync(board.file), values)}`, values);
  };
  const lines = `tickTime=soon jute.maxbuffer=4M audit.enable=on skipACL=true
    picket.mqtt.catchUp=true picket.mqtt.passwordFile=${board.file}
    sessionRequireClientSASLAuth=true secureClientPort=2281 4lw.commands.whitelist=stats`;
  for (const line of lines.split(/\s+/))
    await assert.rejects(check(line), /nothing was changed/, line);
  assert.match(`${await check('skipACL=yes')}`, /every client/);
  if (process.getuid?.() !== 0) return;
  const user = { uid: 65_534, gid: 65_534, groups: [], name: 'nobody', isGuessed: false };
  fs.chmodSync(path.dirname(board.file), 0o777);
  const file = path.join(path.dirname(board.file), 'password');
  fs.writeFileSync(file, 'secret\n', { mode: 0o600 });
  const broker = 'picket.mqtt.url=mqtt://127.0.0.1 picket.mqtt.username=a';
  const login = `${broker} picket.mqtt.passwordFile=${file}`;
  await assert.rejects(check(login, { ...board.server, user }), /user nobody cannot/);
});

test('a new value in the wrong unit needs --force', async () => {
  const board = await SetupBoard.create();
  const line = 'config set tickTime=5 maxSessionTimeout=60 cnxTimeout=0x5 syncLimit=10000';
  const units = /tickTime: .*milliseconds.*maxSession.*cnxTimeout.*syncLimit: .*ticks.*--force/s;
  await board.refuses(line, ExitCode.invalidInvocation, units);
  await board.succeeds(`${line} --force`, /Changed/);
  await board.succeeds('config set tickTime=5 cnxTimeout=100 picket.leader.stallLimitMs=0');
});

test('what a server does not report is never taken for agreement', () => {
  const { config } = read('tickTime=1000', 'maxCnxns=5', 'superUser=1234', 'picket.page=read');
  const other = read('maxCnxns=6', 'superUser=5678', 'picket.page=read').config;
  const keys = ['tickTime', 'maxCnxns', 'superUser', 'initLimit'];
  const [lines, settings] = [linePrints(other), sharedSettings(other)];
  assert.doesNotMatch(JSON.stringify(lines), /5678|\/data/);
  assert.deepEqual(keys.map(comparerOf(config, { lines, settings })), [
    'differs',
    'differs',
    'unknown',
    'same',
  ]);
  const compare = comparerOf(config, undefined);
  assert.deepEqual(new Set(keys.map(compare)), new Set(['unknown']));
  const server = { sid: 2, host: 'pi2', keys: [], obstacle: 'it is down', compare };
  assert.deepEqual(describeOthers([server], ['maxCnxns'], { maxCnxns: null }, 'whole'), [
    'pi2 (server 2) could not be compared: it is down.',
    'Run there:',
    '  sudo picket config unset maxCnxns',
  ]);
});

test('the commands keep a symlink and mode, hide secrets, and refuse managed boards', async () => {
  const board = await SetupBoard.create(
    'ssl.keyStore.password=hunter2',
    'ssl.keystore.pasword=hunter3',
  );
  const text = board.read();
  fs.renameSync(board.file, board.path('real.cfg'));
  fs.symlinkSync('real.cfg', board.file);
  fs.chmodSync(board.file, 0o604);
  await board.succeeds('config set zookeeper.maxCnxns=5', /Changed: maxCnxns.*not running/);
  const json = await board.succeeds('config list --json', /"key": "maxCnxns",\s+"value": "5"/);
  assert.doesNotMatch(json, /hunter/);
  await board.succeeds('config unset maxCnxns');
  assert.equal(board.read('real.cfg'), text);
  assert.ok(fs.lstatSync(board.file).isSymbolicLink());
  assert.equal(fs.statSync(board.file).mode & 0o777, 0o604);
  fs.appendFileSync(board.file, '# BEGIN picket.cluster\n');
  await board.refuses('config set maxCnxns=5', ExitCode.invalidInvocation, /playbooks manage/);
});

test("the manual's command generates a cluster key, but keeps an existing one", () => {
  const dir = tempDir();
  const [, block = ''] =
    /```sh\n([^`]*urandom[^`]*)```/.exec(readFile('docs/operate/security.md').text) ?? [];
  const script = `${block.replaceAll('sudo ', '').replaceAll('/etc/picket', dir)} cat ${dir}/*`;
  const [first, second] = [1, 2].map(() => execFileSync('sh', ['-c', script]).toString());
  assert.equal(first?.length, 45);
  assert.equal(second, first);
});

test('a key counts as replaced, but in no step of a rotation', () => {
  const dir = tempDir();
  for (const name of 'ab') fs.writeFileSync(path.join(dir, name), `${name}7c1e09f4b2d85a36e\n`);
  const configOf = ([first, second]: string) =>
    read(
      `picket.cluster.keyFile=${dir}/${first}`,
      second === undefined ? '' : `picket.cluster.secondKeyFile=${dir}/${second}`,
    ).config;
  for (const step of ['a a', 'a ab', 'ab ba', 'ba b', 'a b', 'a ba']) {
    const [running = '', written = ''] = step.split(' ');
    const [old, now] = [configOf(running), configOf(written)];
    assert.equal(isKeyReplaced(now, { lines: linePrints(old) }), step.startsWith('a b'), step);
  }
});

test('an interrupted change that is no longer valid is undone', async (t) => {
  t.after(killAll);
  const board = await SetupBoard.create();
  const text = board.read();
  const line = `picket.sasl.jaasFile=${board.path('deleted')}`;
  writeWithUndo(new LocalBoard('config', board.file), Buffer.from(`${text}${line}\n`));
  assertExit(await board.run(`config set ${line}`), ExitCode.invalidInvocation, /Undoing.*exist/s);
  assert.equal(board.read(), text);
  await board.write('/serving');
});
