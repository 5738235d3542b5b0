/**
 * The host agent: a second process on each board that does what the server cannot do for itself. It
 * starts and watches the server, and if the server hangs, kills it and sends its dying gasp. It
 * also runs the other components (sensors, supervisor link, power control).
 *
 * The host agent must never kill a working server or send a dying gasp for a live one. A failure of
 * the host agent must never take the server down.
 */

import { isReconfigurable } from '../../node/common/config/config-text.ts';
import { watchConfigFile } from '../../node/common/config/file-watch.ts';
import type { PeerConfig } from '../../node/common/config/peer-config.ts';
import type { ClusterKey } from '../../node/core/boards/key-forms.ts';
import type { Cancel, Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import type { Network } from '../../node/server/net/network.ts';
import { systemNetwork } from '../../node/server/net/system-network.ts';
import { lockOwner } from '../../node/storage/log/lock/lock-file.ts';
import { Announcer } from './announcer.ts';
import type { HostComponent, HostContext } from './component.ts';
import { acquireHostLock } from './host-lock.ts';
import { ManagedServer } from './local-server.ts';
import { ServerLauncher } from './server-launcher.ts';
import { WatchedProcess } from './watched-process.ts';
import { Wiring } from './wiring.ts';

export interface HostAgentOptions {
  readonly config: PeerConfig;
  /** The ensemble configuration from the journal. Used until the server reports its own. */
  readonly storedMembers?: string | undefined;
  readonly clusterKey: ClusterKey | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Command that runs the server in the foreground; null if the server is started externally. */
  readonly command: readonly string[] | null;
  /** Exit codes after which the server is not restarted. */
  readonly noRestartExitCodes: ReadonlySet<number>;
  readonly network?: Network;
  /** Creates the other components, which report a board's power loss to `announcer`. */
  readonly components?: (
    context: HostContext,
    announcer: Announcer,
    wiring: Wiring,
  ) => readonly HostComponent[];
}

export class HostAgent {
  private readonly options: HostAgentOptions;
  private readonly announcer: Announcer;
  private readonly wiring: Wiring;
  private readonly server: ManagedServer;
  private readonly launcher: ServerLauncher | null;
  private readonly components: readonly HostComponent[];
  private releaseLock: () => void = () => undefined;
  private stopWatchingFile: Cancel | undefined;

  constructor(options: HostAgentOptions) {
    const { clusterKey, clock, log, command, noRestartExitCodes } = options;
    this.wiring = new Wiring(options.config);
    this.wiring.updateMembers(options.storedMembers ?? '');
    const { config } = this.wiring;
    const { dataDir: directory } = config;
    this.options = options;
    const network = options.network ?? systemNetwork;
    this.announcer = new Announcer({ config, clusterKey, network, timers: clock, log });
    this.server = new ManagedServer({
      directory,
      clock,
      log,
      announcer: this.announcer,
      findOwner: () => {
        const pid = lockOwner(directory);
        return typeof pid === 'number' ? WatchedProcess.of(pid) : null;
      },
      onMembers: (text) => {
        this.wiring.updateMembers(text);
        void this.runStep('send dying gasps', () => this.announcer.updateMembers(text));
      },
      onExit: (process) => this.launcher?.handleExit(process),
      onStop: () => this.launcher?.stop(),
      onRestart: () => this.launcher?.resume() ?? false,
    });
    const onServerProcess = (process: WatchedProcess): void => this.server.watch(process);
    this.launcher =
      command === null
        ? null
        : new ServerLauncher({
            directory,
            command,
            noRestartExitCodes,
            timers: clock,
            log,
            onServerProcess,
          });
    const context: HostContext = { config, clock, log, clusterKey, server: this.server };
    this.components = options.components?.(context, this.announcer, this.wiring) ?? [];
  }

  /** Rejects with a HostLockedError if another host agent manages this server. */
  async start(): Promise<void> {
    const { config, clock: timers, log } = this.options;
    this.releaseLock = await acquireHostLock(config.dataDir);
    if (isReconfigurable(config)) {
      this.stopWatchingFile = watchConfigFile(config.file, { timers, log }, (file) =>
        this.wiring.reload(file),
      );
    }
    await this.runStep('send dying gasps', () => this.announcer.start());
    this.server.start();
    this.launcher?.start();
    for (const component of this.components)
      await this.runStep('start a component', () => component.start());
    log.info('the host agent is up', { sid: config.sid, dataDir: config.dataDir });
  }

  /** Also stops the server gracefully if a host agent started it. */
  async stop(): Promise<void> {
    this.stopWatchingFile?.();
    for (const component of [...this.components].reverse()) {
      await this.runStep('stop a component', () => component.stop());
    }
    if (this.launcher?.ownsServer === true) await this.server.stop();
    this.launcher?.stop();
    this.server.close();
    this.announcer.close();
    this.releaseLock();
  }

  notifyPowerFailure(reason: string): void {
    this.server.notifyPowerFailure(reason);
  }

  /** Logs a failure instead of throwing, so that one component cannot affect the others. */
  private async runStep(description: string, step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      this.options.log.error(`the host agent cannot ${description}: ${errorMessage(error)}`);
    }
  }
}
