/**
 * The host agent's power control. It accepts commands from the local `picket power` and from other
 * host agents, and switches the relays that this board can reach.
 *
 * It must never leave a board off for longer than requested, or execute a command that `whyNot`
 * rejects.
 */
import type { PeerConfig } from '../../../node/config/peer-config.ts';
import { isLoopback, type Names, systemNames } from '../../../node/net/names.ts';
import type { HostContext, HostPart } from '../part.ts';
import { CommandPort } from './command-port.ts';
import { Desk } from './desk.ts';
import type { Ensemble } from './ensemble.ts';
import { findMachine, type Machine } from './machine.ts';
import { OffTimes } from './off-times.ts';
import { OrderPort } from './order-port.ts';
import { OtherHosts } from './other-hosts.ts';
import { Refusals } from './refusals.ts';
import { RelayBank, type RelayOpeners } from './relay-bank.ts';
import { PACES, type Paces } from './workbench.ts';

export interface PowerOptions {
  readonly relays: RelayOpeners;
  readonly ensemble: Ensemble;
  /** Returns a liveness probe for the board of server `sid`. The default probes over TCP. */
  readonly findMachine?: (sid: number) => Promise<Machine>;
  readonly paces?: Partial<Paces>;
}

export class PowerPart implements HostPart {
  private readonly relays: RelayBank;
  private readonly times: OffTimes;
  private readonly commands: CommandPort;
  /** Null without a key: commands from other host agents are then not accepted. */
  private readonly orders: OrderPort | null;

  constructor(context: HostContext, options: PowerOptions) {
    const { config, clock, log, clusterKey: key } = context;
    const { sid, servers, dataDir: directory } = config;
    const { port } = config.host;
    const places = new Map(servers.map((server) => [server.sid, { host: server.host, port }]));
    const machineOf = (other: number): Promise<Machine> => {
      return findMachine(places.get(other) ?? { host: 'localhost', port });
    };
    const others = new Map([...places].filter(([other]) => other !== sid));
    this.relays = new RelayBank(options.relays);
    this.times = new OffTimes({
      directory,
      clock,
      log,
      restore: async (board) => (await this.relays.reach(board)).relay.on(),
    });
    const desk = new Desk(context, {
      ownSid: sid,
      clock,
      relays: this.relays,
      times: this.times,
      refusals: new Refusals(clock),
      ensemble: options.ensemble,
      others: new OtherHosts({ sid, key, places: others, timers: clock }),
      findMachine: options.findMachine ?? machineOf,
      brokerOn: (board) => brokerOnBoard(config, board),
      runOf: (board) => context.peer.word?.runs.get(board) ?? null,
      paces: { ...PACES, ...options.paces },
    });
    this.commands = new CommandPort({
      directory,
      timers: clock,
      carryOut: (order, say) => desk.carryOut(order, 'person', say),
    });
    const ownHost = places.get(sid)?.host;
    this.orders =
      key === undefined || ownHost === undefined
        ? null
        : new OrderPort({
            sid,
            key,
            listenHost: config.quorumListenOnAllIps ? '' : ownHost,
            listenPort: port,
            listenPolicy: { others: [...others.values()].map(({ host }) => host) },
            timers: clock,
            log,
            carryOut: (order, say) => desk.carryOut(order, 'host', say),
          });
  }

  /** Overdue boards get their power back first, even if a later step fails. */
  async start(): Promise<void> {
    this.times.start();
    await this.commands.start();
    await this.orders?.start();
  }

  async stop(): Promise<void> {
    await this.commands.stop();
    await this.orders?.stop();
    this.times.stop();
    await this.relays.close();
  }
}

/** Returns the URL of the relay's MQTT broker if it runs on the board being switched, or null. */
export async function brokerOnBoard(
  { power, servers }: Pick<PeerConfig, 'power' | 'servers'>,
  sid: number,
  names: Pick<Names, 'lookUp'> = systemNames,
): Promise<string | null> {
  const line = power.get(sid);
  const server = servers.find((each) => each.sid === sid);
  if (line === undefined || server === undefined) return null;
  if (!('access' in line) || line.access.topic === undefined) return null;
  const { url } = line.access;
  const hosts = [new URL(url).hostname.replace(/^\[|\]$/g, ''), server.host];
  const [broker = [], board = []] = await Promise.all(
    hosts.map((host) => names.lookUp(host).catch((): readonly string[] => [host])),
  );
  // A loopback address refers to this host agent's board, which stays up.
  return broker.some((address) => !isLoopback(address) && board.includes(address)) ? url : null;
}
