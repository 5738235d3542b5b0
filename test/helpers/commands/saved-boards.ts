/** Saves a board's files as a fixture, and puts them on another board. */
import fs from 'node:fs';
import path from 'node:path';
import { claimFixedPorts } from '../net/ports.ts';
import { SetupBoard } from './setup-board.ts';

/** Stands for the board's directory in a saved zoo.cfg. */
const DIRECTORY = '/BOARD';

/** The client, quorum and election ports. They are fixed, because the journals store them. */
const PORTS = {
  1: [11_411, 11_412, 11_413],
  2: [11_421, 11_422, 11_423],
  3: [11_431, 11_432, 11_433],
};

export async function claimFixtureBoards(): Promise<[SetupBoard, SetupBoard, SetupBoard]> {
  await claimFixedPorts(Object.values(PORTS).flat());
  return [new SetupBoard(PORTS[1]), new SetupBoard(PORTS[2]), new SetupBoard(PORTS[3])];
}

export function saveBoard(board: SetupBoard, folder: string): void {
  // Git cannot store sockets, and the lock files identify this machine's boot.
  const filter = (file: string): boolean => !/\.sock$|\/picket\.f?lock$/.test(file);
  fs.rmSync(folder, { recursive: true, force: true });
  fs.cpSync(board.dir, folder, { recursive: true, filter });
  fs.writeFileSync(path.join(folder, 'zoo.cfg'), board.read().replaceAll(board.dir, DIRECTORY));
}

export function loadBoard(board: SetupBoard, folder: string): void {
  board.flash();
  fs.cpSync(folder, board.dir, { recursive: true });
  fs.writeFileSync(board.file, board.read().replaceAll(DIRECTORY, board.dir));
  // Git does not store these modes.
  for (const name of ['cluster-key', 'super-login']) fs.chmodSync(board.path(name), 0o600);
}
