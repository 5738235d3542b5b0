/**
 * Entry of the room `host`, a second process on each board that does what its peer cannot do for
 * itself. The configuration of the peer comes in. The peer is started and watched, and killed and
 * announced when it hangs; the other parts get what they need to work beside it.
 *
 * Must never end a peer that works, announce one that lives, or take the peer along when it fails.
 */

import type { PeerConfig } from '../../node/config/peer-config.ts';
import type { ClusterKey } from '../../node/core/boards/key-forms.ts';
import type { Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { lockOwner } from '../../node/log/lock/lock-file.ts';
import type { Network } from '../../node/net/network.ts';
import { systemNetwork } from '../../node/net/system-network.ts';
import { Announcer } from './announcer.ts';
import { BoardPeer } from './board-peer.ts';
import { takePlace } from './host-place.ts';
import type { HostContext, HostPart } from './part.ts';
import { PeerStarter } from './peer-starter.ts';
import { WatchedProcess } from './watched-process.ts';

export interface HostOptions {
  readonly config: PeerConfig;
  readonly clusterKey: ClusterKey | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Runs the peer in the foreground; null: somebody else starts it. */
  readonly command: readonly string[] | null;
  /** Exit codes of the peer after which it is not started again. */
  readonly finalCodes: ReadonlySet<number>;
  readonly network?: Network;
  /** Makes what else works here. `announcer` tells the others which board has lost its power. */
  readonly parts?: (context: HostContext, announcer: Announcer) => readonly HostPart[];
}

export class Host {
  private readonly options: HostOptions;
  private readonly announcer: Announcer;
  private readonly peer: BoardPeer;
  private readonly starter: PeerStarter | null;
  private readonly parts: readonly HostPart[];
  private leavePlace: () => void = () => undefined;

  constructor(options: HostOptions) {
    const { config, clusterKey, clock, log, command, finalCodes } = options;
    const { dataDir: directory } = config;
    this.options = options;
    const network = options.network ?? systemNetwork;
    this.announcer = new Announcer({ config, clusterKey, network, timers: clock, log });
    this.peer = new BoardPeer({
      directory,
      clock,
      log,
      announcer: this.announcer,
      findOwner: () => {
        const pid = lockOwner(directory);
        return typeof pid === 'number' ? WatchedProcess.of(pid) : null;
      },
      onGone: (process) => this.starter?.gone(process),
      onStop: () => this.starter?.stop(),
      onStartAgain: () => this.starter?.resume() ?? false,
    });
    const onPeer = (process: WatchedProcess): void => this.peer.watch(process);
    this.starter =
      command === null
        ? null
        : new PeerStarter({ directory, command, finalCodes, timers: clock, log, onPeer });
    const context = { config, clock, log, clusterKey, peer: this.peer };
    this.parts = options.parts?.(context, this.announcer) ?? [];
  }

  /** Rejects with a PlaceTakenError when another host looks after this peer. */
  async start(): Promise<void> {
    const { config, log } = this.options;
    this.leavePlace = await takePlace(config.dataDir);
    await this.tryTo('announce anything', () => this.announcer.start());
    this.peer.start();
    this.starter?.start();
    for (const part of this.parts) await this.tryTo('do all that it should', () => part.start());
    log.info('the host is up', { sid: config.sid, dataDir: config.dataDir });
  }

  /** Ends the peer in good order if a host has started it. */
  async stop(): Promise<void> {
    for (const part of [...this.parts].reverse()) {
      await this.tryTo('end in good order', () => part.stop());
    }
    if (this.starter?.hasStarted === true) await this.peer.stop();
    this.starter?.stop();
    this.peer.close();
    this.announcer.close();
    this.leavePlace();
  }

  /** The power of this board is about to go. */
  powerFails(reason: string): void {
    this.peer.powerFails(reason);
  }

  /** One part that fails must not keep the others from their work. */
  private async tryTo(what: string, act: () => Promise<void>): Promise<void> {
    try {
      await act();
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      this.options.log.error(`the host cannot ${what}: ${why}`);
    }
  }
}
