/**
 * False dying gasps, all authenticated with the cluster key. Some are forged. Real ones are
 * delayed, repeated, lost, or replayed after the server has restarted (`recorded`).
 */
import type { Prng } from '../../../node/core/prng.ts';
import { decodeGasp, encodeGasp, type Gasp } from '../../../node/server/net/peer/gasp-port.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';
import { CLUSTER_KEY, type SimBoard } from './sim-board.ts';
import type { Datagram, SimNetwork } from './sim-network.ts';

export const GASP_FAULTS = ['forged', 'recorded', 'late', 'repeated', 'lost'] as const;
export type GaspFault = (typeof GASP_FAULTS)[number];

const LATE_MAX_MS = 5000;
const REPETITIONS = 6;
/** Maximum pause between bursts of forged or replayed gasps. */
const BURST_GAP_MAX_MS = 300;
const RECORDED_MAX = 200;

export class FalseGasps {
  /** The time after which no false gasp sent so far can arrive. */
  quietFromMs = 0;
  private readonly time: VirtualTime;
  private readonly network: SimNetwork;
  private readonly prng: Prng;
  private readonly boards: readonly SimBoard[];
  private readonly recorded: { readonly gasp: Gasp; readonly datagram: Datagram }[] = [];
  /** The active faults. */
  private readonly faults = new Map<symbol, GaspFault>();

  constructor(
    time: VirtualTime,
    network: SimNetwork,
    { prng, boards }: { readonly prng: Prng; readonly boards: readonly SimBoard[] },
  ) {
    this.time = time;
    this.network = network;
    this.prng = prng;
    this.boards = boards;
    network.delaysOf = (datagram) => this.delaysOf(datagram);
  }

  /** Returns the function that heals the fault, or null if there is nothing to forge or replay. */
  begin(fault: GaspFault, subject: SimBoard): (() => void) | null {
    if (fault === 'forged' && bootIdOf(subject) === undefined) return null;
    if (fault === 'recorded' && this.staleDatagrams.length === 0) return null;
    const key = Symbol(fault);
    this.faults.set(key, fault);
    const repeat = (): void => {
      if (!this.faults.has(key)) return;
      if (fault === 'forged') this.forge(subject);
      else for (const datagram of this.staleDatagrams) this.send(datagram);
      this.time.at(this.time.nowMs + 1 + this.prng.below(BURST_GAP_MAX_MS), repeat);
    };
    if (fault === 'forged' || fault === 'recorded') repeat();
    return () => this.faults.delete(key);
  }

  /** Heals all faults. */
  end(): void {
    this.faults.clear();
  }

  /** The delay of each copy that is delivered. */
  private delaysOf(datagram: Datagram): readonly number[] {
    const gasp = decodeGasp(datagram.bytes, CLUSTER_KEY);
    if (gasp !== null) this.record({ gasp, datagram });
    const faults = new Set(this.faults.values());
    if (faults.has('lost')) return [];
    const randomDelay = (): number => this.prng.below(LATE_MAX_MS);
    const first = faults.has('late') ? randomDelay() : 0;
    const repeatDelays = faults.has('repeated')
      ? Array.from({ length: REPETITIONS }, randomDelay)
      : [];
    const delays = [first, ...repeatDelays];
    this.extendQuietTime(Math.max(...delays));
    return delays;
  }

  private get staleDatagrams(): readonly Datagram[] {
    const currentBootIds = new Map(this.boards.map((board) => [board.sid, bootIdOf(board)]));
    return this.recorded
      .filter(({ gasp }) => currentBootIds.get(gasp.sid) !== gasp.boot)
      .map(({ datagram }) => datagram);
  }

  /** Sends some of the other servers a forged gasp for a server's current incarnation. */
  private forge(subject: SimBoard): void {
    const bootId = bootIdOf(subject);
    if (bootId === undefined) return;
    const { sid, host } = subject;
    const bytes = encodeGasp(
      { sid, boot: bootId, reason: 'forged (simulated)' },
      0,
      CLUSTER_KEY.first,
    );
    for (const other of this.boards) {
      if (other === subject || this.prng.oneIn(4)) continue;
      const to = { host: other.host.address, port: other.electionPort };
      const datagram = { host, from: host.address, bytes, to };
      this.record({ gasp: { sid, boot: bootId, reason: '' }, datagram });
      this.send(datagram);
    }
  }

  private send(datagram: Datagram): void {
    this.extendQuietTime(0);
    this.network.deliver(datagram, 0);
  }

  private extendQuietTime(delayMs: number): void {
    const { delayMaxMs, lateMaxMs } = this.network.settings;
    const arrivesMs = this.time.nowMs + delayMs + delayMaxMs + lateMaxMs;
    this.quietFromMs = Math.max(this.quietFromMs, arrivesMs);
  }

  private record(sent: { readonly gasp: Gasp; readonly datagram: Datagram }): void {
    this.recorded.push(sent);
    if (this.recorded.length > RECORDED_MAX) this.recorded.shift();
  }
}

/** The boot id of the current incarnation; undefined while the server is down. */
function bootIdOf({ peer, sid }: SimBoard): string | undefined {
  return peer?.boards.incarnations.get(sid);
}
