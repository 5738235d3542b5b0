/** Name resolution against Avahi, nss-mdns and dnsmasq, in network namespaces. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  createHomeNetwork,
  dropIncoming,
  setNameServices,
  skipWithoutHomeNetwork as skip,
  startDns,
  startFailingDns,
} from '../../helpers/net/home-network.ts';
import type { LateBoard } from '../../helpers/net/late-boards.ts';
import { until } from '../../helpers/system/processes.ts';

const NAMES = new URL('../../../node/common/names/', import.meta.url).href;
/** For each line of input, looks up all its names, and prints the first result. */
const PROGRAM = `
  import readline from 'node:readline';
  import * as resolver from '${NAMES}resolver.js';
  import * as system from '${NAMES}system-lookup.js';
  if (process.argv[1] !== 'Command') system.setSystemLookup(system['lookUpIn' + process.argv[1]]);
  for await (const line of readline.createInterface(process.stdin)) {
    const [call, ...names] = line.split(' ');
    const done = new AbortController();
    const lookups = names.map((name) => resolver[call](name, done.signal));
    console.log('result', String(await Promise.race(lookups).catch((error) => error.code)));
    done.abort();
  }`;
const DEAD = 'a.local b.local c.local';
const SILENT_DNS = 'udp dport 53';
const LOCAL_ZONE = `--dns-rr=local,6,0000${'00000001'.repeat(5)}`;
/** The system resolver then waits longer than a test does. */
const PATIENT = 'echo options timeout:30 attempts:5 >>/etc/resolv.conf';

describe('name resolution', { skip, concurrency: 2 }, () => {
  it('finds a .local name beside dead ones, without DNS or a resolver process', async (t) => {
    const board = await createHomeNetwork(t, 3);
    await startDns(board(1));
    await board(2).sh(PATIENT);
    const server = start(board(2), 'Child');
    assert.equal(await server.first('gone.local'), 'ENOTFOUND');
    await dropIncoming(board(1), SILENT_DNS);
    assert.equal(await server.first(`${DEAD} BOARD3.local.`), '10.99.0.3');
    assert.equal(await board(2).sh(`pgrep -aP ${server.program.pid} || true`), '');

    // This firewall drops the replies to direct multicast queries.
    await dropIncoming(board(2), 'ct state new udp dport != 5353');
    const command = start(board(2));
    assert.equal(await command.first(`${DEAD} board1.local`), '10.99.0.1');
    assert.equal(await command.first('gone.local'), 'EAI_AGAIN');
  });

  it('asks the link itself without Avahi, on the interfaces that Avahi may use', async (t) => {
    const board = await createHomeNetwork(t, 3);
    await startDns(board(1));
    await board(2).sh(`rm /run/avahi-daemon/socket; ${PATIENT}
      ip address add 169.254.0.2/16 scope link dev eth0`);
    assert.equal(await start(board(2)).first(`${DEAD} board3.local`), '10.99.0.3');
    setNameServices(board(2), 'files dns');
    await dropIncoming(board(1), SILENT_DNS);
    assert.equal(await start(board(2), 'Application').first(`${DEAD} board3.local`), '10.99.0.3');
    await dropIncoming(board(1));
    await board(2).sh(`mount -t tmpfs tmpfs /etc/avahi
      echo deny-interfaces=wlan0, eth0 >/etc/avahi/avahi-daemon.conf`);
    assert.equal(await start(board(2)).first('board3.local'), 'ENOTFOUND');
  });

  it("keeps the system's precedence where sources disagree", async (t) => {
    const board = await createHomeNetwork(t, 3);
    const records = '--host-record=board3.local,zk.cluster.local,10.99.0.77';
    const agrees = async (name: string, address: string): Promise<void> => {
      assert.equal((await board(2).sh(`getent ahostsv4 ${name}`)).split(' ')[0], address);
      assert.equal(await start(board(2)).first(name), address);
    };
    const dns = await startDns(board(1), records);
    await agrees('board3.local', '10.99.0.3');
    await dns.stop();
    await startDns(board(1), records, LOCAL_ZONE);
    await agrees('board3.local', '10.99.0.77');
    setNameServices(board(2), 'files dns');
    await agrees('board3.local', '10.99.0.77');
    await agrees('zk.cluster.local', '10.99.0.77');

    const client = start(board(2));
    await client.first('board3.local');
    await dropIncoming(board(1), SILENT_DNS);
    assert.equal(await client.first('board3.local', 'lookUpService'), '10.99.0.77');
    board(2).setHosts(['# 10.99.0.5 board3.local', '10.99.0.88\tother  Board3.local # pinned']);
    await agrees('board3.local', '10.99.0.88');
  });

  it('takes an error from DNS as an answer, unless DNS has had the zone', async (t) => {
    const board = await createHomeNetwork(t, 3);
    const dns = await startDns(board(1), '--host-record=zk.local,10.99.0.77', LOCAL_ZONE);
    const earlier = start(board(2));
    assert.equal(await earlier.first('zk.local'), '10.99.0.77');
    await dns.stop();
    await startFailingDns(board(1), 'SERVFAIL');
    setNameServices(board(3), 'files dns');
    await board(1).sh('echo nameserver 10.99.0.250 >>/etc/resolv.conf');
    const [withAvahi, withoutAvahi, withZone, withSilentServer] = await Promise.all(
      [start(board(2)), start(board(3)), earlier, start(board(1))].map((it) => it.first('a.local')),
    );
    assert.deepEqual([withAvahi, withoutAvahi], ['ENOTFOUND', 'ENOTFOUND']);
    assert.deepEqual([withZone, withSilentServer], ['EAI_AGAIN', 'EAI_AGAIN']);
  });

  it('lets no slow DNS name delay another, or the exit', async (t) => {
    const board = await createHomeNetwork(t, 2);
    const dns = await startDns(board(1), '--host-record=zk.lan,10.99.0.7');
    await board(2).sh(`${PATIENT}; echo search lan >>/etc/resolv.conf`);
    for (const kind of ['Application', 'Child', 'Command']) {
      const { first, program } = start(board(2), kind);
      assert.equal(await first('a.slow b.slow c.slow zk'), '10.99.0.7', kind);
      assert.equal(await first('unknown'), 'ENOTFOUND');
      program.closeInput();
      await program.awaitSuccess(25_000);
    }
    // The kernel limits the rate at which it reports a closed port.
    await board(2).sh('echo options timeout:1 attempts:1 >>/etc/resolv.conf');
    const { first } = start(board(2), 'Application');
    await first('zk');
    await dns.stop();
    assert.equal(await first('zk'), 'EAI_AGAIN');
    assert.equal(await first('zk', 'lookUpService'), '10.99.0.7');
    await startDns(board(1));
    assert.equal(await first('zk'), 'ENOTFOUND');
    assert.equal(await first('zk', 'lookUpService'), 'ENOTFOUND');
    assert.equal(await first('zk', 'lookUpPeer'), '10.99.0.7');
  });

  it("puts a board's own address before a floating one", async (t) => {
    const board = await createHomeNetwork(t, 2);
    await startDns(board(1));
    await board(1).sh('ip address add 10.99.0.100/32 dev eth0');
    const { first } = start(board(2));
    const both = await until('both addresses', 30_000, async () => {
      const found = await first('board1.local');
      return found.includes(',') && found;
    });
    assert.equal(both, '10.99.0.1,10.99.0.100');
  });
});

function start(board: LateBoard, kind = 'Command') {
  const program = board.start([process.execPath, '--input-type=module', '-e', PROGRAM, kind]);
  const first = async (names: string, call = 'lookUp'): Promise<string> => {
    program.write(`${call} ${names}\n`);
    return (await program.waitFor(/result (\S+)\n/, 25_000))[1] ?? '';
  };
  return { program, first };
}
