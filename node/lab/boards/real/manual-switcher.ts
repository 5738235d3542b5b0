/**
 * Prompts the operator to unplug boards. Enter only confirms that the operator is done; the lab
 * probes the boards to measure when one went offline and whether it was the right one.
 */
import {
  type Board,
  BoardsError,
  type FaultSupport,
  type OperatorPrompt,
  type SwitchTimes,
} from '../boards.ts';
import { removeMarker, writeMarker } from './off-markers.ts';
import { isReachable, type Reachability, watchReachability } from './reachability.ts';
import type { Outage, Switcher } from './switcher.ts';

const TRIES_MAX = 5;
const BOOT_MS_MAX = 120_000;

type Request = (boards: string) => string;

const REQUESTS: Readonly<Record<Outage, { readonly away: Request; readonly back: Request }>> = {
  power: { away: (it) => `Unplug ${it}`, back: (it) => `Plug ${it} back in` },
  cable: {
    away: (it) => `Pull the network cable of ${it}`,
    back: (it) => `Reconnect the network cable of ${it}`,
  },
  stop: {
    away: (it) => `Run "sudo systemctl stop picket" on ${it}`,
    back: (it) => `Run "sudo systemctl start picket" on ${it}`,
  },
};

export interface ManualSwitcherOptions {
  readonly all: readonly Board[];
  readonly ask: OperatorPrompt;
  readonly dir: string;
  /** Aborted when the run is over. */
  readonly signal: AbortSignal;
}

export class ManualSwitcher implements Switcher {
  private readonly options: ManualSwitcherOptions;

  constructor(options: ManualSwitcherOptions) {
    this.options = options;
  }

  support(): FaultSupport {
    return { can: 'fully' };
  }

  async takeDown(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const { all } = this.options;
    const request = REQUESTS[kind];
    this.writeReminders(kind, boards);
    const watched = all.filter(({ sid }) => !away.has(sid));
    let hint = '';
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const { enterMs, probes } = await this.ask(hint + request.away(namesOf(boards)), watched);
      const meant = probes.filter(({ board }) => boards.includes(board));
      const reachable = meant.filter(({ isUp }) => isUp).map(({ board }) => board);
      const wrong = unreachableOf(probes).filter((board) => !boards.includes(board));
      this.writeReminders(kind, wrong);
      if (reachable.length === 0 && wrong.length === 0) return timesOf(boards, meant, enterMs);
      if (reachable.length === 0) {
        // The scenario's guarantees do not cover this fault, and clients have already seen it.
        const remedy = 'restore it if it was the wrong board, and run the scenario again';
        throw new BoardsError(`no response from ${namesOf(wrong)} either: ${remedy}`);
      }
      hint = `The lab can still reach ${namesOf(reachable)}. `;
      if (wrong.length === 0) continue;
      // Wait for the wrong board to boot first, or two boards would be down.
      await this.promptRestore(kind, wrong, away, `${hint}That was the wrong board. `);
      hint = '';
    }
    throw new BoardsError(`the lab can still reach ${namesOf(boards)}: check which board is which`);
  }

  async restore(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const due = boards.filter(({ sid }) => !away.has(sid));
    const online = await Promise.all(due.map(isReachable));
    const early = due.filter((_, index) => online[index]);
    // The end time of this fault is unknown, so the run cannot be evaluated.
    if (early.length > 0) {
      const remedy = 'run the scenario again and wait for the prompt';
      throw new BoardsError(`${namesOf(early)} came back online too early: ${remedy}`);
    }
    return await this.promptRestore(kind, boards, away);
  }

  /** The guardian prints these reminders if the run stops before the boards are restored. */
  private writeReminders(kind: Outage, boards: readonly Board[]): void {
    for (const board of boards) {
      const text = `${REQUESTS[kind].back(namesOf([board]))}, if you have not done so yet.`;
      writeMarker(this.options.dir, kind, board.sid, text);
    }
  }

  private async promptRestore(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
    firstHint = '',
  ): Promise<SwitchTimes> {
    const watched = boards.filter(({ sid }) => !away.has(sid));
    let hint = firstHint;
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const request = hint + REQUESTS[kind].back(namesOf(boards));
      const { enterMs, probes } = await this.ask(request, watched, BOOT_MS_MAX);
      const unreachable = unreachableOf(probes);
      if (unreachable.length === 0) {
        for (const { sid } of boards) removeMarker(this.options.dir, kind, sid);
        return timesOf(boards, probes, enterMs);
      }
      hint = `No response from ${namesOf(unreachable)}. `;
    }
    throw new BoardsError(`no response from ${namesOf(boards)}: see picket status`);
  }

  /** Probes the boards until Enter, and unreachable boards for up to `waitTimeoutMs` longer. */
  private async ask(
    request: string,
    watched: readonly Board[],
    waitTimeoutMs = 0,
  ): Promise<{ enterMs: number; probes: Reachability[] }> {
    const { ask, signal } = this.options;
    let enterMs = Number.POSITIVE_INFINITY;
    const isOver = (last: Reachability | undefined): boolean => {
      return signal.aborted || performance.now() >= enterMs + (last?.isUp ? 0 : waitTimeoutMs);
    };
    const watching = Promise.all(watched.map((board) => watchReachability(board, isOver)));
    try {
      await ask(`${request} now, and press Enter.`, signal);
    } finally {
      enterMs = performance.now();
    }
    const probes = await watching;
    signal.throwIfAborted();
    return { enterMs, probes };
  }
}

/** Times are capped at Enter, because a booting board responds long after it was plugged in. */
function timesOf(
  boards: readonly Board[],
  probes: readonly Reachability[],
  enterMs: number,
): SwitchTimes {
  const timesMs = new Map(boards.map(({ sid }) => [sid, enterMs]));
  for (const { board, sinceMs } of probes) timesMs.set(board.sid, Math.min(sinceMs, enterMs));
  return timesMs;
}

function unreachableOf(probes: readonly Reachability[]): Board[] {
  return probes.filter(({ isUp }) => !isUp).map(({ board }) => board);
}

function namesOf(boards: readonly Board[]): string {
  return boards.map(({ name, client }) => `${name} (${client.host})`).join(' and ');
}
