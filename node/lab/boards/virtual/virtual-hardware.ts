/**
 * The network and SD cards of virtual boards. They exist only in the namespaces of the gateway
 * process (programs/gateway.ts), so all commands run in those namespaces. The kernel frees them
 * when the run's last process exits.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import type { NetAddress } from '../../../net/sockets.ts';
import { BoardsError } from '../boards.ts';
import type { GuardedRun } from '../cleanup/guarded-run.ts';
import { type Command, programFile, shellCommand } from '../commands.ts';
import { type BoardFiles, boardFiles } from '../local/board-files.ts';
import type { Cards, ClientPort, Hardware, PeerAddress } from '../local/hardware.ts';
import { computeWiring, type Wiring } from '../local/wiring.ts';
import { LOOPBACK, listen } from '../processes/loopback.ts';
import {
  cutCardPower,
  flushCard,
  makeCard,
  makeCardReadOnly,
  remountCard,
  repairCard,
} from './card.ts';
import {
  addressOf,
  setCable,
  setCuts,
  wrapInBoardNamespace,
  wrapInNetwork,
  wrapInNewNetwork,
} from './network.ts';

const FIRST_CLIENT_PORT = 2181;

export class VirtualHardware implements Hardware {
  readonly cards: Cards = {
    flush: (sid) => this.runOnCard('flush', sid, flushCard),
    makeReadOnly: (sid) => this.runOnCard('break', sid, makeCardReadOnly),
    repair: (sid) => this.runOnCard('repair', sid, repairCard),
  };
  private readonly run: GuardedRun;
  private readonly portsBySid = new Map<number, ReadonlyMap<string, ClientPort>>();
  private gateway: ChildProcess | undefined;
  private wiring = computeWiring([]);

  constructor(run: GuardedRun) {
    this.run = run;
  }

  async build(sids: readonly number[], portKeys: readonly string[]): Promise<void> {
    const expose = await this.startGateway(sids.length);
    for (const sid of sids) {
      const ports = new Map<string, ClientPort>();
      for (const [index, key] of portKeys.entries()) {
        const listenAddress = { host: addressOf(sid), port: FIRST_CLIENT_PORT + index };
        ports.set(key, { listenAddress, connectAddress: await expose(listenAddress) });
      }
      this.portsBySid.set(sid, ports);
    }
    await Promise.all(sids.map((sid) => this.provision(sid)));
  }

  peerAddress(_from: number, to: number): PeerAddress {
    return { host: addressOf(to), quorumPort: 2888, electionPort: 3888 };
  }

  clientPorts(sid: number): ReadonlyMap<string, ClientPort> {
    return this.portsBySid.get(sid) ?? new Map();
  }

  wrapCommand(sid: number, command: Command): Command {
    return wrapInNetwork(this.gatewayPid, wrapInBoardNamespace(sid, command));
  }

  localPath(file: string): string {
    return `/proc/${this.gatewayPid}/root${file}`;
  }

  async connect(wiring: Wiring): Promise<void> {
    const { unplugged, cuts } = this.wiring;
    this.wiring = wiring;
    const commands = [...this.portsBySid.keys()]
      .filter((sid) => unplugged.has(sid) !== wiring.unplugged.has(sid))
      .map((sid) => setCable(sid, unplugged.has(sid)));
    if (!isDeepStrictEqual(cuts, wiring.cuts)) commands.push(setCuts(wiring.cuts));
    await Promise.all(commands.map((command) => this.execute('change the network', command)));
  }

  async cutPower(sid: number, killServer: () => Promise<void>): Promise<void> {
    await this.runOnCard('stop', sid, ({ card }) => cutCardPower(card));
    await killServer();
    await this.runOnCard('mount', sid, remountCard);
  }

  close(): void {
    this.gateway?.kill('SIGKILL');
  }

  /** Throws after the gateway exits, because an unrelated process may have reused its pid. */
  private get gatewayPid(): number {
    const { pid, exitCode, signalCode } = this.gateway ?? {};
    if (pid !== undefined && exitCode === null && signalCode === null) return pid;
    throw new BoardsError('the network gateway process has exited: run the lab again');
  }

  /** Resolves to a function that exposes a board's port on the local loopback address. */
  private async startGateway(
    boards: number,
  ): Promise<(listenAddress: NetAddress) => Promise<NetAddress>> {
    const command = wrapInNewNetwork(boards, [process.execPath, programFile('gateway')]);
    const gateway = this.run.spawn(command, ['ignore', 'ignore', 'pipe', 'ipc']);
    this.gateway = gateway;
    let stderr = '';
    gateway.stderr?.on('data', (chunk) => {
      stderr += chunk;
    });
    const exitFailure = once(gateway, 'close').then(() => {
      throw new BoardsError(`cannot create the network of the boards: ${stderr.trim()}`);
    });
    const waitForReady = (): Promise<unknown> =>
      Promise.race([once(gateway, 'message'), exitFailure]);
    await waitForReady();
    return async (listenAddress) => {
      const { server, port } = await listen();
      gateway.send(listenAddress, server);
      await waitForReady().finally(() => server.close());
      return { host: LOOPBACK, port };
    };
  }

  private async provision(sid: number): Promise<void> {
    await this.runOnCard('create', sid, makeCard);
    const { runtimeDir } = boardFiles(this.run.dir, sid);
    const mount = shellCommand(['mkdir "$1"', 'mount -t tmpfs -o mode=700 tmpfs "$1"'], runtimeDir);
    await this.execute(`mount /run for board ${sid}`, mount);
  }

  private runOnCard(
    verb: string,
    sid: number,
    build: (files: BoardFiles) => Command,
  ): Promise<void> {
    return this.execute(`${verb} the card of board ${sid}`, build(boardFiles(this.run.dir, sid)));
  }

  private async execute(description: string, command: Command): Promise<void> {
    await this.run.execute(description, wrapInNetwork(this.gatewayPid, command));
  }
}
