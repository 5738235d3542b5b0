/** The parts of `picket init`, `invite` and `join` that need no server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { matchesFile } from '../../../../node/common/config/members-in-force.ts';
import { pskContextOptions } from '../../../../node/common/tls/context-options.ts';
import { ExitCode } from '../../../../node/server/runtime/exit-codes.ts';
import { addCaller, type Caller } from '../../../../node/tools/cli/setup/founding.ts';
import { type Channel, connect, listen } from '../../../../node/tools/cli/setup/invitation.ts';
import {
  readChosenSecret,
  readInvitation,
} from '../../../../node/tools/cli/setup/invitation-argument.ts';
import { adoptSharedKeys, listSharedKeys } from '../../../../node/tools/cli/setup/shared-keys.ts';
import { editConfig, writeEdit } from '../../../../node/tools/management/board/config-editor.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { RawSocket } from '../../../helpers/net/raw-sockets.ts';
import { eventually, until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const SECRET = '0123456789abcdef'.repeat(2);
const DENIED = { exitCode: ExitCode.denied };

test('a secret file may have any encoding, or the whole command', async () => {
  const file = path.join(tempDir(), 'secret');
  const utf16 = () => Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le');
  const texts = [SECRET.toUpperCase(), `\ufeff${SECRET}\r\n`, ` echo ${SECRET} | picket join a\n`];
  for (const content of [...texts, utf16(), utf16().swap16()]) {
    fs.writeFileSync(file, content);
    assert.deepEqual(await readInvitation('a', file), {
      inviter: { host: 'a', port: 2887 },
      secret: SECRET,
    });
  }
});

test('a secret that others can guess is refused', () => {
  const file = path.join(tempDir(), 'secret');
  const read = (secret: string): string => {
    fs.writeFileSync(file, secret);
    return readChosenSecret(file);
  };
  const sequences = ['00112233445566778899aabbccddeeff', '1234567890'.repeat(4).slice(0, 32)];
  for (const secret of ['0'.repeat(32), SECRET, '9f3c51e7a0b86d24'.repeat(2), ...sequences])
    assert.throws(() => read(secret), /others can guess; make one with: openssl/, secret);
  assert.equal(read('6c1f0e9ab4d27735e8a90c4b1fd36e52'), '6c1f0e9ab4d27735e8a90c4b1fd36e52');
});

test('the error for a malformed invitation does not repeat the secret', async () => {
  for (const line of ['@/@', 'a:@', 'a,b/@', 'a/@0', 'a:99999/@', 'a @', 'a a/@', 'a/@ file']) {
    const [argument = '', file] = line.replaceAll('@', SECRET).split(' ');
    await assert.rejects(
      readInvitation(argument, file),
      ({ message }: Error) => !message.includes(SECRET),
      line,
    );
  }
});

test('a board counts once for founding, and only while it keeps calling', () => {
  const call = (host: string, source: number, calledMs = 0, others: number[] = []): Caller => ({
    server: { sid: 0, host, quorumPort: 2888, electionPort: 3888, role: 'observer' },
    source: `10.0.0.${source}`,
    addresses: [source, ...others].map((it) => `10.0.0.${it}`).concat('172.17.0.1'),
    calledMs,
  });
  const count = (...calls: Caller[]): number => calls.reduce<Caller[]>(addCaller, []).length;
  assert.equal(count(call('b', 2), call('c', 3, 29_000)), 2);
  assert.equal(count(call('b', 2), call('c', 3, 31_000)), 1);
  assert.equal(count(call('b', 2), call('b', 2, 20_000), call('c', 3, 31_000)), 2);
  assert.equal(count(call('b', 2), call('B', 3)), 1, 'two boards with one name');
  assert.equal(count(call('b', 2), call('renamed', 102, 0, [2])), 1);
});

test('an address is ignored after 10 wrong secrets', async (t) => {
  const { address, secret, seen } = await invite(t);
  for (let count = 0; count < 9; count += 1) await assert.rejects(connect(address, SECRET), DENIED);
  await connect(address, secret);
  await assert.rejects(connect(address, SECRET), DENIED);
  await eventually('the last refusal', () => seen.refusals === 10);
  await assert.rejects(connect(address, secret), DENIED);
  assert.equal(seen.channels.length, 1);
});

test('an invitation ends after wrong secrets from 100 addresses', async (t) => {
  const { address, seen } = await invite(t);
  const pskCallback = () => ({ identity: 'other', psk: Buffer.from(SECRET) });
  const secureContext = tls.createSecureContext(pskContextOptions());
  for (let count = 1; count <= 100; count += 1) {
    const socket = net.connect({ ...address, localAddress: `127.0.0.${count}` });
    await assert.rejects(
      once(tls.connect({ socket, secureContext, pskCallback }), 'secureConnect'),
    );
    await until('the refusal', 60_000, () => seen.refusals === count, 1);
    assert.equal(seen.hasEnded, count === 100);
  }
});

test('an invitation accepts 32 connections', async (t) => {
  const { address, secret } = await invite(t);
  for (let count = 0; count < 31; count += 1) await RawSocket.connect(address.port);
  await connect(address, secret);
  await assert.rejects(connect(address, secret), /too many connections/);
});

test('a message over 128 KiB or silence ends the connection', { timeout: 30_000 }, async (t) => {
  const { address, secret, seen } = await invite(t);
  const joiner = await connect(address, secret);
  const inviter = await until('the connection', 60_000, () => seen.channels[0]);
  const a = 'x'.repeat(128 * 1024 - '{"a":""}'.length);
  joiner.send({ a });
  assert.deepEqual(await inviter.receive(60_000), { a });
  joiner.send({ ab: a });
  assert.ok((await inviter.receive(60_000)) === null);
  assert.equal(await (await connect(address, secret)).receive(1), null);
});

test("a joining board takes over the ensemble's keys, but not a board's", () => {
  const local = `dataDir=/a dataLogDir=/b server.1=a:1:2 forceSync=no picket.domain.1=rack=a
    unknown=1 picket.power.1=x picket.ups=x picket.voters.eligible=false picket.cluster.keyFile=/c`;
  assert.deepEqual(listSharedKeys(read(`${local} zookeeper.skipACL=yes`).settings), {
    skipACL: 'yes',
  });
  for (const [key = '', offered = '', own, expected] of [
    ['tickTime', '500', '2000', '500'],
    ['clientPort', '2181', '2182', '2182'],
    ['clientPort', '0', '2181', '0'],
    ['clientPortAddress', '192.0.2.1', '', 'board2'],
    ['admin.serverAddress', '127.0.0.1', '', '127.0.0.1'],
    ['picket.mqtt.passwordFile', '/a', '', '/a'],
    ['ssl.keyStore.location', '/a', '/b', '/b'],
    ['dataDir', '/a', ''],
    ['admin.x\ndataDir', '/a', ''],
  ]) {
    const { settings } = read(own ? `${key}=${own}` : '');
    assert.equal(adoptSharedKeys({ [key]: offered }, settings, 'board2')[key], expected, key);
  }
});

test('repeated edits do not grow zoo.cfg, and keep its line endings and mode', () => {
  const file = path.join(tempDir(), 'zoo.cfg');
  fs.writeFileSync(file, '# mine\r\nserver.1=a\\\r\n  b\r\nserver.2=c\r\nx=1\r\n', { mode: 0o600 });
  for (const added of [['x=2', 'server.1=d'], ['server.1=e'], ['server.1=f']]) {
    const isServer = (key: string): boolean => key !== 'x';
    writeEdit(
      editConfig('join', file, (key) => isServer(key) || added.length > 1, added, isServer),
    );
  }
  assert.deepEqual(fs.readFileSync(file, 'utf8').split('\r\n'), [
    ...['# mine', '# Before picket join: server.2=c', '# Before picket join: x=1', ''],
    ...['# Added by picket join', 'x=2', 'server.1=f', ''],
  ]);
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
});

test('with automatic voters, zoo.cfg need only list this server and another member', () => {
  const configOf = (servers: string, max: 0 | 5) => {
    const lines = servers.replace(/(\d)(\w)/g, 'server.$1=$2:2888:3888');
    const { config } = read(`dataDir=/a clientPort=2181 standaloneEnabled=false ${lines}`);
    return { ...config, sid: 1, voters: { ...config.voters, max } };
  };
  const matches = (file: string, members = '1a 2b 3c', max: 0 | 5 = 5): boolean =>
    matchesFile(configOf(file, max), configOf(members, max));
  for (const file of ['1a 2b', '1a 3c 4d', '1a 2b:observer 3c']) {
    assert.ok(matches(file), file);
    assert.ok(!matches(file, undefined, 0), file);
  }
  for (const file of ['1a', '1a 4d', '1a 2b 3x']) assert.ok(!matches(file), file);
  assert.ok(matches('1a 2b', '1a'));
  assert.ok(!matches('1a 2b 3c', '2b 3c'));
});

function read(lines: string) {
  return readConfig(lines.replaceAll(' ', '\n'), { file: 'zoo.cfg', readText: () => undefined });
}

async function invite(t: TestContext) {
  const [port = 0] = await claimPorts(1);
  const address = { host: '127.0.0.1', port };
  const channels: Channel[] = [];
  const seen = { channels, refusals: 0, hasEnded: false };
  const { secret, close } = await listen(address, {
    onChannel: (channel) => channels.push(channel),
    onRefused: () => {
      seen.refusals += 1;
    },
    onTooManyFailures: () => {
      seen.hasEnded = true;
    },
  });
  t.after(close);
  return { address, secret, seen };
}
