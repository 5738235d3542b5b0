/**
 * Asks a person to pull plugs. Enter only says that the person is done: when a board fell silent,
 * and whether it was the right one, is measured.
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
    back: (it) => `Put the network cable of ${it} back in`,
  },
  stop: {
    away: (it) => `Run "sudo systemctl stop picket" on ${it}`,
    back: (it) => `Run "sudo systemctl start picket" on ${it}`,
  },
};

export interface ByHandOptions {
  readonly all: readonly Board[];
  readonly ask: Ask;
  /** The folder of the run. */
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
        // The scenario's promises are not made for this fault, and clients have met it already.
        const remedy = 'put it back if it was the wrong one, and run the scenario again';
        throw new BoardsError(`the lab hears nothing of ${namesOf(wrong)} either: ${remedy}`);
      }
      hint = `The lab still hears ${namesOf(awake)}. `;
      if (wrong.length === 0) continue;
      // The wrong board must have booted before the right one goes, or two would be away.
      await this.askBack(kind, wrong, away, `${hint}You have taken the wrong one. `);
      hint = '';
    }
    throw new BoardsError(`the lab still hears ${namesOf(boards)}: check which board is which`);
  }

  async giveBack(
    kind: Outage,
    boards: readonly Board[],
    away: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const due = boards.filter(({ sid }) => !away.has(sid));
    const heard = await Promise.all(due.map(isHeard));
    const early = due.filter((_, index) => heard[index]);
    // Nobody knows when this fault ended, so nothing can be judged by it.
    if (early.length > 0) {
      const remedy = 'run the scenario again, and wait until the lab asks';
      throw new BoardsError(`${namesOf(early)} came back before its time: ${remedy}`);
    }
    return await this.askBack(kind, boards, away);
  }

  /** The guardian prints these notes if the run ends before the boards are back. */
  private remindOf(kind: Outage, boards: readonly Board[]): void {
    for (const board of boards) {
      const text = `${REQUESTS[kind].back(namesOf([board]))}, if you have not yet.`;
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
      hint = `The lab hears nothing of ${namesOf(silent)}. `;
    }
    throw new BoardsError(`the lab hears nothing of ${namesOf(boards)}: see picket status`);
  }

  /** Watches boards until Enter, and the silent ones for `patienceMs` longer. */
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

/** No time is after Enter: a board that boots answers long after it was plugged in. */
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
