/** Faults of applications, of their links and neighbors, and of the settings that they meet. */
import type { SimEnsemble } from '../ensemble.ts';
import { ClientMachine } from '../world/client-machine.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { type Application, LOCK } from './application.ts';
import type { Applications } from './applications.ts';
import type { ApplicationFault } from './setup.ts';

type Heal = () => void;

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
    const { all, holds } = this.applications;
    const victim = fault.victim === 'holder' ? holds.get(LOCK)?.application : all[fault.victim];
    const heal = victim && this.begin(fault, victim, forMs);
    if (victim === undefined || heal === undefined) return null;
    this.ensemble.log.note(0, `${victim.name} ${fault.how} for ${forMs} ms`);
    this.heals.add(heal);
    return () => this.heals.delete(heal) && heal();
  }

  /** Heals all faults, and lets the applications finish. */
  end(): void {
    for (const heal of this.heals) heal();
    for (const application of this.applications.all) application.isStopping = true;
  }

  private begin(fault: ApplicationFault, victim: Application, forMs: number): Heal | undefined {
    const { boards, leader, network, time } = this.ensemble;
    const { machine } = victim;
    const own = this.serverOf(victim);
    switch (fault.how) {
      case 'freezes':
      case 'is suspended':
      case 'is cut off':
        this.applications.impairedAtMs = time.nowMs;
        victim.impairedUntilMs = Math.max(victim.impairedUntilMs, time.nowMs + forMs);
        if (fault.how === 'is cut off') return machine.cutOff();
        return machine.host.frozen ? undefined : machine.freeze(fault.how === 'is suspended');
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

  private serverOf({ client }: Application): SimBoard | undefined {
    return this.ensemble.boards.find(({ host }) => client?.server?.startsWith(`${host.address}:`));
  }

  private hitTwice(
    victim: Application,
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
    victim.onConnected = () => {
      victim.onConnected = undefined;
      ensemble.time.at(ensemble.time.nowMs + afterMs, strike);
    };
    return () => {
      victim.onConnected = undefined;
      heal();
    };
  }

  private startNeighbor(
    board: SimBoard,
    { count, window, bytes }: Extract<ApplicationFault, { window: number }>,
  ): Heal {
    const machine = new ClientMachine(
      this.ensemble,
      this.applications.all.length + this.neighborCount++,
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
