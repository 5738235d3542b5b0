/**
 * Picket servers in this process, on loopback and with real files, for tests that need access to
 * internals such as in-process clients.
 */

import fs from 'node:fs';
import path from 'node:path';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import { FlashMonitor } from '../../../node/common/signals/flash-monitor.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import { PeerControl } from '../../../node/server/admin/view/peer-control.ts';
import { createServerView } from '../../../node/server/admin/view/server-view.ts';
import {
  FOUR_LETTER_WORDS,
  fourLetterWhitelist,
} from '../../../node/server/admin/words/four-letter.ts';
import { FourLetterService } from '../../../node/server/admin/words/service.ts';
import type { PeerRuntimeOptions } from '../../../node/server/runtime/peer-options.ts';
import { PeerRuntime } from '../../../node/server/runtime/peer-runtime.ts';
import type { InProcessClients } from '../../../node/server/sessions/in-process-clients.ts';
import { openDataDirs } from '../../../node/storage/log/data-dir.ts';
import { findDeviceNumber } from '../../../node/storage/log/file-system.ts';
import { OsDisk, writtenBytes } from '../../../node/storage/log/os-disk.ts';
import { claimPorts } from '../net/ports.ts';
import { eventually } from '../system/processes.ts';
import { RecordingLog } from '../system/recording-log.ts';
import { tempDir } from '../system/temp-dir.ts';
import { type ServerLine, serverLines } from './ensemble.ts';
import { claimMembers, type Member } from './picket.ts';
import { tickLines } from './timeouts.ts';

export interface LocalEnsembleOptions {
  /** Extra lines for every zoo.cfg. */
  readonly config?: readonly string[];
  /** If false, only in-process clients can connect. */
  readonly hasClientPort?: boolean;
  /** Number of observers; they have the highest sids. */
  readonly observers?: number;
  /** Preassigned sids and ports, for an ensemble with foreign members. */
  readonly members?: readonly Member[];
  readonly foreign?: readonly ServerLine[];
  readonly overrides?: (sid: number) => Partial<PeerRuntimeOptions>;
}

export class LocalServer {
  readonly sid: number;
  readonly configText: string;
  readonly clientPort: number;
  readonly log = new RecordingLog();
  readonly runtime: PeerRuntime;
  private openedClients: InProcessClients | null = null;
  /** Why it halted, if it did. */
  haltReason: string | null = null;
  private readonly lock: { release(): void };
  private stopping: Promise<void> | null = null;

  constructor(sid: number, text: string, overrides: Partial<PeerRuntimeOptions> = {}) {
    this.sid = sid;
    this.configText = text;
    const { config } = loadConfig(text, { file: 'zoo.cfg' });
    this.clientPort = config.clientPort;
    this.lock = openDataDirs(config).lock;
    const { log } = this;
    const flash = FlashMonitor.of(findDeviceNumber(config.dataLogDir), {
      config: config.flash,
      timers: systemClock,
      log,
      processBytes: writtenBytes,
    });
    this.runtime = new PeerRuntime({
      ...overrides,
      config,
      disk: new OsDisk(),
      clock: systemClock,
      log,
      fourLetterWords: FOUR_LETTER_WORDS,
      hooks: {
        onFourLetterWord: (connection, word, argument) => words.answer(connection, word, argument),
        onHalt: (_exitCode, reason) => {
          this.haltReason = reason;
        },
      },
    });
    const { runtime } = this;
    const context = { version: '0', startedAtMs: 0, flash, fingerprints: {}, lines: {} };
    const server = {
      view: () => createServerView(runtime, context),
      control: new PeerControl(runtime),
      whitelist: fourLetterWhitelist(['*']),
    };
    const words = new FourLetterService(server, runtime.clients, this.log);
  }

  get inProcessClients(): InProcessClients {
    if (this.openedClients === null) throw new Error(`server ${this.sid} has not been started`);
    return this.openedClients;
  }

  async start(): Promise<void> {
    await this.runtime.start();
    this.openedClients = await this.runtime.openInProcessClients();
  }

  /** Stops the server. Calling it again has no effect. */
  stop(): Promise<void> {
    this.stopping ??= this.runtime.stop().then(() => this.lock.release());
    return this.stopping;
  }
}

export class LocalEnsemble {
  readonly servers: readonly LocalServer[];
  private readonly dir: string;

  /** A single server is standalone. Resolves when all are serving. */
  static async start(count: number, options: LocalEnsembleOptions = {}): Promise<LocalEnsemble> {
    const members = options.members ?? (await claimMembers(count, 1, options.observers));
    const ports = await claimPorts(count);
    const peers = new LocalEnsemble(members, ports, options);
    try {
      await Promise.all(peers.servers.map((server) => server.start()));
      await peers.awaitServing();
    } catch (error) {
      await peers.stop();
      throw error;
    }
    return peers;
  }

  private constructor(
    members: readonly Member[],
    ports: readonly number[],
    { config = [], foreign = [], hasClientPort = true, overrides }: LocalEnsembleOptions,
  ) {
    this.dir = tempDir();
    const all = [...members, ...foreign].sort((a, b) => a.sid - b.sid);
    this.servers = members.map(({ sid, observer }, i) => {
      const dataDir = path.join(this.dir, String(sid));
      fs.mkdirSync(dataDir);
      fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
      const lines = [
        ...tickLines(),
        `dataDir=${dataDir}`,
        ...(hasClientPort
          ? [`clientPort=${ports[i] ?? 0}`, 'clientPortAddress=127.0.0.1']
          : ['clientPort=0']),
        ...(observer === true ? ['peerType=observer'] : []),
        ...(all.length > 1 ? serverLines(all) : []),
        ...config,
      ];
      return new LocalServer(sid, lines.join('\n'), overrides?.(sid));
    });
  }

  get leader(): LocalServer {
    const leader = this.servers.find(({ runtime }) => runtime.role === 'leading');
    if (leader === undefined) throw new Error('no leader');
    return leader;
  }

  get followers(): readonly LocalServer[] {
    return this.servers.filter(({ runtime }) => runtime.role === 'following');
  }

  async awaitServing(): Promise<void> {
    await eventually('every server to serve', () => {
      return this.servers.every(({ runtime }) => runtime.role !== 'looking');
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}
