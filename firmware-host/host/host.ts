/**
 * The host agent: a second process on each board that does what the server cannot do for itself. It
 * starts and watches the server, and if the server hangs, kills it and sends its dying gasp. It
 * also runs the other components (sensors, supervisor link, power control).
 *
 * It must never kill a working server, send a dying gasp for a live one, or take the server down
 * when it fails itself.
 */

import type { PeerConfig } from '../../node/config/peer-config.ts';
import type { ClusterKey } from '../../node/core/boards/key-forms.ts';
import type { Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import { lockOwner } from '../../node/log/lock/lock-file.ts';
import type { Network } from '../../node/net/network.ts';
import { systemNetwork } from '../../node/net/system-network.ts';
import { Announcer } from './announcer.ts';
import type { HostComponent, HostContext } from './component.ts';
import { acquireHostLock } from './host-lock.ts';
import { ManagedServer } from './local-server.ts';
import { PeerStarter } from './peer-starter.ts';
import { WatchedProcess } from './watched-process.ts';

export interface HostAgentOptions {
  readonly config: PeerConfig;
  readonly clusterKey: ClusterKey | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Command that runs the server in the foreground; null if the server is started externally. */
  readonly command: readonly string[] | null;
  /** Exit codes after which the server is not restarted. */
  readonly finalCodes: ReadonlySet<number>;
  readonly network?: Network;
  /** Creates the other components. They use `announcer` to report a board that has lost power. */
  readonly parts?: (context: HostContext, announcer: Announcer) => readonly HostComponent[];
}

export class HostAgent {
  private readonly options: HostAgentOptions;
  private readonly announcer: Announcer;
  private readonly peer: ManagedServer;
  private readonly starter: PeerStarter | null;
  private readonly parts: readonly HostComponent[];
  private releaseLock: () => void = () => undefined;

  constructor(options: HostAgentOptions) {
    const { config, clusterKey, clock, log, command, finalCodes } = options;
    const { dataDir: directory } = config;
    this.options = options;
    const network = options.network ?? systemNetwork;
    this.announcer = new Announcer({ config, clusterKey, network, timers: clock, log });
    this.peer = new ManagedServer({
      directory,
      clock,
      log,
      announcer: this.announcer,
      findOwner: () => {
        const pid = lockOwner(directory);
        return typeof pid === 'number' ? WatchedProcess.of(pid) : null;
      },
      onExit: (process) => this.starter?.handleExit(process),
      onStop: () => this.starter?.stop(),
      onRestart: () => this.starter?.resume() ?? false,
    });
    const onPeer = (process: WatchedProcess): void => this.peer.watch(process);
    this.starter =
      command === null
        ? null
        : new PeerStarter({ directory, command, finalCodes, timers: clock, log, onPeer });
    const context: HostContext = { config, clock, log, clusterKey, peer: this.peer };
    this.parts = options.parts?.(context, this.announcer) ?? [];
  }

  /** Rejects with a HostLockedError if another host agent manages this server. */
  async start(): Promise<void> {
    const { config, log } = this.options;
    this.releaseLock = await acquireHostLock(config.dataDir);
    await this.tryTo('send dying gasps', () => this.announcer.start());
    this.peer.start();
    this.starter?.start();
    for (const part of this.parts) await this.tryTo('start a component', () => part.start());
    log.info('the host agent is up', { sid: config.sid, dataDir: config.dataDir });
  }

  /** Also stops the server gracefully if a host agent started it. */
  async stop(): Promise<void> {
    for (const part of [...this.parts].reverse()) {
      await this.tryTo('stop a component', () => part.stop());
    }
    if (this.starter?.hasStarted === true) await this.peer.stop();
    this.starter?.stop();
    this.peer.close();
    this.announcer.close();
    this.releaseLock();
  }

  /** Notifies the server that this board is about to lose power. */
  powerFails(reason: string): void {
    this.peer.powerFails(reason);
  }

  /** One failing component must not affect the others. */
  private async tryTo(what: string, act: () => Promise<void>): Promise<void> {
    try {
      await act();
    } catch (error) {
      this.options.log.error(`the host agent cannot ${what}: ${errorMessage(error)}`);
    }
  }
}
