/** The counters and delayed uplinks of virtual boards, for use inside their network. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { type Command, shellCommand } from '../../../node/tools/lab/boards/commands.ts';
import {
  addressOf,
  insertTaps,
  preferCubic,
  wrapInBoardNamespace,
  wrapWithTaps,
} from '../../../node/tools/lab/boards/virtual/network.ts';
import { killOnExit } from '../../helpers/system/processes.ts';
import { runCommand } from '../../helpers/system/system-commands.ts';

/** As seen from the board, with Ethernet, IP and TCP headers. */
export interface Traffic {
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

export interface Uplink {
  /** Drops all frames for this long, from now on. */
  interrupt(forMs: number): void;
  close(): Promise<void>;
}

/** The position of the transmitted bytes in a line of /proc/net/dev, after the name. */
const TRANSMIT_FIELD = 8;

/** Makes the counters show the servers' traffic, as a cable would carry it. */
export function prepareBoards(boards: readonly number[]): void {
  const macOf = (board: number): string => `02:00:00:00:01:${board.toString(16).padStart(2, '0')}`;
  for (const board of boards) {
    const batch = [
      // With segmentation offload, many packets would count as one, with one header.
      `link set eth0 address ${macOf(board)} gso_max_segs 1`,
      // All namespaces share one ARP cache, which 30 boards overflow. Static entries are exempt.
      ...boards.map((it) => `neighbor replace ${addressOf(it)} lladdr ${macOf(it)} dev eth0`),
    ];
    const lines = ['echo "$1" | ip -batch -', stopIpv6('eth0')];
    execute(wrapInBoardNamespace(board, shellCommand(lines, batch.join('\n'))));
    execute(shellCommand([stopIpv6(`v${board}`), '"$@"'], ...preferCubic(board)));
  }
  execute(shellCommand([stopIpv6('boards')]));
}

/** The totals of these boards so far. */
export function readTraffic(boards: readonly number[]): Traffic {
  const table = fs.readFileSync('/proc/net/dev', 'utf8');
  const sum = (field: number): number =>
    boards.reduce((bytes, board) => {
      const line = new RegExp(`^ *v${board}: *(.*)`, 'm').exec(table)?.[1];
      return bytes + Number(line?.split(/ +/)[field]);
    }, 0);
  // These are the bridge's ends of the cables.
  return { sentBytes: sum(0), receivedBytes: sum(TRANSMIT_FIELD) };
}

/** The TCP connections attempted so far on the boards of these processes. */
export function countDials(pids: readonly number[]): number {
  return pids.reduce((count, pid) => {
    const lines = fs.readFileSync(`/proc/${pid}/net/snmp`, 'utf8').match(/^Tcp: .*/gm) ?? [];
    const [names = [], values = []] = lines.map((line) => line.split(' '));
    return count + Number(values[names.indexOf('ActiveOpens')]);
  }, 0);
}

/** Moves boards to a site of their own, with this round trip to the boards that stay. */
export async function openUplink(boards: readonly number[], roundTripMs: number): Promise<Uplink> {
  const [first = 0] = boards;
  const script = path.join(import.meta.dirname, 'uplink.js');
  const [program, ...args] = wrapWithTaps(first, [process.execPath, script, `${roundTripMs / 2}`]);
  const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  killOnExit(child);
  const exited = once(child, 'exit');
  await Promise.race([once(child, 'message'), exited]);
  const attachTo = (bridge: string) => boards.map((it) => `ip link set v${it} master ${bridge}`);
  execute(insertTaps(first));
  const devices = ['air', 'near', 'far'].map((name) => `${name}${first}`);
  execute(shellCommand([...attachTo(`air${first}`), ...devices.map(stopIpv6)]));
  return {
    interrupt: (forMs) => child.send(forMs),
    close: async () => {
      execute(shellCommand([...attachTo('boards'), `ip link delete air${first}`]));
      child.kill('SIGKILL');
      await exited;
    },
  };
}

/** Without an address, a device sends no router solicitations. */
function stopIpv6(device: string): string {
  return `ip -6 address flush dev ${device}`;
}

function execute(command: Command): void {
  runCommand(...command);
}
