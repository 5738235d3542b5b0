/**
 * The network and SD cards of virtual boards. They exist only in the namespaces of the gateway
 * process (programs/gateway.ts), so all commands run in those namespaces. The kernel frees them
 * when the run's last process exits.
 */
import type { ChildProcess, SendHandle, Serializable } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import type { NetAddress } from '../../../../server/net/sockets.ts';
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
  formatTimedCard,
  makeCard,
  makeCardReadOnly,
  mountCard,
  mountTimedImage,
  remountCard,
  repairCard,
} from './card.ts';
import {
  addressOf,
  insertTaps,
  preferCubic,
  setBandwidth,
  setCable,
  setCuts,
  wrapInBoardNamespace,
  wrapInNetwork,
  wrapInNewNetwork,
  wrapWithTaps,
} from './network.ts';
import { DEVICES } from './requirements.ts';

const FIRST_CLIENT_PORT = 2181;

/** A helper program that sends a message when it has started, and after each request. */
interface Helper {
  readonly child: ChildProcess;
  request(message: Serializable, handle?: SendHandle): Promise<unknown>;
}

export class VirtualHardware implements Hardware {
  readonly cards: Cards;
  private readonly run: GuardedRun;
  private readonly portsBySid = new Map<number, ReadonlyMap<string, ClientPort>>();
  private readonly radios = new Map<number, Helper>();
  private gateway: ChildProcess | undefined;
  private wiring = computeWiring([]);

  constructor(run: GuardedRun, hasTimedCards: boolean) {
    this.run = run;
    this.cards = {
      areTimed: hasTimedCards,
      flush: (sid) => this.runOnCard('flush', sid, flushCard),
      makeReadOnly: (sid) => this.runOnCard('break', sid, makeCardReadOnly),
      repair: (sid) => this.runOnCard('repair', sid, repairCard),
    };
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
    const { unplugged, cuts, speeds } = this.wiring;
    this.wiring = wiring;
    const commands = [...this.portsBySid.keys()]
      .filter((sid) => unplugged.has(sid) !== wiring.unplugged.has(sid))
      .map((sid) => setCable(sid, unplugged.has(sid)));
    if (!isDeepStrictEqual(cuts, wiring.cuts)) commands.push(setCuts(wiring.cuts));
    for (const sid of this.portsBySid.keys()) {
      const [before, after] = [speeds.get(sid), wiring.speeds.get(sid)];
      if (before?.bytesPerSecond !== after?.bytesPerSecond)
        commands.push(setBandwidth(sid, after?.bytesPerSecond));
      const jitterMs = after?.jitterMs ?? 0;
      if (jitterMs !== (before?.jitterMs ?? 0)) await this.setJitter(sid, jitterMs);
    }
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
    const gateway = await this.startHelper('create the network of the boards', command);
    this.gateway = gateway.child;
    return async (listenAddress) => {
      const { server, port } = await listen();
      await gateway.request(listenAddress, server).finally(() => server.close());
      return { host: LOOPBACK, port };
    };
  }

  /** The radio stays in place after the fault, so that it delivers the frames that it holds. */
  private async setJitter(sid: number, medianMs: number): Promise<void> {
    let radio = this.radios.get(sid);
    if (radio === undefined) {
      const description = `add jitter to the link of board ${sid}`;
      const command = wrapWithTaps(sid, [process.execPath, programFile('radio')]);
      radio = await this.startHelper(description, wrapInNetwork(this.gatewayPid, command));
      this.radios.set(sid, radio);
      await this.execute(description, insertTaps(sid));
    }
    await radio.request(medianMs);
  }

  private async startHelper(description: string, command: Command): Promise<Helper> {
    const child = this.run.spawn(command, ['ignore', 'ignore', 'pipe', 'ipc']);
    let stderr = '';
    child.stderr?.on('data', (chunk) => {
      stderr += chunk;
    });
    const exitFailure = once(child, 'close').then(() => {
      throw new BoardsError(`cannot ${description}: ${stderr.trim()}`);
    });
    const waitForReady = (): Promise<unknown> =>
      Promise.race([once(child, 'message'), exitFailure]);
    await waitForReady();
    return {
      child,
      request: (message, handle) => {
        child.send(message, handle);
        return waitForReady();
      },
    };
  }

  private async makeTimedCard(sid: number): Promise<void> {
    const files = boardFiles(this.run.dir, sid);
    const description = `create the card of board ${sid}`;
    await this.execute(description, formatTimedCard(files));
    const fuse = fs.openSync(DEVICES.fuse, 'r+');
    try {
      await this.execute(description, mountTimedImage(files.timedImage), fuse);
      // It runs outside the namespaces: as their last process, it would unmount the card while
      // exiting, and wait forever for its own reply.
      this.run.spawn(
        [process.execPath, programFile('slow-image'), files.image, files.imageSpeed],
        ['ignore', 'ignore', 'ignore', fuse],
      );
    } finally {
      fs.closeSync(fuse);
    }
    await this.runOnCard('mount', sid, mountCard);
  }

  private async provision(sid: number): Promise<void> {
    await (this.cards.areTimed ? this.makeTimedCard(sid) : this.runOnCard('create', sid, makeCard));
    await this.execute(`set up the link of board ${sid}`, preferCubic(sid));
    const { runtimeDir } = boardFiles(this.run.dir, sid);
    const mount = shellCommand(['mkdir "$1"', 'mount -t tmpfs -o mode=700 tmpfs "$1"'], runtimeDir);
    await this.execute(`mount /run for board ${sid}`, mount);
  }

  private runOnCard(
    verb: string,
    sid: number,
    build: (files: BoardFiles) => Command,
  ): Promise<void> {
    const files = boardFiles(this.run.dir, sid);
    const image = this.cards.areTimed ? files.timedImage : files.image;
    return this.execute(`${verb} the card of board ${sid}`, build({ ...files, image }));
  }

  private async execute(description: string, command: Command, ...fds: number[]): Promise<void> {
    await this.run.execute(description, wrapInNetwork(this.gatewayPid, command), ...fds);
  }
}
