/**
 * Connects the Zab core to the election and quorum ports: network events become core inputs, and
 * the core's dial, send and close outputs become socket operations.
 */

import { authenticatesServers } from '../../common/config/config-text.ts';
import type { PeerConfig, ServerSpec } from '../../common/config/peer-config.ts';
import type { Summary } from '../../common/metrics/summary.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Timers } from '../../core/clock.ts';
import { LIMITS, limitsFor, packetBytesMaxOf } from '../../core/limits.ts';
import type { Log } from '../../core/log-sink.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { TreeImage } from '../../core/tree/tree-image.ts';
import { heartbeatTimeoutMs } from '../../core/zab/heartbeats.ts';
import type { EnsembleId } from '../../core/zab/identity.ts';
import type { Input } from '../../core/zab/inputs.ts';
import { isReconfiguration } from '../../core/zab/membership/configuration.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import { NOT_THE_LEADER } from '../../core/zab/peer.ts';
import { parseConfigVersion } from '../../core/zab/voter-list.ts';
import { HASH_KEY } from '../../storage/replica/hash-key.ts';
import type { Listener, ListenPolicy } from '../net/listener.ts';
import { LogLimiter } from '../net/log-limiter.ts';
import type { Network } from '../net/network.ts';
import { DialCheck } from '../net/peer/dial-check.ts';
import { ElectionPort } from '../net/peer/election-port.ts';
import { EnsembleProbe, type EnsembleProbeOptions } from '../net/peer/ensemble-probe.ts';
import { GaspPort } from '../net/peer/gasp-port.ts';
import type { LinkStats } from '../net/peer/link-stats.ts';
import { MemberAddresses } from '../net/peer/member-addresses.ts';
import { QuorumPort } from '../net/peer/quorum-port.ts';
import type { PeerSecurity } from '../net/peer/security/peer-security.ts';
import { formatAddress, type NetAddress } from '../net/sockets.ts';
import { ExitCode } from './exit-codes.ts';
import { HaltError, startPort } from './halt.ts';
import { KeyCheck } from './key-check.ts';
import { PeerAdmission, type PeerAdmissionOptions } from './peer-admission.ts';
import { UnlistedVoters } from './unlisted-voters.ts';

export interface EnsembleNetOptions
  extends Pick<EnsembleProbeOptions, 'reportFor' | 'onCaller' | 'onRepairRequest'>,
    Pick<PeerAdmissionOptions, 'access' | 'isUndecided' | 'onLearnerRefused'> {
  readonly config: PeerConfig;
  readonly log: Log;
  readonly onInput: (input: Input) => void;
  readonly timers: Timers;
  readonly network: Network;
  /** The incarnation id: a random id that changes each time the server process starts. */
  readonly boot: string;
  readonly ensembleId?: () => EnsembleId | null;
  readonly clusterKey: ClusterKey | undefined;
  /** If omitted, the ports use neither TLS nor SASL. */
  readonly security: PeerSecurity | undefined;
  /** Records how long links take to close. */
  readonly socketClosing: Summary;
  /** `isOpen` or `pendingReason` may have changed. */
  readonly onPortChange: () => void;
  /** A port failed to bind after background retries had started. */
  readonly onPortFailed: (exitCode: ExitCode, error: Error) => void;
}

/** What a znode takes in a snapshot, besides its path and data. */
const ZNODE_WIRE_BYTES = 76;

export class EnsembleNet {
  readonly keys: KeyCheck;
  readonly admission: PeerAdmission;
  readonly dialCheck: DialCheck;
  readonly election: ElectionPort;
  readonly ensembleProbe: EnsembleProbe;
  private readonly quorum: QuorumPort;
  private readonly gasps: GaspPort | null;
  private readonly security: PeerSecurity | undefined;
  private readonly onInput: (input: Input) => void;
  private readonly options: EnsembleNetOptions;
  private readonly logLimiter: LogLimiter;
  /** The ports hold references to these maps, so `setServers` updates the maps in place. */
  private readonly electionAddresses: Map<number, NetAddress>;
  private readonly quorumAddresses: Map<number, NetAddress>;
  private readonly gaspAddresses: Map<number, NetAddress>;
  private peerHosts: readonly string[];
  private readonly otherSids: Set<number>;
  private readonly memberAddresses: MemberAddresses;
  /** Outgoing links that are not up yet, mapped to the core's attempt number. */
  private readonly dials = new Map<number, number>();
  private readonly backlogBytesMax: number;
  /** The last outgoing link that the core accepted. */
  private leaderLink = 0;
  private pausedLink = -1;
  /** The election port is still waiting to bind, so the other ports have not been started. */
  private isElectionPortPending = false;

  constructor(options: EnsembleNetOptions) {
    const { config, log, timers, network, boot, clusterKey, security } = options;
    const ownServer = findOwnServer(config);
    const limits = limitsFor(config.juteMaxBufferBytes, config.watchBytesMax, config.memoryBytes);
    // Above the leader's window, so that a follower that the quorum waits for keeps reading.
    this.backlogBytesMax = 2 * limits.proposalBytesMax;
    this.onInput = options.onInput;
    this.security = security;
    const others = config.servers.filter((server) => server.sid !== config.sid);
    this.options = options;
    this.logLimiter = new LogLimiter(timers);
    this.electionAddresses = buildAddressMap(others, (server) => server.electionPort);
    this.quorumAddresses = buildAddressMap(others, (server) => server.quorumPort);
    this.gaspAddresses = new Map(this.electionAddresses);
    this.otherSids = new Set(others.map(({ sid }) => sid));
    this.memberAddresses = new MemberAddresses(network, timers);
    const listenHost = config.quorumListenOnAllIps ? '' : ownServer.host;
    this.peerHosts = others.map(({ host }) => host);
    const createPolicy = (exitCode: ExitCode, attemptsMax?: number): ListenPolicy => ({
      peerHosts: () => this.peerHosts,
      isPeerPort: true,
      isJoinable: config.reconfigEnabled,
      attemptsMax,
      onChange: () => this.onPortChanged(options),
      onFailed: (error) => options.onPortFailed(exitCode, error),
    });
    const electionPolicy = createPolicy(ExitCode.electionPort, config.electionPortBindRetry);
    this.dialCheck = new DialCheck({
      ...options,
      tickTimeMs: config.tickTimeMs,
      addressOf: (sid, port) =>
        port === 'election' ? this.election.addressOf(sid) : this.quorumAddresses.get(sid),
    });
    const refusingSids = (): number[] => this.dialCheck.otherKeySids;
    this.keys = new KeyCheck({ ...options, sids: this.otherSids, refusingSids });
    this.admission = new PeerAdmission({
      ...options,
      isConfiguredAddress: (address) => this.isConfiguredAddress(address),
      incarnationOf: (sid) => this.election.incarnationOf(sid),
      dismiss: (link) => this.dismiss(link),
    });
    const { intervalMs: heartbeatMs, limitMs: heartbeatLimitMs } = config.heartbeats;
    this.election = new ElectionPort({
      sid: config.sid,
      boot,
      limits: {
        heartbeatMs,
        pingTimeoutMs: heartbeatTimeoutMs({ ...config, heartbeatLimitMs }, heartbeatMs),
        syncLimitMs: config.syncLimitTicks * config.tickTimeMs,
      },
      listenHost,
      listenPort: ownServer.electionPort,
      listenPolicy: electionPolicy,
      electionAddress: formatAddress(ownServer.host, ownServer.electionPort),
      peers: this.electionAddresses,
      cnxTimeoutMs: config.cnxTimeoutMs,
      admission: this.admission,
      isRefusedBy: (sid) => security?.refusals.has(sid) === true,
      mayHaveMoved: (sid, vote, remoteAddress) => {
        const versions = [parseConfigVersion(vote.config), config.configVersion];
        const differs = versions[0] !== versions[1] && isReconfiguration(Math.max(...versions));
        const isMember = this.otherSids.has(sid);
        return config.reconfigEnabled && (differs || !isMember) && this.isTrusted(remoteAddress);
      },
      handlers: {
        onNotification: (from, notification, remoteAddress) => {
          const input = { type: 'notification', from, notification } as const;
          if (config.reconfigEnabled)
            this.onInput({ ...input, isTrusted: this.isTrusted(remoteAddress) });
          else if (!unlisted.rejectIfUnlisted(from, notification, options.ensembleId?.() ?? null))
            this.onInput(input);
        },
        onEnsembleProbe: (socket, isStranger) => this.ensembleProbe.answer(socket, isStranger),
        onLinkUp: (sid) => this.onInput({ type: 'electionLink', sid, isUp: true }),
        onLinkDown: (sid) => this.onInput({ type: 'electionLink', sid, isUp: false }),
      },
      log,
      timers,
      network: security?.protect(network, 'election') ?? network,
    });
    this.ensembleProbe = new EnsembleProbe({
      ...options,
      sid: config.sid,
      peers: this.electionAddresses,
      timeoutMs: config.cnxTimeoutMs,
      network: security?.protect(network, 'election') ?? network,
    });
    const unlisted = new UnlistedVoters(config, log, this.election);
    this.quorum = new QuorumPort({
      sid: config.sid,
      listenHost,
      listenPort: ownServer.quorumPort,
      listenPolicy: createPolicy(ExitCode.quorumPort),
      peers: this.quorumAddresses,
      cnxTimeoutMs: config.cnxTimeoutMs,
      packetBytesMax: packetBytesMaxOf(limits, config.juteMaxBufferBytes),
      journaledBytesMax: limits.journaledBytesMax,
      outboundBytesMax: limits.learnerOutboundBytesMax,
      learnersMax: LIMITS.learnersMax,
      newImage: () => new TreeImage(HASH_KEY),
      handlers: {
        onAccept: (link, caller) => {
          this.admission.onAccepted(link, caller);
          this.onInput({ type: 'linkAccepted', link });
        },
        onUp: (link) => this.onDialed(link),
        onMessage: (link, message) => {
          if (!this.admission.checkIncoming(link, message)) return;
          if (this.rejectIfDuplicate(link, message)) return;
          this.keys.checkIncoming(link, message);
          this.onInput({ type: 'message', link, message: this.markIfUntrusted(link, message) });
        },
        onActive: (link) => this.onInput({ type: 'linkActive', link }),
        onSnapshotSent: (link, share) => this.onInput({ type: 'snapshotSent', link, share }),
        onDown: (link, reason) => this.onLinkDown(link, reason),
        onClosed: (closingMs) => options.socketClosing.record(closingMs),
      },
      log,
      timers,
      network: security?.protect(network, 'quorum') ?? network,
    });
    this.gasps =
      clusterKey === undefined
        ? null
        : new GaspPort({
            sid: config.sid,
            boot,
            listenHost,
            listenPort: ownServer.electionPort,
            peers: this.gaspAddresses,
            listenPolicy: electionPolicy,
            key: clusterKey,
            network,
            timers,
            log,
            onGasp: (gasp) => this.onInput({ type: 'failStop', ...gasp }),
          });
  }

  /**
   * Applies a reconfiguration. `known` lists all servers that this one may have to reach, and
   * `members` those in the committed configuration. `own` is this server's entry; if it has none,
   * it keeps its current ports.
   */
  setServers(
    known: readonly ServerSpec[],
    members: readonly ServerSpec[],
    own: ServerSpec | undefined,
  ): void {
    const { config, security } = this.options;
    const isOther = ({ sid }: ServerSpec): boolean => sid !== config.sid;
    const others = known.filter(isOther);
    const moved = replaceAddresses(this.electionAddresses, others, (it) => it.electionPort);
    replaceAddresses(this.quorumAddresses, others, (it) => it.quorumPort);
    this.memberAddresses.setHosts(known.map(({ host }) => host));
    this.peerHosts = others.map(({ host }) => host);
    this.otherSids.clear();
    for (const { sid } of members.filter(isOther)) this.otherSids.add(sid);
    if (security !== undefined) security.refusals.sids = this.otherSids;
    security?.hosts?.clear();
    for (const { sid, host } of known) security?.hosts?.set(sid, host);
    // Reopen the dying gasp port, because it reads its list of destinations only when it opens.
    if (
      replaceAddresses(this.gaspAddresses, members.filter(isOther), (it) => it.electionPort)
        .length > 0
    )
      this.gasps?.listener.reopen();
    for (const sid of moved) this.election.addressChanged(sid);
    if (own === undefined) return;
    const listenHost = config.quorumListenOnAllIps ? '' : own.host;
    this.election.moveTo(listenHost, { host: own.host, port: own.electionPort });
    this.gasps?.listener.moveTo(listenHost, own.electionPort);
    this.quorum.listener.moveTo(listenHost, own.quorumPort);
  }

  /** Call when the access rule may have changed. It may be called during a step. */
  onAccessChange(): void {
    // A member may have left its address.
    this.memberAddresses.refresh();
    this.admission.review();
    this.election.reviewLinks();
  }

  /** Sends the dying gasp to all peers. The server must send nothing else afterwards. */
  sendDyingGasp(reason: string): void {
    this.gasps?.broadcast(reason);
  }

  get isOpen(): boolean {
    return this.listeners.every(({ isOpen }) => isOpen);
  }

  /** Why a port is not open yet; null if no bind is pending. */
  get pendingReason(): string | null {
    return this.listeners.find((port) => port.pendingReason !== null)?.pendingReason ?? null;
  }

  /**
   * Resolves once the ports are open or being retried. Throws HaltError if a bind fails
   * permanently.
   */
  async start(): Promise<void> {
    await startPort(ExitCode.electionPort, this.election.start());
    if (this.election.listener.isOpen) await this.startRemainingPorts();
    else this.isElectionPortPending = true;
  }

  dial(sid: number, attempt: number): void {
    const link = this.quorum.dial(sid);
    this.dials.set(link, attempt);
    this.keys.onDialed(link, sid);
  }

  send(link: number, message: ZabMessage): void {
    this.quorum.send(
      link,
      this.keys.annotateOutgoing(link, this.admission.annotateOutgoing(message)),
    );
  }

  /**
   * Stops reading from the leader while the journal is far behind. A quorum can commit without this
   * server, so nothing else limits its backlog.
   */
  onJournalBacklog(bytes: number): void {
    const [link, isPaused] = [this.leaderLink, bytes > this.backlogBytesMax];
    if (isPaused === (this.pausedLink === link)) return;
    this.pausedLink = isPaused ? link : -1;
    this.quorum.setPaused(link, isPaused);
    this.onInput({ type: 'linkPaused', link, isPaused });
  }

  linkStats(link: number): LinkStats | undefined {
    return this.quorum.linkStats(link);
  }

  flush(): void {
    this.quorum.flush();
  }

  sendSnapshot(link: number, tree: DataTree): void {
    const walk = tree.startWalk();
    this.quorum.sendSnapshot(link, walk.zxid, {
      zxid: walk.zxid,
      bytes: tree.approximateDataSize + tree.nodeCount * ZNODE_WIRE_BYTES,
      backlogBytes: () => walk.backlogBytes,
      sessions: walk.sessions,
      acls: tree.aclLists(),
      next: (limit) => walk.next(limit),
      close: () => walk.close(),
    });
  }

  /** Closes a learner's link from outside the core, which sees an ordinary link failure. */
  failLink(link: number, reason: string): void {
    this.quorum.fail(link, reason);
  }

  closeLink(link: number, reason: string): void {
    this.dials.delete(link);
    this.keys.onClosed(link);
    this.admission.onClosed(link);
    // Do not log NOT_THE_LEADER as a refusal: the other end, which may be only a port check, has
    // done nothing wrong.
    this.quorum.close(link, reason === NOT_THE_LEADER ? undefined : reason);
  }

  async close(): Promise<void> {
    this.gasps?.close();
    this.ensembleProbe.close();
    this.dialCheck.close();
    this.security?.close();
    await Promise.all([this.election.close(), this.quorum.closeAll()]);
  }

  private get listeners(): readonly Listener[] {
    return [this.election, this.gasps, this.quorum].flatMap((port) => port?.listener ?? []);
  }

  /** Runs after the election port opens, so a server started twice reports that port as in use. */
  private async startRemainingPorts(): Promise<void> {
    if (this.gasps !== null) await startPort(ExitCode.electionPort, this.gasps.start());
    await startPort(ExitCode.quorumPort, this.quorum.start());
    this.quorum.accepting = true;
  }

  private onPortChanged({ log, onPortChange, onPortFailed }: EnsembleNetOptions): void {
    if (!this.isElectionPortPending || !this.election.listener.isOpen) return onPortChange();
    this.isElectionPortPending = false;
    this.startRemainingPorts().catch((error: HaltError) => {
      log.error(error.message);
      onPortFailed(error.exitCode, error);
    });
  }

  /** Rejects a learner with another server's sid, or the leader would treat it as a reconnect. */
  private rejectIfDuplicate(link: number, message: ZabMessage): boolean {
    if (message.type !== 'learnerInfo') return false;
    const { sid, boot } = message;
    if (!this.election.isDuplicate(sid, boot, this.quorum.remoteAddress(link))) return false;
    this.quorum.fail(link, `another server has the id ${sid}`);
    return true;
  }

  private dismiss(link: number): void {
    this.quorum.close(link);
    this.onLinkDown(link, 'it is not admitted');
  }

  /** Without reconfiguration, no name is looked up until a caller needs that. */
  private isConfiguredAddress(address: string): boolean {
    const { reconfigEnabled, servers } = this.options.config;
    if (!reconfigEnabled) this.memberAddresses.setHosts(servers.map(({ host }) => host));
    return this.memberAddresses.includes(address);
  }

  private isTrusted(remoteAddress: string): boolean {
    return (
      authenticatesServers(this.options.config) || this.memberAddresses.includes(remoteAddress)
    );
  }

  private markIfUntrusted(link: number, message: ZabMessage): ZabMessage {
    if (message.type !== 'request' || message.opCode !== OpCode.reconfig) return message;
    const { config, log } = this.options;
    const address = this.quorum.remoteAddress(link);
    if (!config.reconfigEnabled || this.isTrusted(address)) return message;
    const text = `refused a reconfig forwarded from ${address}, which is not a member's address`;
    this.logLimiter.warn(log, address, `${text}; connect the client to a member`);
    return { ...message, isUntrusted: true };
  }

  private onDialed(link: number): void {
    const attempt = this.dials.get(link);
    this.dials.delete(link);
    if (attempt === undefined) return this.quorum.close(link);
    this.onInput({ type: 'linkUp', attempt, link });
    // The core closes the link of an outdated attempt at once.
    if (this.linkStats(link) !== undefined) this.leaderLink = link;
  }

  private onLinkDown(link: number, reason: string): void {
    this.keys.onClosed(link);
    this.admission.onClosed(link);
    const attempt = this.dials.get(link);
    this.dials.delete(link);
    if (attempt === undefined) this.onInput({ type: 'linkDown', link, reason });
    else this.onInput({ type: 'dialFailed', attempt, reason });
  }
}

function findOwnServer(config: PeerConfig): ServerSpec {
  const ownServer = config.servers.find((server) => server.sid === config.sid);
  if (ownServer === undefined) {
    throw new HaltError(ExitCode.invalidInvocation, `zoo.cfg has no server.${config.sid} line`);
  }
  return ownServer;
}

function buildAddressMap(
  servers: readonly ServerSpec[],
  portOf: (server: ServerSpec) => number,
): Map<number, NetAddress> {
  return new Map(
    servers.map((server) => [server.sid, { host: server.host, port: portOf(server) }]),
  );
}

/** Refills `addresses` from `servers`. Returns the sids that are new or have moved. */
function replaceAddresses(
  addresses: Map<number, NetAddress>,
  servers: readonly ServerSpec[],
  portOf: (server: ServerSpec) => number,
): number[] {
  const changed = servers.filter((server) => {
    const address = addresses.get(server.sid);
    return address?.host !== server.host || address.port !== portOf(server);
  });
  addresses.clear();
  for (const [sid, address] of buildAddressMap(servers, portOf)) addresses.set(sid, address);
  return changed.map(({ sid }) => sid);
}
