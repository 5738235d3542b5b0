/** Opens real boards after checking that they fit the scenario and are safe to use. */
import type { NetAddress } from '../../../../server/net/sockets.ts';
import {
  type Board,
  type Boards,
  BoardsError,
  type BoardsOptions,
  type Layout,
  LayoutError,
} from '../boards.ts';
import { GuardedRun } from '../cleanup/guarded-run.ts';
import { type InspectedBoard, inspect } from './inspection.ts';
import { inventoryText, loadBoardList } from './listed-boards.ts';
import { ManualSwitcher } from './manual-switcher.ts';
import { RealBoards } from './real-boards.ts';
import { RelaySwitcher } from './relay-switcher.ts';

/** Scenarios set these keys only to run faster, so real boards may use other values. */
const TIMING_KEYS = ['tickTime', 'initLimit', 'syncLimit'];

export async function openReal({ real, layout }: BoardsOptions): Promise<Boards> {
  if (real === undefined) throw new BoardsError('list the boards with --inventory or --addresses');
  if (layout.boards.some(({ program = 'this', servers }) => program !== 'this' || servers)) {
    throw new LayoutError('the lab cannot change the software or the server list of a real board');
  }
  const { from, switching, access } = real;
  const inspected = await inspect(loadBoardList(from, access), real);
  checkDomains(inspected, layout);
  const all = inspected.map((board) => createBoard(board, inspected, layout));
  const run = await GuardedRun.open();
  const abortController = new AbortController();
  const { signal } = abortController;
  try {
    const switcher =
      'ask' in switching
        ? new ManualSwitcher({ all, ask: switching.ask, dir: run.dir, signal })
        : await RelaySwitcher.open(switching.powerConfig, inspected, run);
    return new RealBoards(all, switcher, run, abortController);
  } catch (error) {
    await run.close();
    throw error;
  }
}

/**
 * If the user has a different number of boards than the scenario, the user must define the failure
 * domains. The scenario's own assignment could put a majority of these boards into one rack.
 */
function checkDomains(boards: readonly InspectedBoard[], layout: Layout): void {
  if (boards.length === layout.boards.length) return;
  const kinds = layout.boards.flatMap(({ domains }) => Object.keys(domains ?? {}));
  if (boards.every(({ domains }) => kinds.every((kind) => domains?.[kind] !== undefined))) return;
  throw new LayoutError(
    `the scenario's racks and supplies are for ${layout.boards.length} boards, but you have ` +
      `${boards.length}: define yours in the inventory or in a copy of the scenario`,
  );
}

function createBoard(board: InspectedBoard, all: readonly InspectedBoard[], layout: Layout): Board {
  const { sid, isObserver, client, settings } = board;
  const isFromInventory = board.domains !== undefined;
  const name = isFromInventory ? board.name : `board ${sid}`;
  const isHostShared = all.some((other) => other !== board && other.client.host === client.host);
  const hostName = isFromInventory || isHostShared ? board.name : client.host;
  const spec = layout.boards[all.indexOf(board)];
  const missingSettingError = (setting: string): LayoutError => {
    return new LayoutError(`${name} needs ${setting}: set it in the inventory's picket_settings`);
  };
  for (const [key, value] of Object.entries({ ...layout.config, ...spec?.config })) {
    if (!TIMING_KEYS.includes(key) && inventoryText(settings, key) !== value)
      throw missingSettingError(`${key}=${value}`);
  }
  const ports = new Map<string, NetAddress>();
  for (const key of layout.portKeys ?? []) {
    const port = Number(inventoryText(settings, key));
    if (!Number.isInteger(port)) throw missingSettingError(key);
    ports.set(key, { host: client.host, port });
  }
  const domains = { ...spec?.domains, ...board.domains };
  return { sid, name, hostName, isObserver, client, ports, domains };
}
