/** Faults that take a stock client to a chosen server first. */
import type { SimEnsemble } from '../ensemble.ts';
import type { ClientMachine } from '../world/client-machine.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimMachine } from '../world/sim-machine.ts';
import type { StockClient } from '../world/stock-client.ts';
import type { Stalls } from './setup.ts';
import { READ_ROOT } from './stock-application.ts';

/** Lets a server answer what a client sends first, or receive its write. */
const SETTLE_MS = 100;
const ROUND_TRIP_MS = 20;

/** The steps of one fault. `heal` undoes those that were taken, and cancels the others. */
export class StockFault {
  private readonly ensemble: SimEnsemble;
  private readonly client: StockClient;
  private readonly heals: (() => void)[] = [];
  private isHealed = false;

  constructor(ensemble: SimEnsemble, client: StockClient) {
    this.ensemble = ensemble;
    this.client = client;
  }

  readonly heal = (): void => {
    this.isHealed = true;
    for (const heal of this.heals.splice(0)) heal();
  };

  /** `others` are on the far side of a pulled cable. False if the servers are missing. */
  stall(stalls: Stalls, others: readonly ClientMachine[]): boolean {
    const { leader, boards } = this.ensemble;
    const own = stalls.on === 'leader' ? leader : this.followers[0];
    const stalled = stalls.on === 'follower' ? own : leader;
    if (own === undefined || stalled === undefined) return false;
    const stallOnce = (): void => {
      stalled.freeze(true);
      this.after(stalls.stallMs, () => stalled.thaw());
      this.after(stalls.everyMs, stallOnce);
    };
    const begin = (): void => {
      const side = [own.host, stalled.host, this.client.machine.host];
      const all = [...boards, ...others].map(({ host }) => host);
      if (stalls.isUnplugged) this.cut(side, all);
      // The server now has a touch to confirm, even if the client goes on idly.
      void this.client.call(READ_ROOT);
      this.heals.push(() => stalled.thaw());
      this.after(ROUND_TRIP_MS, stallOnce);
    };
    this.move(own, () => this.after(SETTLE_MS, begin));
    return true;
  }

  /**
   * One write stays behind on an unplugged follower, and another waits on a second follower while
   * the leader restarts. Each is the first request of its connection. The first follower returns
   * at once, and the second after `lateMs`.
   */
  strandWrite(write: () => void, lateMs: number): boolean {
    const { leader, boards } = this.ensemble;
    const [first, second] = this.followers;
    if (leader === undefined || first === undefined || second === undefined) return false;
    const hosts = boards.map(({ host }) => host);
    this.move(first, () => {
      const plugIn = this.cut([first.host], hosts);
      write();
      this.after(SETTLE_MS, () => {
        this.cut([first.host], [this.client.machine.host]);
        this.move(second, () => {
          leader.kill();
          leader.start();
          this.after(lateMs, this.cut([second.host], hosts));
          plugIn();
          write();
        });
      });
    });
    return true;
  }

  private get followers(): SimBoard[] {
    const { boards, leader } = this.ensemble;
    return boards.filter((board) => board !== leader && board.isServing);
  }

  private move(board: SimBoard, next: () => void): void {
    const { client } = this;
    client.onConnected = () => {
      if (!this.isHealed && client.link?.board === board) next();
    };
    client.connect(board);
  }

  /** Cuts `side` off from the rest of `all`. Returns the function that heals the links early. */
  private cut(side: readonly SimMachine[], all: readonly SimMachine[]): () => void {
    const { network } = this.ensemble;
    const set = (action: 'cut' | 'heal'): void => {
      for (const far of all.filter((host) => !side.includes(host))) {
        for (const near of side) {
          network[action](near, far);
          network[action](far, near);
        }
      }
    };
    set('cut');
    this.heals.push(() => set('heal'));
    return () => set('heal');
  }

  private after(delayMs: number, action: () => void): void {
    const { time } = this.ensemble;
    time.at(time.nowMs + delayMs, () => this.isHealed || action());
  }
}
