/**
 * Sends a dying gasp on behalf of a server that can no longer send one: a datagram to the election
 * port of every other server, authenticated with the cluster key. Host names are resolved in
 * advance and nothing blocks, because the ensemble may be unable to commit until the gasp arrives.
 */

import { isDeepStrictEqual } from 'node:util';
import type { PeerConfig, ServerSpec } from '../../node/common/config/peer-config.ts';
import { helpCommand } from '../../node/common/formats/command-text.ts';
import type { ClusterKey } from '../../node/core/boards/key-forms.ts';
import type { Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { parseConfiguration } from '../../node/core/zab/membership/parse-membership.ts';
import { noteLinkChange } from '../../node/server/net/lookup-schedule.ts';
import type { DatagramPort, Network } from '../../node/server/net/network.ts';
import { encodeGasp } from '../../node/server/net/peer/gasp-port.ts';
import {
  type Incarnation,
  type IncarnationReport,
  IncarnationTracker,
} from './incarnation-tracker.ts';

export interface AnnouncerOptions {
  readonly config: Pick<PeerConfig, 'sid' | 'servers'>;
  /** Without a key, no gasp can be sent. */
  readonly clusterKey: ClusterKey | undefined;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Log;
}

/** Each gasp is sent this many times: datagrams can be lost, and retries would be late. */
const COPIES = 3;
const remedy = (): string =>
  'set picket.cluster.keyFile on every board: ' +
  `see ${helpCommand('operate/security#cluster-key')}`;

export class Announcer {
  private readonly options: AnnouncerOptions;
  private readonly incarnations = new IncarnationTracker();
  private servers: readonly ServerSpec[];
  private membersText = '';
  private port: DatagramPort | null = null;
  private isClosed = false;

  constructor(options: AnnouncerOptions) {
    this.options = options;
    this.servers = options.config.servers;
  }

  /** Rejects if the UDP socket cannot be opened. */
  async start(): Promise<void> {
    const { clusterKey, network, log } = this.options;
    const { servers } = this;
    if (servers.length < 2) return;
    if (clusterKey === undefined) {
      log.warn(`the host agent cannot send dying gasps: ${remedy()}`);
      return;
    }
    const addresses = servers.map(addressOf);
    // The socket is only used for sending.
    const port = await network.bindDatagrams({ host: '', port: 0 }, addresses, () => undefined);
    if (this.isClosed || servers !== this.servers) return port.close();
    this.port?.close();
    this.port = port;
  }

  /** Updates the recipients after a reconfiguration. Rejects like `start`. */
  async updateMembers(configurationText: string): Promise<void> {
    if (configurationText === this.membersText) return;
    this.membersText = configurationText;
    const configuration = parseConfiguration(configurationText);
    if (configuration === null || isDeepStrictEqual(configuration.servers, this.servers)) return;
    this.servers = configuration.servers;
    await this.start();
  }

  /** `process` identifies the local server's process (`WatchedProcess.name`). */
  recordIncarnations(process: string, report: IncarnationReport): void {
    // The server reports only when its state or one of its links has changed.
    noteLinkChange();
    this.incarnations.record(this.options.timers.nowMs(), process, report);
  }

  /** Call only after the local server's process has definitely exited. */
  announceProcessExit(process: string, reason: string): void {
    this.announce(this.incarnations.handleProcessExit(process), reason);
  }

  /** The board of server `sid` has just lost power. */
  announcePowerLoss(sid: number, reason: string): void {
    const { config, timers, log } = this.options;
    const incarnation = this.incarnations.handlePowerLoss(timers.nowMs(), sid);
    this.announce(incarnation, reason);
    if (sid === config.sid) {
      log.warn(
        `the supervisor reports "${reason}", but this host agent runs on that board: check the ` +
          'wiring',
        { sid },
      );
    }
  }

  close(): void {
    this.isClosed = true;
    this.port?.close();
    this.port = null;
  }

  private announce(incarnation: Incarnation | null, reason: string): void {
    const { clusterKey, timers, log } = this.options;
    if (incarnation === null || this.servers.length < 2) return;
    if (clusterKey === undefined || this.port === null) {
      log.warn(`no dying gasp was sent for server ${incarnation.sid} (${reason}): ${remedy()}`);
      return;
    }
    const others = this.servers.filter(({ sid }) => sid !== incarnation.sid);
    for (let count = 0; count < COPIES; count += 1) {
      const bytes = encodeGasp({ ...incarnation, reason }, count, clusterKey.first);
      for (const server of others) this.port.send(bytes, addressOf(server));
    }
    // Log after the datagrams are sent, because a slow log reader can block the process.
    timers.afterIteration(() => {
      const { sid, boot } = incarnation;
      log.warn(`sent a dying gasp for server ${sid}: ${reason}`, { run: boot });
    });
  }
}

function addressOf({ host, electionPort: port }: ServerSpec): { host: string; port: number } {
  return { host, port };
}
