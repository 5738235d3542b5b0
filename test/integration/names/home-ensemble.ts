/** Five boards from `picket init` with default timeouts. Board 1 is also the DNS server. */
import type { TestContext } from 'node:test';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { createHomeNetwork, startDns } from '../../helpers/net/home-network.ts';
import { AVAHI } from '../../helpers/net/late-boards.ts';
import { STABLE_LEADER } from '../../helpers/servers/picket.ts';

const NUMBERS = [1, 2, 3, 4, 5];
export const ALL_NAMES = NUMBERS.map((it) => `board${it}.local`).join();

export async function formHomeEnsemble(t: TestContext, ...lines: string[]) {
  const network = await createHomeNetwork(t, NUMBERS.length);
  await startDns(network(1));
  const defaults = ['clientPortAddress', ...STABLE_LEADER.map((it) => it.replace(/=.*/, ''))];
  const boards = await Promise.all(
    NUMBERS.map(async (number) => {
      const files = await SetupBoard.create('clientPort=2181', ...defaults, ...lines);
      const board = Object.assign(files, { net: network(number), address: '' });
      const withName = ['unshare', '-u', 'sh', '-ec', 'hostname "$0"; exec "$@"', `board${number}`];
      board.launch = (args, options) =>
        board.net.start([...withName, process.execPath, MAIN, ...args], options?.env);
      return board;
    }),
  );
  const board = (number: number) => boards[number - 1] as (typeof boards)[number];
  const { join, program } = await board(1).invite('init');
  for (const other of boards.slice(1)) await other.succeeds(join);
  await program.stop();
  // The leader promotes the last two boards after a delay.
  await board(1).net.awaitOutput(['status'], /Tolerates 2/);

  /** The others forget its name, as they do after two minutes. */
  const unplug = async (number: number): Promise<void> => {
    await network(1).sh(`nft 'add table bridge t
      add chain bridge t c { type filter hook forward priority 0; }
      add rule bridge t c ip saddr 10.99.0.${number} udp sport != 5353 drop
      add rule bridge t c ip saddr 10.99.0.${number} ip protocol != udp drop'`);
    await board(number).server?.stop();
    // Avahi withdraws the name when it stops.
    await network(number).sh(`${AVAHI} --kill; ip link set eth0 down`);
  };
  return { board, unplug };
}
