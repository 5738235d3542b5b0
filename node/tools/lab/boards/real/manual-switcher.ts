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
import { isReachable, pollReachability, type Reachability } from './reachability.ts';
import type { Outage, Switcher } from './switcher.ts';

const TRIES_MAX = 5;
const BOOT_MS_MAX = 120_000;

type PromptTemplate = (boards: string) => string;

const PROMPTS: Readonly<
  Record<Outage, { readonly takeDown: PromptTemplate; readonly restore: PromptTemplate }>
> = {
  power: {
    takeDown: (names) => `Unplug ${names}`,
    restore: (names) => `Plug ${names} back in`,
  },
  cable: {
    takeDown: (names) => `Pull the network cable of ${names}`,
    restore: (names) => `Reconnect the network cable of ${names}`,
  },
  stop: {
    takeDown: (names) => `Run "sudo systemctl stop picket" on ${names}`,
    restore: (names) => `Run "sudo systemctl start picket" on ${names}`,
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
    return { level: 'full' };
  }

  async takeDown(
    kind: Outage,
    boards: readonly Board[],
    down: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const { all } = this.options;
    const prompt = PROMPTS[kind];
    this.writeReminders(kind, boards);
    const probed = all.filter(({ sid }) => !down.has(sid));
    let hint = '';
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const { enterMs, probes } = await this.ask(hint + prompt.takeDown(namesOf(boards)), probed);
      const targetProbes = probes.filter(({ board }) => boards.includes(board));
      const reachable = targetProbes.filter(({ isUp }) => isUp).map(({ board }) => board);
      const wrongBoards = unreachableBoards(probes).filter((board) => !boards.includes(board));
      this.writeReminders(kind, wrongBoards);
      if (reachable.length === 0 && wrongBoards.length === 0)
        return computeSwitchTimes(boards, targetProbes, enterMs);
      if (reachable.length === 0) {
        // Abort: an extra board is down, which the scenario's guarantees do not cover. A retry
        // would not help, because clients have already seen the outage.
        const remedy = 'restore it if it was the wrong board, and run the scenario again';
        throw new BoardsError(`no response from ${namesOf(wrongBoards)} either: ${remedy}`);
      }
      hint = `The lab can still reach ${namesOf(reachable)}. `;
      if (wrongBoards.length === 0) continue;
      // Have the wrong board restored and booted before retrying, or two boards would be down.
      await this.promptRestore(kind, wrongBoards, down, `${hint}That was the wrong board. `);
      hint = '';
    }
    throw new BoardsError(`the lab can still reach ${namesOf(boards)}: check which board is which`);
  }

  async restore(
    kind: Outage,
    boards: readonly Board[],
    down: ReadonlySet<number>,
  ): Promise<SwitchTimes> {
    const restorable = boards.filter(({ sid }) => !down.has(sid));
    const online = await Promise.all(restorable.map(isReachable));
    const earlyBoards = restorable.filter((_, index) => online[index]);
    // Abort: a board came back before the prompt, so the end time of the fault is unknown.
    if (earlyBoards.length > 0) {
      const remedy = 'run the scenario again and wait for the prompt';
      throw new BoardsError(`${namesOf(earlyBoards)} came back online too early: ${remedy}`);
    }
    return await this.promptRestore(kind, boards, down);
  }

  /** The cleanup process (guardian.ts) prints the reminders if the run stops with boards down. */
  private writeReminders(kind: Outage, boards: readonly Board[]): void {
    for (const board of boards) {
      const text = `${PROMPTS[kind].restore(namesOf([board]))}, if you have not done so yet.`;
      writeMarker(this.options.dir, kind, board.sid, text);
    }
  }

  private async promptRestore(
    kind: Outage,
    boards: readonly Board[],
    down: ReadonlySet<number>,
    firstHint = '',
  ): Promise<SwitchTimes> {
    const probed = boards.filter(({ sid }) => !down.has(sid));
    let hint = firstHint;
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const prompt = hint + PROMPTS[kind].restore(namesOf(boards));
      const { enterMs, probes } = await this.ask(prompt, probed, BOOT_MS_MAX);
      const unreachable = unreachableBoards(probes);
      if (unreachable.length === 0) {
        for (const { sid } of boards) removeMarker(this.options.dir, kind, sid);
        return computeSwitchTimes(boards, probes, enterMs);
      }
      hint = `No response from ${namesOf(unreachable)}. `;
    }
    throw new BoardsError(`no response from ${namesOf(boards)}: see picket status`);
  }

  /** Probes until Enter is pressed, then waits up to `waitTimeoutMs` for unreachable boards. */
  private async ask(
    prompt: string,
    probed: readonly Board[],
    waitTimeoutMs = 0,
  ): Promise<{ enterMs: number; probes: Reachability[] }> {
    const { ask, signal } = this.options;
    let enterMs = Number.POSITIVE_INFINITY;
    const shouldStop = (last: Reachability | undefined): boolean => {
      return signal.aborted || performance.now() >= enterMs + (last?.isUp ? 0 : waitTimeoutMs);
    };
    const probeResults = Promise.all(probed.map((board) => pollReachability(board, shouldStop)));
    try {
      await ask(`${prompt} now, and press Enter.`, signal);
    } finally {
      enterMs = performance.now();
    }
    const probes = await probeResults;
    signal.throwIfAborted();
    return { enterMs, probes };
  }
}

/** When each board went down or came up. Capped at `enterMs`, so that boot time is excluded. */
function computeSwitchTimes(
  boards: readonly Board[],
  probes: readonly Reachability[],
  enterMs: number,
): SwitchTimes {
  const timesMs = new Map(boards.map(({ sid }) => [sid, enterMs]));
  for (const { board, sinceMs } of probes) timesMs.set(board.sid, Math.min(sinceMs, enterMs));
  return timesMs;
}

function unreachableBoards(probes: readonly Reachability[]): Board[] {
  return probes.filter(({ isUp }) => !isUp).map(({ board }) => board);
}

function namesOf(boards: readonly Board[]): string {
  return boards.map(({ name, client }) => `${name} (${client.host})`).join(' and ');
}
