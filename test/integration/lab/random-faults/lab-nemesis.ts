/** Injects the faults of a plan and undoes each one after its duration. */

import type { Boards } from '../../../../node/lab/boards/boards.ts';
import type { Fault } from '../../../../node/lab/boards/faults.ts';
import type { SimClient } from '../../../sim/world/sim-client.ts';
import type { LabBoard } from './lab-board.ts';
import type { LabFault, TimedLabFault } from './lab-plan.ts';
import type { RealTime } from './real-time.ts';

const LEADER_RETRY_MS = 1000;
const DISK_KINDS: ReadonlySet<string> = new Set(['powerCut', 'fullDisk', 'readOnlyDisk']);

type Undo = () => unknown;

/** Maps simulator fault kinds to lab fault kinds. */
const LAB_KINDS = {
  kill: 'kill',
  hang: 'hang',
  stop: 'stop',
  isolate: 'cable',
  powerCut: 'power',
  readOnlyDisk: 'readOnlyCard',
} as const;

export interface NemesisContext {
  readonly lab: Boards;
  readonly boards: readonly LabBoard[];
  readonly clients: readonly SimClient[];
  readonly time: RealTime;
  readonly note: (text: string) => void;
}

export class LabNemesis {
  /** How many times each kind was injected. */
  readonly counts = new Map<string, number>();
  private readonly context: NemesisContext;
  private readonly undos = new Set<Undo>();
  private isStopped = false;
  /** Serializes injections and repairs. */
  private queue: Promise<void> = Promise.resolve();
  private failure: unknown;

  constructor(context: NemesisContext) {
    this.context = context;
  }

  schedule(fault: TimedLabFault): void {
    const { time } = this.context;
    time.at(time.nowMs + fault.atMs, () => this.enqueue(() => this.startFault(fault)));
  }

  /** Whether a fault of this kind was injected, and no fault is active. */
  async hasRepaired(kind: LabFault['kind']): Promise<boolean> {
    const isRepairing = this.counts.has(kind) && this.undos.size === 0;
    await this.queue;
    if (this.failure !== undefined) throw this.failure;
    return isRepairing;
  }

  /** Repairs all faults and injects no more. */
  async end(): Promise<void> {
    this.isStopped = true;
    await this.queue;
    if (this.failure !== undefined) throw this.failure;
    for (const undo of this.undos) await undo();
    await this.context.lab.start();
    this.context.note('all faults are repaired');
  }

  private enqueue(task: () => Promise<void>): void {
    this.queue = this.queue.then(task).catch((error: unknown) => {
      this.failure ??= error;
    });
  }

  private async startFault(fault: TimedLabFault): Promise<void> {
    if (this.isStopped) return;
    const undo = await this.injectFault(fault);
    if (undo === null) return;
    this.counts.set(fault.kind, (this.counts.get(fault.kind) ?? 0) + 1);
    this.undos.add(undo);
    const { time } = this.context;
    time.at(time.nowMs + fault.forMs, () => {
      this.enqueue(async () => {
        if (!this.isStopped && this.undos.delete(undo)) await undo();
      });
    });
  }

  /** Returns the undo function, or null if the fault was skipped or postponed. */
  private async injectFault(fault: TimedLabFault): Promise<Undo | null> {
    const { clients, note } = this.context;
    if (fault.kind === 'moveClients') {
      note('clients move');
      for (const client of clients) client.forceReconnect();
      return () => undefined;
    }
    const board = await this.find(fault.target);
    if (board === undefined) {
      // Postpone a fault that targets the leader until there is one.
      this.schedule({ ...fault, atMs: LEADER_RETRY_MS });
      return null;
    }
    if (DISK_KINDS.has(fault.kind) && board.has('fullDisk', 'readOnlyDisk')) return null;
    // Skip stopping a hung server: the stop would wait for the hang's repair, queued behind it.
    if (fault.kind === 'stop' && board.has('hang')) return null;
    note(`${fault.kind} on server ${board.sid}`);
    board.onFaultStart(fault);
    const undo = await this.applyFault(fault, board);
    return () => {
      note(`${fault.kind} on server ${board.sid} is repaired`);
      board.onFaultEnd(fault);
      return undo();
    };
  }

  private async applyFault(
    fault: Exclude<LabFault, { kind: 'moveClients' }>,
    board: LabBoard,
  ): Promise<Undo> {
    const { lab } = this.context;
    const sids = [board.sid];
    const inject = async (labFault: Fault): Promise<Undo> => (await lab.inject(labFault)).undo;
    switch (fault.kind) {
      case 'cut':
        return await inject({ kind: 'partition', groups: [sids, [fault.other]] });
      case 'cutOneWay':
        return await inject({ kind: 'oneWay', from: sids, to: [fault.other] });
      case 'handOver':
        board.local.server.signal('SIGUSR2');
        return () => undefined;
      case 'failStop':
        board.local.server.signal('SIGPWR');
        return async () => {
          const start = await inject({ kind: 'kill', sids });
          board.local.clearRunDir();
          await start();
        };
      case 'fullDisk': {
        const free = board.fillCard();
        return () => {
          free();
          return lab.start();
        };
      }
      default:
        return await inject({ kind: LAB_KINDS[fault.kind], sids });
    }
  }

  private async find(target: number | 'leader'): Promise<LabBoard | undefined> {
    const { boards } = this.context;
    if (target !== 'leader') return boards[target - 1];
    return await findLeader(boards);
  }
}

export async function findLeader(boards: readonly LabBoard[]): Promise<LabBoard | undefined> {
  const reports = await Promise.all(boards.map((board) => board.report()));
  return boards[reports.findIndex((report) => report?.mode === 'leader')];
}
