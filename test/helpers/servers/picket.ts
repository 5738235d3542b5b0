/** An ensemble of real `picket server` processes on loopback. */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { FAKE_SIGNALS_ONLY } from '../boards/mounted-board.ts';
import { NO_FAULT_STORE_ENV } from '../boards/no-fault-store.ts';
import { MAIN } from '../commands/run-picket.ts';
import { claimPorts } from '../net/ports.ts';
import { pathWithPicket } from '../system/picket-on-path.ts';
import { killOnExit, SOURCE_MAPS } from '../system/processes.ts';
import { type EnsembleServer, ProcessEnsemble, type ProcessEnsembleOptions } from './ensemble.ts';
import { unlessShipped } from './timeouts.ts';

/** The repository root, resolved from the compiled file in dist. */
export const REPO_DIR = path.resolve(import.meta.dirname, '../../../..');

/**
 * zoo.cfg lines with which a busy machine causes no election, unless it exceeds syncLimit. The
 * default timeout may need one election to adapt, so use these where even that would fail a test.
 * The suite `shipped-timeouts` removes the timeouts, so a test that is about one sets it itself.
 */
export const STABLE_LEADER: readonly string[] = [
  ...unlessShipped('picket.heartbeat.limitMs=60000', 'picket.leader.stallLimitMs=0'),
  ...FAKE_SIGNALS_ONLY,
];

/** A member's sid and server-to-server ports. */
export interface Member {
  readonly sid: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly observer?: boolean;
}

export interface PicketOptions extends ProcessEnsembleOptions {
  /** The sid of the first server (default 1); the others follow. */
  readonly firstSid?: number;
  /** Preassigned sids and ports, for when foreign members must know them in advance. */
  readonly members?: readonly Member[];
  /** Extra zoo.cfg lines for one server. */
  readonly configOf?: (sid: number) => readonly string[];
  /** Added to each server's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Node.js flags; the default is SOURCE_MAPS. */
  readonly nodeFlags?: readonly string[];
  /** Creates the `initialize` file, so that a majority can start without the others. */
  readonly hasBootstrapMarker?: boolean;
  /** `ulimit -n` for the servers. */
  readonly openFilesMax?: number;
  /** The main program of another build, for all servers or by sid. */
  readonly main?: string | ReadonlyMap<number, string>;
  /** A server's `picket` command, such as a package's launcher. Overrides `main`. */
  readonly commandOf?: (sid: number) => readonly string[];
}

/** Why Picket cannot run, or undefined. */
export function picketSkipReason(): string | undefined {
  return fs.existsSync(MAIN) ? undefined : `there is no ${MAIN}: npm run build`;
}

/** Claims quorum and election ports for `count` members, starting at `firstSid`. */
export async function claimMembers(
  count: number,
  firstSid = 1,
  observers = 0,
): Promise<readonly Member[]> {
  const ports = await claimPorts(2 * count);
  return Array.from({ length: count }, (_, i) => ({
    sid: firstSid + i,
    quorumPort: ports[2 * i] ?? 0,
    electionPort: ports[2 * i + 1] ?? 0,
    observer: i >= count - observers,
  }));
}

export class PicketEnsemble extends ProcessEnsemble<PicketOptions> {
  protected readonly servingTimeoutMs = 60_000;
  protected readonly logFiles = ['peer.log'];

  /** Starts `n` servers and waits until all serve. A single member is standalone. */
  static async start(n: number, options: PicketOptions = {}): Promise<PicketEnsemble> {
    const members =
      options.members ?? (await claimMembers(n, options.firstSid ?? 1, options.observers ?? 0));
    const clientPorts = await claimPorts(n);
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-ensemble-'));
    const servers = members.map((member, i) => ({
      ...member,
      observer: member.observer === true,
      clientPort: clientPorts[i] ?? 0,
      dir: path.join(dir, String(member.sid)),
    }));
    return await new PicketEnsemble(dir, servers, options).startAll();
  }

  protected prepareServer({ sid }: EnsembleServer, dataDir: string): readonly string[] {
    if (this.options.hasBootstrapMarker === true)
      fs.writeFileSync(path.join(dataDir, 'initialize'), '');
    return this.options.configOf?.(sid) ?? [];
  }

  protected spawnServer(server: EnsembleServer): ChildProcess {
    const log = fs.openSync(path.join(server.dir, 'peer.log'), 'a');
    const flags = this.options.nodeFlags ?? SOURCE_MAPS;
    const { main: mainOption = MAIN } = this.options;
    const main = typeof mainOption === 'string' ? mainOption : (mainOption.get(server.sid) ?? MAIN);
    const picket = this.options.commandOf?.(server.sid) ?? [process.execPath, ...flags, main];
    const command = [...picket, 'server', path.join(server.dir, 'zoo.cfg')];
    const commandPrefix = this.options.commandPrefix?.(server.sid) ?? [];
    const [program = '', ...args] = [...commandPrefix, ...this.withUlimit(command)];
    const child = spawn(program, args, {
      stdio: ['ignore', log, log],
      env: {
        ...process.env,
        ...NO_FAULT_STORE_ENV,
        PATH: pathWithPicket(),
        // Only npm needs these certificates, and reading them slows down every start.
        NODE_EXTRA_CA_CERTS: undefined,
        PICKET_LOG_LEVEL: 'info',
        ...this.options.env,
      },
    });
    fs.closeSync(log);
    killOnExit(child);
    return child;
  }

  private withUlimit(command: readonly string[]): readonly string[] {
    const { openFilesMax } = this.options;
    if (openFilesMax === undefined) return command;
    return ['sh', '-c', `ulimit -n ${openFilesMax} && exec "$@"`, 'sh', ...command];
  }
}
