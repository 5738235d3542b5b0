/** Boards on a home network: Avahi with Debian's nsswitch.conf, and dnsmasq on the first board. */
import fs from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import type { Program } from '../system/processes.ts';
import { AVAHI, LateBoard, namespacesSkipReason } from './late-boards.ts';

const DNSMASQ = '/usr/sbin/dnsmasq';
const { PICKET_REQUIRE_INTEROP } = process.env;
const isInstalled = [AVAHI, DNSMASQ].every((it) => fs.existsSync(it));

export const skipWithoutHomeNetwork =
  PICKET_REQUIRE_INTEROP !== '1' &&
  (namespacesSkipReason() ?? (!isInstalled && 'needs avahi-daemon, libnss-mdns and dnsmasq-base'));

/** Board N is boardN.local at 10.99.0.N. Returns them by number. */
export async function createHomeNetwork(t: TestContext, count: number) {
  const boards = [await LateBoard.create()];
  t.after(() => Promise.all(boards.map((board) => board.remove())));
  while (boards.length < count) boards.push(await LateBoard.create(boards[0]));
  await Promise.all(
    boards.map(async (board, index) => {
      await board.assignAddresses(index + 1);
      await board.sh(`cd ${board.home.dir}; echo nameserver 10.99.0.1 >resolv.conf
        mount --bind resolv.conf /etc/resolv.conf
        ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0`);
      await board.startAvahi(`board${index + 1}`, ['eth0', 'docker0']);
      setNameServices(board, 'files mdns4_minimal [NOTFOUND=return] dns');
    }),
  );
  return (number: number): LateBoard => boards[number - 1] as LateBoard;
}

export function setNameServices(board: LateBoard, services: string): void {
  fs.writeFileSync(path.join(board.home.dir, 'nsswitch.conf'), `hosts: ${services}\n`);
}

/** Knows only the names in `options`, and never answers for those in the domain `slow`. */
export async function startDns(board: LateBoard, ...options: string[]): Promise<Program> {
  const fixed = '-d -C /dev/null --no-resolv --no-hosts --address=/#/ --server=/slow/10.99.0.250';
  const dns = board.start([DNSMASQ, ...fixed.split(' '), ...options]);
  await dns.waitFor(/started/);
  return dns;
}

/** Answers every question with an error, as systemd-resolved does for `.local` names. */
export async function startFailingDns(board: LateBoard, code: 'SERVFAIL' | 'REFUSED') {
  const script = `const socket = require('dgram').createSocket('udp4');
    socket.bind(53, () => console.log('started')).on('message', (packet, { port, address }) => {
      packet.writeUInt16BE(${code === 'SERVFAIL' ? 0x8182 : 0x8185}, 2);
      socket.send(packet, port, address);
    });`;
  const dns = board.start([process.execPath, '-e', script]);
  await dns.waitFor(/started/);
  return dns;
}

/** Drops the incoming packets that match an nftables rule. Without one, admits all again. */
export async function dropIncoming(board: LateBoard, rule?: string): Promise<void> {
  await board.sh(`nft 'flush ruleset; add table inet t
    add chain inet t c { type filter hook input priority 0; }
    ${rule === undefined ? '' : `add rule inet t c iifname eth0 ${rule} drop`}'`);
}
