/** A machine that runs the library or a stock client, with its own clock, randomness and network. */
import { EventEmitter } from 'node:events';
import type { Client, ConnectOptions } from '../../../node/client/library/api.ts';
import { LibraryClient } from '../../../node/client/library/client.ts';
import { Connection } from '../../../node/client/library/connection.ts';
import type { Environment } from '../../../node/client/session/environment.ts';
import type { Dial } from '../../../node/client/session/transport.ts';
import type { Cancel } from '../../../node/core/clock.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { SimEnsemble } from '../ensemble.ts';
import type { SimBoard } from './sim-board.ts';
import { SimMachine } from './sim-machine.ts';

/** Keeps these machines' random streams apart from those of the recording clients. */
const FIRST_STREAM = 100;

export class ClientMachine implements Environment {
  readonly host: SimMachine;
  readonly prng: Prng;
  private readonly ensemble: SimEnsemble;
  private lostMs = 0;

  constructor(ensemble: SimEnsemble, index: number) {
    this.ensemble = ensemble;
    this.prng = ensemble.clientPrng(FIRST_STREAM + index);
    this.host = new SimMachine(ensemble.time, `10.0.2.${index + 1}`);
    this.host.startProcess();
    ensemble.network.add(this.host);
  }

  /** Servers take its connections for this board's. Its faults remain its own. */
  placeOn(board: SimBoard): void {
    this.host.sourceAddress = board.host.address;
  }

  async connect(
    options: ConnectOptions = {},
    boards = this.ensemble.boards,
    chroot = '',
  ): Promise<Client> {
    const servers = boards.map(({ host }) => host.address).join() + chroot;
    return new LibraryClient(await Connection.open(servers, options, this.dial, this));
  }

  /** Returns the function that resumes the process. A suspension also stops the monotonic clock. */
  freeze(isSuspension = false): () => void {
    this.host.freeze();
    return () => {
      if (isSuspension) this.lostMs += this.host.unresponsiveMs;
      this.host.thaw();
    };
  }

  /** Returns the function that heals the links. Packets then arrive late, as retransmissions do. */
  cutOff(boards = this.ensemble.boards, only?: 'replies'): () => void {
    const set = (action: 'cut' | 'heal'): void => {
      for (const { host } of boards) {
        if (only === undefined) this.ensemble.network[action](this.host, host);
        this.ensemble.network[action](host, this.host);
      }
    };
    set('cut');
    return () => set('heal');
  }

  nowMs(): number {
    return this.host.time.nowMs - this.lostMs;
  }

  suspendedMs(): number {
    return this.lostMs;
  }

  wallMs(): number {
    return Math.floor(this.host.time.nowMs);
  }

  after(delayMs: number, action: () => void): Cancel {
    let isCancelled = false;
    let { lostMs } = this;
    const dueMs = this.nowMs() + delayMs;
    const fire = (): void => {
      if (isCancelled) return;
      if (lostMs === this.lostMs) return this.afterIteration(() => isCancelled || action());
      lostMs = this.lostMs;
      this.host.schedule(Math.max(0, dueMs - this.nowMs()), fire);
    };
    this.host.schedule(Math.max(1, delayMs), fire);
    return () => {
      isCancelled = true;
    };
  }

  /** Each callback is an event of its own, so that promises settle in between, as in Node.js. */
  afterIteration(action: () => void): void {
    this.host.schedule(0, action);
  }

  readonly random = (): number => this.prng.next() / 2 ** 32;

  uuid(): string {
    return Buffer.from(this.prng.bytes(16)).toString('hex');
  }

  readonly dial: Dial = (address) => {
    const socket = this.ensemble.network.of(this.host).connect(address);
    const transport = Object.assign(new EventEmitter(), {
      write: (bytes: Uint8Array) => socket.write(bytes),
      destroy: () => socket.destroy(),
    });
    const forward = (event: string) => (value?: unknown) =>
      this.afterIteration(() => transport.emit(event, value));
    socket.once('connect', forward('connect'));
    socket.on('data', forward('data'));
    socket.on('error', forward('error'));
    socket.on('close', forward('close'));
    return transport;
  };
}
