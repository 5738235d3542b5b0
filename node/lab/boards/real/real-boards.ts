/** Real boards. The lab can access only their client ports and their plugs. */
import {
  type Ability,
  type Board,
  type Boards,
  BoardsError,
  type Effect,
  type Injected,
  type Journal,
  type Readable,
} from '../boards.ts';
import type { GuardedRun } from '../cleanup/guarded-run.ts';
import { type Fault, sidsOf } from '../faults.ts';
import { Turns } from '../turns.ts';
import type { Outage, Switcher } from './switcher.ts';

type OutageFault = Extract<Fault, { kind: Outage }>;

const OUT_OF_REACH = 'this fault cannot be injected from outside a real board: use virtual boards';
const NO_LOGIN = { whyNot: 'the lab does not log in to real boards' };

export class RealBoards implements Boards {
  readonly kind = 'real';
  readonly all: readonly Board[];
  private readonly switcher: Switcher;
  private readonly run: GuardedRun;
  private readonly ending: AbortController;
  private readonly faults: OutageFault[] = [];
  private readonly turns = new Turns();

  constructor(all: readonly Board[], switcher: Switcher, run: GuardedRun, ending: AbortController) {
    this.all = all;
    this.switcher = switcher;
    this.run = run;
    this.ending = ending;
  }

  /** The servers are already running. */
  async start(): Promise<void> {}

  ability(fault: Fault): Ability {
    const unknown = sidsOf(fault).find((sid) => !this.all.some((board) => board.sid === sid));
    if (unknown !== undefined) return { can: 'not', why: `there is no board ${unknown}` };
    if (!isOutage(fault)) return { can: 'not', why: OUT_OF_REACH };
    return this.switcher.ability(fault.kind, fault.sids, this.away);
  }

  async inject(fault: Fault): Promise<Injected> {
    if (!isOutage(fault)) throw new BoardsError(OUT_OF_REACH);
    const effect = await this.turns.take(async () => {
      const ability = this.ability(fault);
      if (ability.can === 'not') throw new BoardsError(ability.why);
      const taken = await this.switch('takeAway', fault);
      this.faults.push(fault);
      return taken;
    });
    let undone: Promise<Effect> | undefined;
    return { ...effect, undo: () => (undone ??= this.undo(fault)) };
  }

  log(): Readable<readonly string[]> {
    return NO_LOGIN;
  }

  dataDir(): Readable<string> {
    return NO_LOGIN;
  }

  async journals(): Promise<ReadonlyMap<number, Readable<Journal>>> {
    return new Map(this.all.map(({ sid }) => [sid, NO_LOGIN]));
  }

  async close(): Promise<void> {
    this.ending.abort(new BoardsError('the run is over'));
    await Promise.all([this.turns.close(), this.run.close()]);
  }

  private get away(): ReadonlySet<number> {
    return new Set(this.faults.flatMap(({ sids }) => sids));
  }

  private async undo(fault: OutageFault): Promise<Effect> {
    if (this.turns.isClosed) return { askedMs: performance.now(), atMs: performance.now() };
    return await this.turns.take(() => {
      this.faults.splice(this.faults.indexOf(fault), 1);
      return this.switch('giveBack', fault);
    });
  }

  /** Skips boards that have another active fault of the same kind. */
  private async switch(how: 'takeAway' | 'giveBack', { kind, sids }: OutageFault): Promise<Effect> {
    this.ending.signal.throwIfAborted();
    const askedMs = performance.now();
    const held = this.faults.flatMap((other) => (other.kind === kind ? other.sids : []));
    const boards = this.all.filter(({ sid }) => sids.includes(sid) && !held.includes(sid));
    if (boards.length === 0) return { askedMs, atMs: askedMs };
    const eachAtMs = await this.switcher[how](kind, boards, this.away);
    const atMs = (how === 'takeAway' ? Math.min : Math.max)(...eachAtMs.values());
    return { askedMs, atMs, eachAtMs };
  }
}

function isOutage(fault: Fault): fault is OutageFault {
  if (fault.kind === 'stop') return Object.keys(fault.change ?? {}).length === 0;
  return fault.kind === 'power' || fault.kind === 'cable';
}
