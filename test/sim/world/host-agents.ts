/** The host agents of all boards, and the supervisor, which is connected to two of them. */
import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import type { Prng } from '../../../node/core/prng.ts';
import { encodeGasp } from '../../../node/server/net/peer/gasp-port.ts';
import { type CableFault, SerialCable } from './serial-cable.ts';
import { CLUSTER_KEY, type SimBoard } from './sim-board.ts';
import { type HostAgentFault, SimHostAgent } from './sim-host-agent.ts';
import type { SimLog } from './sim-log.ts';
import type { SimNetwork } from './sim-network.ts';
import { SimSupervisor, type SupervisorFault } from './sim-supervisor.ts';

/** Each dying gasp is sent several times, because a datagram may be lost. */
const COPIES = 3;
/** Maximum delay from power-on until the host agent starts. */
const START_MS_MAX = 800;

export interface HostAgentsOptions {
  readonly boards: readonly SimBoard[];
  readonly network: SimNetwork;
  readonly prng: Prng;
  readonly log: SimLog;
}

export class HostAgents {
  /** Called before a host agent sends a dying gasp. */
  onDyingGasp: ((sender: SimBoard, incarnation: Incarnation) => void) | null = null;
  /** Called before a host agent kills its server. */
  onKill: ((board: SimBoard, reason: string) => void) | null = null;
  private readonly options: HostAgentsOptions;
  private readonly agents: readonly SimHostAgent[];
  private readonly cables: readonly SerialCable[];
  private readonly supervisor: SimSupervisor;

  constructor(options: HostAgentsOptions) {
    this.options = options;
    const { boards, prng } = options;
    const [first] = boards;
    if (first === undefined) throw new Error('there is no board');
    const { time } = first.host;
    const cables: SerialCable[] = [];
    this.cables = cables;
    this.supervisor = new SimSupervisor({
      time,
      prng,
      hasPower: (board) => boards[board - 1]?.host.isOn === true,
      send: (bytes) => {
        for (const cable of cables) cable.toHost(bytes);
      },
    });
    const firstWiredIndex = prng.below(boards.length);
    this.agents = boards.map((board, index) => {
      const isWired = index === firstWiredIndex || index === (firstWiredIndex + 1) % boards.length;
      const reader = this.supervisor.newReader();
      const cable = new SerialCable({
        time,
        prng,
        read: (action) => host.read(action),
        deliver: (bytes) => reader.push(bytes),
      });
      if (isWired) cables.push(cable);
      const host = this.createAgent(board, isWired ? cable : null);
      board.onPower = (isOn) => this.onPowerChange(board, host, isOn);
      return host;
    });
  }

  start(): void {
    this.supervisor.start();
    for (const host of this.agents) host.start();
  }

  /** Heals all faults. */
  heal(): void {
    this.supervisor.heal();
    for (const cable of this.cables) cable.heal();
    for (const host of this.agents) host.heal();
  }

  /** Notifies the board's host agent of a state change. */
  refresh({ sid }: SimBoard): void {
    this.agents[sid - 1]?.refresh();
  }

  /** This method and the next two return the function that heals the fault. */
  injectAgentFault({ sid }: SimBoard, fault: HostAgentFault): () => void {
    return this.agents[sid - 1]?.begin(fault) ?? (() => undefined);
  }

  injectCableFault(index: number, fault: CableFault): () => void {
    return this.cables[index % this.cables.length]?.begin(fault) ?? (() => undefined);
  }

  injectSupervisorFault(fault: SupervisorFault): () => void {
    return this.supervisor.begin(fault);
  }

  private createAgent(board: SimBoard, cable: SerialCable | null): SimHostAgent {
    const { prng, log } = this.options;
    return new SimHostAgent({
      board,
      prng,
      log,
      ports: cable?.ports ?? null,
      sendDyingGasp: (incarnation, reason) => this.sendDyingGasp(board, incarnation, reason),
      onKill: (reason) => {
        log.note(board.sid, `is killed by its host agent: ${reason}`);
        this.onKill?.(board, reason);
      },
    });
  }

  private sendDyingGasp(sender: SimBoard, incarnation: Incarnation, reason: string): void {
    const { boards, network, log } = this.options;
    log.note(sender.sid, `host agent sends a dying gasp for server ${incarnation.sid}: ${reason}`);
    this.onDyingGasp?.(sender, incarnation);
    const { host } = sender;
    for (let count = 0; count < COPIES; count += 1) {
      const bytes = encodeGasp({ ...incarnation, reason }, count, CLUSTER_KEY.first);
      for (const other of boards) {
        if (other.sid === incarnation.sid) continue;
        const to = { host: other.host.address, port: other.electionPort };
        network.sendDatagram({ host, from: host.address, bytes, to });
      }
    }
  }

  private onPowerChange(
    { sid, host: { time } }: SimBoard,
    host: SimHostAgent,
    isOn: boolean,
  ): void {
    if (isOn) {
      this.supervisor.powerReturned(sid);
      time.at(time.nowMs + this.options.prng.below(START_MS_MAX), () => host.start());
    } else {
      host.end();
      this.supervisor.powerLost(sid);
    }
  }
}
