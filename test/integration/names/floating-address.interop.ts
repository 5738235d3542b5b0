/**
 * Avahi publishes a floating address of global scope under its holder's name. Servers and clients
 * must still use the board's own address, or their connections break when the floating one moves.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createHomeNetwork,
  skipWithoutHomeNetwork as skip,
  startDns,
} from '../../helpers/net/home-network.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const NUMBERS = [1, 2, 3];
const NAMES = NUMBERS.map((it) => `board${it}.local`);
const FLOATING = /10\.99\.0\.10\d/;
const WAIT_MS = 30_000;
const SOURCE = new URL('../../../node/', import.meta.url).href;
/** Opens a session at each name. Each line of input is a resolver call, or asks for a read. */
const CLIENT = `
  import readline from 'node:readline';
  import { connect } from '${SOURCE}exports/index.js';
  import * as resolver from '${SOURCE}common/names/resolver.js';
  const clients = await Promise.all(${JSON.stringify(NAMES)}.map((name) => connect(name)));
  for await (const line of readline.createInterface(process.stdin)) {
    const [call, name] = line.split(' ');
    const result = name ? resolver[call](name) : Promise.all(clients.map((it) => it.sync()));
    console.log('result', String(await result.catch((error) => error.code)));
  }`;

test('connections to .local names avoid floating addresses', { skip }, async (t) => {
  const board = await createHomeNetwork(t, NUMBERS.length);
  await startDns(board(1));
  const onAll = async (script: string): Promise<string> =>
    (await Promise.all(NUMBERS.map((it) => board(it).sh(script)))).join('');
  const float = (holder: number, verb: string, number: number) =>
    board(holder).sh(`ip address ${verb} 10.99.0.${100 + number}/32 dev eth0`);

  // Every board holds one, so that every link is at risk. A board would resolve itself to docker0.
  await onAll('ip link delete docker0');
  for (const number of NUMBERS) await float(number, 'add', number);
  await until('Avahi to prefer the floating addresses', WAIT_MS, async () => {
    const lines = await onAll(`getent hosts ${NAMES.join(' ')} || true`);
    return lines.split(FLOATING).length > NUMBERS.length ** 2;
  });
  for (const number of NUMBERS) {
    const { home } = board(number);
    board(number).configure(number, [
      ...NUMBERS.map((it) => `server.${it}=board${it}.local:2888:3888`),
      ...STABLE_LEADER,
      `admin.serverAddress=board${number}.local`,
    ]);
    board(number).picket(['server', home.configFile]);
  }
  await board(1).awaitOutput(['status'], /^Healthy/);
  const client = board(1).start([process.execPath, '--input-type=module', '-e', CLIENT]);
  const ask = async (line: string): Promise<string> => {
    client.write(`${line}\n`);
    return (await client.waitFor(/result (.*)\n/, WAIT_MS))[1] ?? '';
  };
  await ask('read');

  await t.test('no connection or port has a floating address', async () => {
    assert.doesNotMatch(await onAll('ss -Htn state established state listening'), FLOATING);
  });

  await t.test("a dead board's name does not lead to the next holder", async () => {
    await ask('lookUp board3.local');
    // Without its link, the board cannot withdraw its addresses from the others' caches.
    await board(3).sh('ip link set eth0 down');
    await float(2, 'add', 3);
    await board(1).sh('ip neighbour flush all');
    const isGone = async () => (await ask('lookUp board3.local')) === 'ENOTFOUND';
    await until('the name to be unknown', WAIT_MS, isGone);
    assert.equal(await ask('lookUpPeer board3.local'), '10.99.0.3');
  });
});
