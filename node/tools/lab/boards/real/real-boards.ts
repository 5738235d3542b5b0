/** Real boards. The lab can access only their client ports and their power and network cables. */
import {
  type Board,
  type Boards,
  BoardsError,
  type FaultSupport,
  type FaultTiming,
  type InjectionHandle,
  type Journal,
  type ValueOrReason,
} from '../boards.ts';
import type { GuardedRun } from '../cleanup/guarded-run.ts';
import { type Fault, sidsOf } from '../faults.ts';
import { OperationQueue } from '../operation-queue.ts';
import type { Outage, Switcher } from './switcher.ts';

type OutageFault = Extract<Fault, { kind: Outage }>;

const UNSUPPORTED_FAULT =
  'this fault cannot be injected from outside a real board: use virtual boards';
const NO_LOGIN = { reason: 'the lab does not log in to real boards' };

export class RealBoards implements Boards {
  readonly kind = 'real';
  readonly all: readonly Board[];
  private readonly switcher: Switcher;
  private readonly run: GuardedRun;
  private readonly abortController: AbortController;
  private readonly faults: OutageFault[] = [];
  private readonly queue = new OperationQueue();

  constructor(
    all: readonly Board[],
    switcher: Switcher,
    run: GuardedRun,
    abortController: AbortController,
  ) {
    this.all = all;
    this.switcher = switcher;
    this.run = run;
    this.abortController = abortController;
  }

  /** Does nothing, because the servers are already running. */
  async start(): Promise<void> {}

  support(fault: Fault): FaultSupport {
    const unknownSid = sidsOf(fault).find((sid) => !this.all.some((board) => board.sid === sid));
    if (unknownSid !== undefined)
      return { level: 'none', reason: `there is no board ${unknownSid}` };
    if (!isOutage(fault)) return { level: 'none', reason: UNSUPPORTED_FAULT };
    return this.switcher.support(fault.kind, fault.sids, this.downSids);
  }

  async inject(fault: Fault): Promise<InjectionHandle> {
    if (!isOutage(fault)) throw new BoardsError(UNSUPPORTED_FAULT);
    const effect = await this.queue.run(async () => {
      const support = this.support(fault);
      if (support.level === 'none') throw new BoardsError(support.reason);
      const timing = await this.switch('takeDown', fault);
      this.faults.push(fault);
      return timing;
    });
    let undoResult: Promise<FaultTiming> | undefined;
    return { ...effect, undo: () => (undoResult ??= this.undo(fault)) };
  }

  log(): ValueOrReason<readonly string[]> {
    return NO_LOGIN;
  }

  dataDir(): ValueOrReason<string> {
    return NO_LOGIN;
  }

  async journals(): Promise<ReadonlyMap<number, ValueOrReason<Journal>>> {
    return new Map(this.all.map(({ sid }) => [sid, NO_LOGIN]));
  }

  async close(): Promise<void> {
    this.abortController.abort(new BoardsError('the run is over'));
    await Promise.all([this.queue.close(), this.run.close()]);
  }

  private get downSids(): ReadonlySet<number> {
    return new Set(this.faults.flatMap(({ sids }) => sids));
  }

  private async undo(fault: OutageFault): Promise<FaultTiming> {
    if (this.queue.isClosed) return { requestedMs: performance.now(), atMs: performance.now() };
    return await this.queue.run(() => {
      this.faults.splice(this.faults.indexOf(fault), 1);
      return this.switch('restore', fault);
    });
  }

  /** Skips boards that have another active fault of the same kind. */
  private async switch(
    action: 'takeDown' | 'restore',
    { kind, sids }: OutageFault,
  ): Promise<FaultTiming> {
    this.abortController.signal.throwIfAborted();
    const requestedMs = performance.now();
    const stillFaulted = this.faults.flatMap((other) => (other.kind === kind ? other.sids : []));
    const boards = this.all.filter(({ sid }) => sids.includes(sid) && !stillFaulted.includes(sid));
    if (boards.length === 0) return { requestedMs, atMs: requestedMs };
    const switchTimes = await this.switcher[action](kind, boards, this.downSids);
    const atMs = (action === 'takeDown' ? Math.min : Math.max)(...switchTimes.values());
    return { requestedMs, atMs, atMsBySid: switchTimes };
  }
}

function isOutage(fault: Fault): fault is OutageFault {
  if (fault.kind === 'stop') return Object.keys(fault.change ?? {}).length === 0;
  return fault.kind === 'power' || fault.kind === 'cable';
}
