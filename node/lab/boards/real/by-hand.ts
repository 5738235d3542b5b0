/**
 * Prompts the operator to unplug boards. Enter only confirms that the operator is done; the lab
 * probes the boards to measure when one went offline and whether it was the right one.
 */
import { type Ability, type Ask, type Board, BoardsError, type SwitchTimes } from '../boards.ts';
import { removeNote, writeNote } from './off-notes.ts';
import { isHeard, type Pulse, takePulse } from './pulse.ts';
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

export interface ByHandOptions {
  readonly all: readonly Board[];
  readonly ask: Ask;
  /** The run directory. */
  readonly dir: string;
  /** Aborted when the run is over. */
  readonly signal: AbortSignal;
}

export class ByHand implements Switcher {
  private readonly options: ByHandOptions;

  constructor(options: ByHandOptions) {
    this.options = options;
  }

  ability(): Ability {
    return { can: 'fully' };
  }

  async takeAway(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const { all } = this.options;
    const request = REQUESTS[kind];
    this.remindOf(kind, boards);
    const watched = all.filter(({ sid }) => !away.has(sid));
    let hint = '';
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const { enterMs, pulses } = await this.ask(hint + request.away(namesOf(boards)), watched);
      const meant = pulses.filter(({ board }) => boards.includes(board));
      const awake = meant.filter(({ answers }) => answers).map(({ board }) => board);
      const wrong = silentOf(pulses).filter((board) => !boards.includes(board));
      this.remindOf(kind, wrong);
      if (awake.length === 0 && wrong.length === 0) return timesOf(boards, meant, enterMs);
      if (awake.length === 0) {
        // The scenario's guarantees do not cover this fault, and clients have already seen it.
        const remedy = 'restore it if it was the wrong board, and run the scenario again';
        throw new BoardsError(`no response from ${namesOf(wrong)} either: ${remedy}`);
      }
      hint = `The lab can still reach ${namesOf(awake)}. `;
      if (wrong.length === 0) continue;
      // Wait for the wrong board to boot first, or two boards would be down.
      await this.askBack(kind, wrong, away, `${hint}That was the wrong board. `);
      hint = '';
    }
    throw new BoardsError(`the lab can still reach ${namesOf(boards)}: check which board is which`);
  }

  async giveBack(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const due = boards.filter(({ sid }) => !away.has(sid));
    const heard = await Promise.all(due.map(isHeard));
    const early = due.filter((_, index) => heard[index]);
    // The end time of this fault is unknown, so the run cannot be evaluated.
    if (early.length > 0) {
      const remedy = 'run the scenario again and wait for the prompt';
      throw new BoardsError(`${namesOf(early)} came back online too early: ${remedy}`);
    }
    return await this.askBack(kind, boards, away);
  }

  /** The guardian prints these reminders if the run stops before the boards are restored. */
  private remindOf(kind: Outage, boards: readonly Board[]): void {
    for (const board of boards) {
      const text = `${REQUESTS[kind].back(namesOf([board]))}, if you have not done so yet.`;
      writeNote(this.options.dir, kind, board.sid, text);
    }
  }

  private async askBack(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
    firstHint = '',
  ): Promise<SwitchTimes> {
    const watched = boards.filter(({ sid }) => !away.has(sid));
    let hint = firstHint;
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const request = hint + REQUESTS[kind].back(namesOf(boards));
      const { enterMs, pulses } = await this.ask(request, watched, BOOT_MS_MAX);
      const silent = silentOf(pulses);
      if (silent.length === 0) {
        for (const { sid } of boards) removeNote(this.options.dir, kind, sid);
        return timesOf(boards, pulses, enterMs);
      }
      hint = `No response from ${namesOf(silent)}. `;
    }
    throw new BoardsError(`no response from ${namesOf(boards)}: see picket status`);
  }

  /** Probes the boards until Enter, and unreachable boards for up to `patienceMs` longer. */
  private async ask(
    request: string,
    watched: readonly Board[],
    patienceMs = 0,
  ): Promise<{ enterMs: number; pulses: Pulse[] }> {
    const { ask, signal } = this.options;
    let enterMs = Number.POSITIVE_INFINITY;
    const isOver = (last: Pulse | undefined): boolean => {
      return signal.aborted || performance.now() >= enterMs + (last?.answers ? 0 : patienceMs);
    };
    const watching = Promise.all(watched.map((board) => takePulse(board, isOver)));
    try {
      await ask(`${request} now, and press Enter.`, signal);
    } finally {
      enterMs = performance.now();
    }
    const pulses = await watching;
    signal.throwIfAborted();
    return { enterMs, pulses };
  }
}

/** Times are capped at Enter, because a booting board responds long after it was plugged in. */
function timesOf(boards: readonly Board[], pulses: readonly Pulse[], enterMs: number): SwitchTimes {
  const timesMs = new Map(boards.map(({ sid }) => [sid, enterMs]));
  for (const { board, sinceMs } of pulses) timesMs.set(board.sid, Math.min(sinceMs, enterMs));
  return timesMs;
}

function silentOf(pulses: readonly Pulse[]): Board[] {
  return pulses.filter(({ answers }) => !answers).map(({ board }) => board);
}

function namesOf(boards: readonly Board[]): string {
  return boards.map(({ name, client }) => `${name} (${client.host})`).join(' and ');
}
