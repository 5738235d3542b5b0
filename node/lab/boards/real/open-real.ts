/** Opens real boards after checking that they fit the scenario and are safe to use. */
import type { HostPort } from '../../../net/sockets.ts';
import {
  type Board,
  type Boards,
  BoardsError,
  type BoardsOptions,
  type Layout,
  LayoutError,
} from '../boards.ts';
import { GuardedRun } from '../cleanup/guarded-run.ts';
import { ByHand } from './by-hand.ts';
import { ByRelay } from './by-relay.ts';
import { type InspectedBoard, inspect } from './inspection.ts';
import { textAt } from './json.ts';
import { listedBoards } from './listed-boards.ts';
import { RealBoards } from './real-boards.ts';

/** Scenarios set these keys only to run faster, so real boards may use other values. */
const PACE_KEYS = ['tickTime', 'initLimit', 'syncLimit'];

export async function openReal({ real, layout }: BoardsOptions): Promise<Boards> {
  if (real === undefined) throw new BoardsError('list the boards with --inventory or --addresses');
  if (layout.boards.some(({ program = 'this', servers }) => program !== 'this' || servers)) {
    throw new LayoutError('the lab cannot change the software or the server list of a real board');
  }
  const { from, switching, ownZnode } = real;
  const inspected = await inspect(listedBoards(from), ownZnode);
  checkDomains(inspected, layout);
  const all = inspected.map((board, index) => boardOf(board, index, layout));
  const run = await GuardedRun.open();
  const ending = new AbortController();
  try {
    const switcher =
      'ask' in switching
        ? new ByHand({ all, ask: switching.ask, dir: run.dir, signal: ending.signal })
        : await ByRelay.open(switching.powerConfig, inspected, run);
    return new RealBoards(all, switcher, run, ending);
  } catch (error) {
    await run.close();
    throw error;
  }
}

/** A rack that is a minority of the scenario's boards could be a majority of fewer boards. */
function checkDomains(boards: readonly InspectedBoard[], layout: Layout): void {
  if (boards.length === layout.boards.length) return;
  const kinds = layout.boards.flatMap(({ domains }) => Object.keys(domains ?? {}));
  if (boards.every(({ domains }) => kinds.every((kind) => domains?.[kind] !== undefined))) return;
  throw new LayoutError(
    `the scenario's racks and supplies are for ${layout.boards.length} boards, but you have ` +
      `${boards.length}: define yours in the inventory or in a copy of the scenario`,
  );
}

function boardOf(board: InspectedBoard, index: number, layout: Layout): Board {
  const { sid, isObserver, client, settings } = board;
  const isFromInventory = board.domains !== undefined;
  const name = isFromInventory ? board.name : `board ${sid}`;
  const plan = layout.boards[index];
  const lacks = (what: string): LayoutError => {
    return new LayoutError(`${name} needs ${what}: set it in the inventory's picket_settings`);
  };
  for (const [key, value] of Object.entries({ ...layout.config, ...plan?.config })) {
    if (!PACE_KEYS.includes(key) && textAt(settings, key) !== value) throw lacks(`${key}=${value}`);
  }
  const ports = new Map<string, HostPort>();
  for (const key of layout.portKeys ?? []) {
    const port = Number(textAt(settings, key));
    if (!Number.isInteger(port)) throw lacks(key);
    ports.set(key, { host: client.host, port });
  }
  return { sid, name, isObserver, client, ports, domains: { ...plan?.domains, ...board.domains } };
}
