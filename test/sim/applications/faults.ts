/** Faults of applications, of their links and neighbors, and of the settings that they meet. */
import type { SimEnsemble } from '../ensemble.ts';
import { ClientMachine } from '../world/client-machine.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { type Application, ELECTION, LOCK } from './application.ts';
import type { Applications } from './applications.ts';
import type { ApplicationFault, Victim } from './setup.ts';
import { StockApplication } from './stock-application.ts';
import { StockFault } from './stock-faults.ts';

type Heal = () => void;
type Program = Application | StockApplication;

const RETRY_MS = 200;

export class ApplicationFaults {
  private readonly ensemble: SimEnsemble;
  private readonly applications: Applications;
  private readonly heals = new Set<Heal>();
  private neighborCount = 0;

  constructor(ensemble: SimEnsemble, applications: Applications) {
    this.ensemble = ensemble;
    this.applications = applications;
  }

  /** Returns the function that heals the fault, or null if it has no target. */
  inject(fault: ApplicationFault, forMs: number): Heal | null {
    const victim = this.find(fault.victim);
    if (victim === undefined && fault.victim === 'stock holder') return this.retry(fault, forMs);
    const heal = victim && this.begin(fault, victim, forMs);
    if (victim === undefined || heal === undefined) return null;
    this.ensemble.log.note(0, `${victim.name} ${fault.how} for ${forMs} ms`);
    this.heals.add(heal);
    return () => this.heals.delete(heal) && heal();
  }

  /** Heals all faults, and lets the applications finish. */
  end(): void {
    for (const heal of this.heals) heal();
    for (const application of this.applications.programs) application.stop();
  }

  /** Injects the fault a little later, for the rest of its time. */
  private retry(fault: ApplicationFault, forMs: number): Heal {
    const { time } = this.ensemble;
    let heal: Heal | null = null;
    const cancel = (): void => {
      this.heals.delete(cancel);
      heal?.();
    };
    this.heals.add(cancel);
    time.at(time.nowMs + RETRY_MS, () => {
      if (this.heals.has(cancel) && forMs > RETRY_MS) heal = this.inject(fault, forMs - RETRY_MS);
    });
    return cancel;
  }

  private find(victim: Victim): Program | undefined {
    const { all, stock, holds } = this.applications;
    if (victim === 'leader') return holds.get(ELECTION)?.application;
    if (typeof victim === 'number') return all[victim];
    // Without a read timeout, `rust` is excused too often to be worth a holder's fault.
    if (victim === 'stock holder')
      return stock.find((it) => it.name !== 'rust' && it.holds.size > 0);
    if (victim !== 'holder') return stock.find(({ name }) => name === victim);
    // Stock clients have the lock half of the time, so the election's winner may stand in.
    const current = [...holds.values()].find(
      ({ lock }) => stock.length > 0 && !lock.signal.aborted,
    );
    return (current ?? holds.get(LOCK))?.application;
  }

  private begin(fault: ApplicationFault, victim: Program, forMs: number): Heal | undefined {
    const { boards, leader, network, time } = this.ensemble;
    const { machine } = victim;
    const own = this.serverOf(victim);
    switch (fault.how) {
      case 'freezes':
      case 'is suspended':
      case 'is cut off':
        this.impair(victim, forMs);
        if (fault.how === 'is cut off') return machine.cutOff();
        if (machine.host.frozen) return undefined;
        if (victim instanceof StockApplication) victim.pausedUntilMs = time.nowMs + forMs;
        return machine.freeze(fault.how === 'is suspended');
      case 'fails its check':
      case 'hangs in its check':
      case 'has a hot board':
        return victim instanceof StockApplication ? undefined : victim.sicken(fault.how);
      case 'meets stalls':
      case 'strands a write':
        return victim instanceof StockApplication ? this.hitStock(fault, victim, forMs) : undefined;
      case 'sends late':
        return own && machine.cutOff([own]);
      case 'is hit again':
        return own && this.hitTwice(victim, own, fault);
      case 'loses its server':
        own?.cutPower();
        return own && (() => own.start());
      case 'has a frozen server':
        own?.freeze();
        return own && (() => own.thaw());
      case 'has a slow server': {
        if (own === undefined || own === leader) return undefined;
        const link = network.linkOf(own.host);
        link.bytesPerMs = fault.bytesPerMs;
        return () => {
          link.bytesPerMs = Number.POSITIVE_INFINITY;
        };
      }
      case 'has a greedy neighbor': {
        const board = fault.isOnLeader ? leader : own;
        return board && this.startNeighbor(board, fault);
      }
      case 'meets other settings': {
        const board = boards[fault.sid - 1];
        if (board === undefined) return undefined;
        const { timeoutMs } = fault;
        board.stop();
        board.config = {
          ...board.config,
          minSessionTimeoutMs: timeoutMs,
          maxSessionTimeoutMs: timeoutMs,
        };
        return () => board.start();
      }
    }
  }

  private impair(victim: Program, forMs: number): void {
    const { nowMs } = this.ensemble.time;
    this.applications.impairedAtMs = nowMs;
    victim.impairedUntilMs = Math.max(victim.impairedUntilMs, nowMs + forMs);
  }

  private hitStock(
    fault: Extract<ApplicationFault, { how: 'meets stalls' | 'strands a write' }>,
    victim: StockApplication,
    forMs: number,
  ): Heal | undefined {
    const steps = new StockFault(this.ensemble, victim.client);
    const machines = this.applications.programs.map(({ machine }) => machine);
    const hasBegun =
      fault.how === 'meets stalls'
        ? steps.stall(fault, machines)
        : steps.strandWrite(() => void victim.write(), fault.lateMs);
    if (!hasBegun) return undefined;
    this.impair(victim, forMs);
    if (fault.how === 'meets stalls' && fault.isIdle) victim.idleUntilMs = victim.impairedUntilMs;
    return steps.heal;
  }

  private serverOf(program: Program): SimBoard | undefined {
    if (program instanceof StockApplication) return program.client.link?.board;
    const { client } = program;
    return this.ensemble.boards.find(({ host }) => client?.server?.startsWith(`${host.address}:`));
  }

  private hitTwice(
    victim: Program,
    own: SimBoard,
    { second, afterMs }: Extract<ApplicationFault, { afterMs: number }>,
  ): Heal {
    const { ensemble } = this;
    const heal = victim.machine.cutOff([own], 'replies');
    const strike = (): void => {
      const board = second === 'server' ? this.serverOf(victim) : ensemble.leader;
      for (const each of second === 'all' ? ensemble.boards : [board]) {
        each?.cutPower();
        ensemble.time.at(ensemble.time.nowMs + (second === 'all' ? 100 : 2500), () =>
          each?.start(),
        );
      }
    };
    const hooks = victim instanceof StockApplication ? victim.client : victim;
    hooks.onConnected = () => {
      hooks.onConnected = undefined;
      ensemble.time.at(ensemble.time.nowMs + afterMs, strike);
    };
    return () => {
      hooks.onConnected = undefined;
      heal();
    };
  }

  private startNeighbor(
    board: SimBoard,
    { count, window, bytes }: Extract<ApplicationFault, { window: number }>,
  ): Heal {
    const machine = new ClientMachine(
      this.ensemble,
      this.applications.programs.length + this.neighborCount++,
    );
    const data = new Uint8Array(bytes);
    let remaining = count;
    const run = async (): Promise<void> => {
      const zk = await machine.connect({}, [board]);
      const write = async (): Promise<void> => {
        while (remaining-- > 0) await zk.set('/', data);
      };
      await Promise.allSettled(Array.from({ length: window }, write));
      await zk.close();
    };
    // Nothing is promised to the neighbor, whose only server may be down.
    run().catch(() => undefined);
    return () => {
      remaining = 0;
    };
  }
}
