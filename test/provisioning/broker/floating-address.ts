/** Tracks which boards hold the brokers' floating address, as their kernels report it. */
import { wrapInBoardNamespace } from '../../../node/tools/lab/boards/virtual/network.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { WAIT_MS } from '../site.ts';

export const FLOATING_ADDRESS = '10.77.0.50';
const CHANGE = new RegExp(`^\\[(\\S+)\\] (Deleted)?.* inet ${FLOATING_ADDRESS}/`, 'gm');

export interface Holder {
  readonly board: Board;
  readonly sinceMs: number;
}

export class FloatingAddress {
  private readonly monitors = new Map<Board, Program>();

  /** No board may hold the address yet. */
  constructor(boards: readonly Board[]) {
    for (const board of boards) {
      const [program, ...args] = wrapInBoardNamespace(board.number, [
        'ip',
        '-ts',
        'monitor',
        'address',
      ]);
      this.monitors.set(board, new Program(program, args));
    }
  }

  get holders(): Holder[] {
    return [...this.monitors].flatMap(([board, { output }]) => {
      const [, time, deleted] = [...output.matchAll(CHANGE)].at(-1) ?? [];
      return time === undefined || deleted ? [] : [{ board, sinceMs: Date.parse(time) }];
    });
  }

  /** Resolves when exactly one board, not counting `ignored`, holds the address. */
  holder(ignored?: Board): Promise<Holder> {
    return until(
      'one board to hold the floating address',
      WAIT_MS,
      () => {
        const holders = this.holders.filter(({ board }) => board !== ignored);
        return holders.length === 1 && holders[0];
      },
      10,
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.monitors.values()].map((monitor) => monitor.stop()));
  }
}
