/**
 * Accepts commands from `picket power` and other host agents, and switches the reachable relays. It
 * must never leave a board off for longer than requested, or execute an unauthorized command.
 */
import type { PeerConfig } from '../../../node/common/config/peer-config.ts';
import { isLoopback, type NameResolver, systemResolver } from '../../../node/server/net/names.ts';
import type { NetAddress } from '../../../node/server/net/sockets.ts';
import type { HostComponent, HostContext } from '../component.ts';
import { Wiring } from '../wiring.ts';
import { AgentPort } from './agent-port.ts';
import { CommandPort } from './command-port.ts';
import { Confirmations } from './confirmations.ts';
import { PowerDispatcher } from './dispatcher.ts';
import { createLivenessProbe, type LivenessProbe } from './liveness-probe.ts';
import { RelayBank, type RelayOpeners } from './relay-bank.ts';
import { RemoteAgents } from './remote-agents.ts';
import { RestoreScheduler } from './restore-scheduler.ts';
import type { EnsembleProbe } from './switch-context.ts';
import { POWER_TIMEOUTS, type PowerTimeouts } from './switch-context.ts';

export interface PowerControlOptions {
  readonly relays: RelayOpeners;
  readonly ensemble: EnsembleProbe;
  /** Default: a fixed `Wiring` built from `context.config`. */
  readonly wiring?: Wiring;
  /** Returns a liveness probe for the board of server `sid`. The default probe uses TCP. */
  readonly createLivenessProbe?: (sid: number) => Promise<LivenessProbe>;
  readonly timeouts?: Partial<PowerTimeouts>;
}

export class PowerControl implements HostComponent {
  private readonly relays: RelayBank;
  private readonly scheduler: RestoreScheduler;
  private readonly commandPort: CommandPort;
  /** Null without a cluster key: commands from other host agents are then not accepted. */
  private readonly agentPort: AgentPort | null;

  constructor(context: HostContext, options: PowerControlOptions) {
    const { config, clock, log, clusterKey: key } = context;
    const { sid, dataDir: directory } = config;
    const { wiring = new Wiring(config) } = options;
    const { port } = config.host;
    const defaultProbe = (other: number): Promise<LivenessProbe> =>
      createLivenessProbe({ host: wiring.hosts.get(other) ?? 'localhost', port });
    const others = new Map<number, NetAddress>();
    const refreshOthers = (): void => {
      others.clear();
      for (const [other, host] of wiring.hosts)
        if (other !== sid) others.set(other, { host, port });
    };
    refreshOthers();
    this.relays = new RelayBank(options.relays, {
      findProblem: (board) => wiring.findProblem(board),
      isCut: (board) => this.scheduler.remainingTime(board) !== null,
    });
    this.scheduler = new RestoreScheduler({
      directory,
      clock,
      log,
      restore: async (board) => (await this.relays.query(board)).relay.on(),
    });
    const dispatcher = new PowerDispatcher(context, {
      ownSid: sid,
      clock,
      relays: this.relays,
      scheduler: this.scheduler,
      confirmations: new Confirmations(clock),
      ensemble: options.ensemble,
      agents: new RemoteAgents({ sid, key, addresses: others, timers: clock }),
      createLivenessProbe: options.createLivenessProbe ?? defaultProbe,
      findBrokerOnBoard: (board) => findBrokerOnBoard(config, board),
      incarnationOf: (board) => context.server.message?.runs.get(board) ?? null,
      timeouts: { ...POWER_TIMEOUTS, ...options.timeouts },
    });
    this.commandPort = new CommandPort({
      directory,
      timers: clock,
      execute: (command, report) => dispatcher.execute(command, 'person', report),
    });
    const ownHost = wiring.hosts.get(sid);
    this.agentPort =
      key === undefined || ownHost === undefined
        ? null
        : new AgentPort({
            sid,
            key,
            listenHost: config.quorumListenOnAllIps ? '' : ownHost,
            listenPort: port,
            listenPolicy: { peerHosts: () => [...others.values()].map(({ host }) => host) },
            timers: clock,
            log,
            execute: (command, report) => dispatcher.execute(command, 'host', report),
          });
    wiring.listeners.add(() => {
      refreshOthers();
      const host = wiring.hosts.get(sid);
      if (host !== undefined && !config.quorumListenOnAllIps) this.agentPort?.moveTo(host);
    });
  }

  /** Starts the scheduler first, so overdue boards get power back even if a port fails to open. */
  async start(): Promise<void> {
    this.scheduler.start();
    await this.commandPort.start();
    await this.agentPort?.start();
  }

  async stop(): Promise<void> {
    await this.commandPort.stop();
    await this.agentPort?.stop();
    this.scheduler.stop();
    await this.relays.close();
  }
}

/** Returns the URL of the relay's MQTT broker if it runs on the board being switched, or null. */
export async function findBrokerOnBoard(
  { power, servers }: Pick<PeerConfig, 'power' | 'servers'>,
  sid: number,
  names: Pick<NameResolver, 'lookUp'> = systemResolver,
): Promise<string | null> {
  const relay = power.get(sid);
  const server = servers.find((each) => each.sid === sid);
  if (relay === undefined || server === undefined) return null;
  if (!('access' in relay) || relay.access.topic === undefined) return null;
  const { url } = relay.access;
  const hosts = [new URL(url).hostname.replace(/^\[|\]$/g, ''), server.host];
  const [broker = [], board = []] = await Promise.all(
    hosts.map((host) => names.lookUp(host).catch((): readonly string[] => [host])),
  );
  // A loopback address refers to this host agent's board, which stays up.
  return broker.some((address) => !isLoopback(address) && board.includes(address)) ? url : null;
}
