/**
 * Picket servers in this process, on loopback and with real files, for tests that need access to
 * internals such as in-process clients.
 */

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { FlashMonitor } from '../../../firmware-host/signals/flash-monitor.ts';
import { PeerControl } from '../../../node/admin/view/peer-control.ts';
import { viewOf } from '../../../node/admin/view/server-view.ts';
import { FOUR_LETTER_WORDS, fourLetterWhitelist } from '../../../node/admin/words/four-letter.ts';
import { FourLetterService } from '../../../node/admin/words/service.ts';
import { loadConfig } from '../../../node/config/load-config.ts';
import { openDataDirs } from '../../../node/log/data-dir.ts';
import { OsDisk, writtenBytes } from '../../../node/log/os-disk.ts';
import { systemClock } from '../../../node/net/system-clock.ts';
import type { PeerRuntimeOptions } from '../../../node/runtime/peer-options.ts';
import { PeerRuntime } from '../../../node/runtime/peer-runtime.ts';
import type { InProcessClients } from '../../../node/sessions/in-process-clients.ts';
import { eventually, RecordingLog } from '../net/ports.ts';
import { claimPorts } from '../system/processes.ts';
import { type ServerLine, serverLines } from './ensemble.ts';
import { claimMembers, type Member } from './picket.ts';

export interface LocalPeersOptions {
  /** Extra lines for every zoo.cfg. */
  readonly config?: readonly string[];
  /** If false, only in-process clients can connect. */
  readonly hasClientPort?: boolean;
  /** Number of observers; they have the highest sids. */
  readonly observers?: number;
  /** Preassigned sids and ports, for an ensemble with foreign members. */
  readonly members?: readonly Member[];
  readonly foreign?: readonly ServerLine[];
}

export class LocalPeer {
  readonly sid: number;
  readonly clientPort: number;
  readonly log = new RecordingLog();
  readonly runtime: PeerRuntime;
  private opened: InProcessClients | null = null;
  /** Why it halted, if it did. */
  halted: string | null = null;
  private readonly lock: { release(): void };
  private stopping: Promise<void> | null = null;

  constructor(sid: number, text: string, more: Partial<PeerRuntimeOptions> = {}) {
    this.sid = sid;
    const { config } = loadConfig(text, { file: 'zoo.cfg' });
    this.clientPort = config.clientPort;
    this.lock = openDataDirs(config).lock;
    const { log } = this;
    const flash = FlashMonitor.of(config.dataLogDir, {
      config: config.flash,
      timers: systemClock,
      log,
      ownBytes: writtenBytes,
    });
    this.runtime = new PeerRuntime({
      ...more,
      config,
      disk: new OsDisk(),
      clock: systemClock,
      log,
      fourLetterWords: FOUR_LETTER_WORDS,
      hooks: {
        onFourLetterWord: (connection, word, argument) => words.answer(connection, word, argument),
        onHalt: (_exitCode, reason) => {
          this.halted = reason;
        },
      },
    });
    const { runtime } = this;
    const server = {
      view: () => viewOf(runtime, { version: '0', startedAtMs: 0, flash }),
      control: new PeerControl(runtime),
      whitelist: fourLetterWhitelist(['*']),
    };
    const words = new FourLetterService(server, runtime.clients.slices, this.log);
  }

  get inner(): InProcessClients {
    if (this.opened === null) throw new Error(`server ${this.sid} has not been started`);
    return this.opened;
  }

  async start(): Promise<void> {
    await this.runtime.start();
    this.opened = await this.runtime.openInProcessClients();
  }

  /** Stops the server. Calling it again has no effect. */
  stop(): Promise<void> {
    this.stopping ??= this.runtime.stop().then(() => this.lock.release());
    return this.stopping;
  }
}

export class LocalPeers {
  readonly peers: readonly LocalPeer[];
  private readonly dir: string;

  /** A single server is standalone. Resolves when all are serving. */
  static async start(count: number, options: LocalPeersOptions = {}): Promise<LocalPeers> {
    const members = options.members ?? (await claimMembers(count, 1, options.observers));
    const ports = await claimPorts(count);
    const peers = new LocalPeers(members, ports, options);
    try {
      await Promise.all(peers.peers.map((peer) => peer.start()));
      await peers.serving();
    } catch (error) {
      await peers.stop();
      throw error;
    }
    return peers;
  }

  private constructor(
    members: readonly Member[],
    ports: readonly number[],
    { config = [], foreign = [], hasClientPort = true }: LocalPeersOptions,
  ) {
    this.dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-local-'));
    const all = [...members, ...foreign].sort((a, b) => a.sid - b.sid);
    this.peers = members.map(({ sid, observer }, i) => {
      const dataDir = path.join(this.dir, String(sid));
      fs.mkdirSync(dataDir);
      fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
      const lines = [
        ...['tickTime=500', 'initLimit=20', 'syncLimit=10', `dataDir=${dataDir}`],
        ...(hasClientPort
          ? [`clientPort=${ports[i] ?? 0}`, 'clientPortAddress=127.0.0.1']
          : ['clientPort=0']),
        ...(observer === true ? ['peerType=observer'] : []),
        ...(all.length > 1 ? serverLines(all) : []),
        ...config,
      ];
      return new LocalPeer(sid, lines.join('\n'));
    });
  }

  get leader(): LocalPeer {
    const leader = this.peers.find(({ runtime }) => runtime.role === 'leading');
    if (leader === undefined) throw new Error('no leader');
    return leader;
  }

  get followers(): readonly LocalPeer[] {
    return this.peers.filter(({ runtime }) => runtime.role === 'following');
  }

  async serving(): Promise<void> {
    await eventually('every server to serve', () => {
      return this.peers.every(({ runtime }) => runtime.role !== 'looking');
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.stop()));
    fs.rmSync(this.dir, { recursive: true, force: true });
  }
}
