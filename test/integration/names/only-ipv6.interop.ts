/** `init` and `join` on a network without IPv4, where no board resolves another's `.local` name. */
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import {
  createHomeNetwork,
  skipWithoutHomeNetwork as skip,
} from '../../helpers/net/home-network.ts';

test('both commands name --address, and work with it', { skip }, async (t) => {
  const network = await createHomeNetwork(t, 2);
  const createBoard = async (number: number): Promise<SetupBoard> => {
    await network(number).sh('ip -4 address flush eth0');
    const board = await SetupBoard.create('clientPort=2181', 'clientPortAddress');
    const withName = ['unshare', '-u', 'sh', '-ec', 'hostname "$0"; exec "$@"', `board${number}`];
    board.address = '';
    board.launch = (args, options) =>
      network(number).start([...withName, process.execPath, MAIN, ...args], options?.env);
    return board;
  };
  const [one, two] = await Promise.all([createBoard(1), createBoard(2)]);
  const { unreachable } = ExitCode;

  await one.refuses('init --no-invite', unreachable, /only IPv6.*--address.* has fd99::1$/ms);
  one.address = 'fd99::1';
  const { join } = await one.invite('init');
  await two.refuses(join, unreachable, /only IPv6.*--address.* has fd99::2$/ms);
  two.address = 'fd99::2';
  await two.succeeds(join);
});
