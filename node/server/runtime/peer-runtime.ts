/**
 * Entry point of the `runtime` module: the main loop of a server. Packets, timers, requests and
 * disk completions become inputs to the Zab core, and the core's outputs are executed in order
 * against the network, the journal and the tree. The core's role determines whether ClientService
 * serves clients and whether a LeaderService proposes.
 *
 * The runtime must never make protocol decisions. After a halt, it must not send or write anything,
 * and the process exits with the code for the cause of the halt.
 */

import { isReconfigurable } from '../../common/config/config-text.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { PeerMetrics } from '../../common/metrics/peer-metrics.ts';
import type { SignalName } from '../../common/signals/signal.ts';
import type { DataStatus } from '../../core/boards/self-care.ts';
import type { Cancel } from '../../core/clock.ts';
import { assertNever, invariant } from '../../core/invariant.ts';
import { checkLimits, type Limits, limitsFor } from '../../core/limits.ts';
import { checkSessionTiming } from '../../core/session-timing.ts';
import { PeerState } from '../../core/zab/election/vote.ts';
import { DEFAULT_WINDOW_LIMITS, extendedWindow } from '../../core/zab/history.ts';
import type { Input, TransferCause } from '../../core/zab/inputs.ts';
import { LAGGING } from '../../core/zab/leader/catch-up.ts';
import type { BoardsMessage } from '../../core/zab/messages.ts';
import { observerSlowdown } from '../../core/zab/observers.ts';
import type { Output, Role } from '../../core/zab/outputs.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { watchDiskStalls } from '../../storage/log/disk-stalls.ts';
import { DiskFullError, explainDiskError } from '../../storage/log/errors.ts';
import { ENSEMBLE_FILE_NAME, VOTERS_FILE_NAME } from '../../storage/log/layout.ts';
import { removeBootstrapMarker } from '../../storage/replica/bootstrap-marker.ts';
import type { DivergenceGuard } from '../../storage/replica/divergence-guard.ts';
import { formatEnsembleFile } from '../../storage/replica/ensemble-file.ts';
import { LeaderSnapshot } from '../../storage/replica/leader-snapshot.ts';
import type { Replica } from '../../storage/replica/replica.ts';
import { Scrubber } from '../../storage/replica/scrub/scrubber.ts';
import type { StateFile } from '../../storage/replica/state-file.ts';
import type { Store } from '../../storage/replica/store.ts';
import type { TransientAges } from '../../storage/replica/transient-ages.ts';
import { formatVotersFile } from '../../storage/replica/voters-file.ts';
import type { ClientPort } from '../net/client/client-port.ts';
import type { IdConflict } from '../net/peer/election-identity.ts';
import type { LinkStats } from '../net/peer/link-stats.ts';
import type { LeaderService } from '../proposals/leader-service.ts';
import { TreeLimit } from '../proposals/tree-limit.ts';
import type { ClientService } from '../sessions/client-service.ts';
import type { InProcessClients } from '../sessions/in-process-clients.ts';
import { outstandingShare } from '../sessions/limits/admission.ts';
import { LARGE_MULTI_BYTES } from '../sessions/limits/request-gate.ts';
import type { ReadOnlyMode } from '../sessions/reads/read-only-mode.ts';
import type { BoardMonitor } from './board/board-monitor.ts';
import type { BoardReports } from './board/board-reports.ts';
import { findBoardFault } from './board/client-board.ts';
import type { FaultCause } from './board/fault-store.ts';
import { signalOf } from './board/rejoin-backoff.ts';
import { lostWritesAdvice } from './data-advice.ts';
import type { EnsembleNet } from './ensemble-net.ts';
import { ExitCode } from './exit-codes.ts';
import { HALT_EXIT_CODES, startPort } from './halt.ts';
import type { MemberList } from './member-list.ts';
import { PauseMonitor } from './pause-monitor.ts';
import type { PeerRuntimeOptions } from './peer-options.ts';
import {
  newClientPort,
  newClientService,
  newReadOnlyMode,
  newReplica,
  newTransientAges,
  newZabPeer,
} from './peer-parts.ts';
import { PeerWiring } from './peer-wiring.ts';
import { RepairGrants } from './repair/repair-grants.ts';
import type { StartupRepair } from './repair/startup-repair.ts';
import { RoleService } from './role-service.ts';
import type { SplitBrainGuard } from './split-brain-guard.ts';
import { SlowFlushMonitor } from './waiting/slow-flushes.ts';
import type { WaitMonitor } from './waiting/wait-monitor.ts';

export class PeerRuntime {
  /** Each reconfiguration updates the members, role and client port in this object. */
  readonly config: PeerConfig;
  /** Null unless dynamic reconfiguration is enabled. */
  readonly memberList: MemberList | null;
  readonly replica: Replica;
  readonly treeLimit: TreeLimit;
  readonly clients: ClientService;
  /** Listens only if `clientPort` is configured. */
  readonly clientPort: ClientPort;
  readonly metrics = new MetricsRegistry();
  readonly boards: BoardReports;
  readonly monitor: BoardMonitor;
  readonly splitBrainGuard: SplitBrainGuard;
  private readonly peerMetrics: PeerMetrics;
  private readonly options: PeerRuntimeOptions;
  private readonly limits: Limits;
  private readonly repair: StartupRepair;
  private readonly grants: RepairGrants;
  private readonly votersFile: StateFile;
  private readonly ensembleFile: StateFile;
  private readonly journalId: string;
  private hasBootstrapMarker: boolean;
  private readonly zab: ZabPeer;
  private readonly guard: DivergenceGuard;
  private readonly net: EnsembleNet | null;
  /** Null unless read-only mode is configured. */
  private readonly readOnlyMode: ReadOnlyMode | null;
  private readonly service: RoleService;
  private readonly leaderSnapshot: LeaderSnapshot;
  private readonly ages: TransientAges;
  private readonly waitMonitor: WaitMonitor;
  readonly slowFlushes: SlowFlushMonitor;
  private readonly pauses: PauseMonitor;
  private readonly inbox: Input[] = [];
  private inProcessClients: InProcessClients | null = null;
  private scrubber: Scrubber | null = null;
  private awaitsPorts = false;
  private isStepping = false;
  private isHalted = false;
  private onSteppedDown: (() => void) | null = null;
  private cancelTick: Cancel | null = null;
  private tickAtMs = Number.POSITIVE_INFINITY;
  /** When the current role started, on the monotonic clock. */
  private roleSinceMs = 0;

  /** Recovers from disk synchronously, and throws recovery errors. */
  constructor(initialOptions: PeerRuntimeOptions) {
    const fileConfig = initialOptions.config;
    const options = isReconfigurable(fileConfig)
      ? { ...initialOptions, config: { ...fileConfig } }
      : initialOptions;
    const { config, log, clock } = options;
    this.limits = limitsFor(config.juteMaxBufferBytes, config.watchBytesMax, config.memoryBytes);
    checkLimits(this.limits, config.juteMaxBufferBytes);
    checkSessionTiming();
    this.options = options;
    this.peerMetrics = new PeerMetrics(this.metrics, clock);
    this.config = config;
    this.pauses = new PauseMonitor(clock);
    this.slowFlushes = new SlowFlushMonitor(config.fsyncWarningMs, clock, log);
    const store = (): Store => this.store;
    const step = (input: Input): void => this.step(input);
    const wiring = new PeerWiring(options, this, {
      store,
      net: () => this.net,
      grants: () => this.grants,
      waitMonitor: () => this.waitMonitor,
      onDurable: (token) => this.onDurable(token),
      onSpaceChange: () => this.onSpaceChange(),
      diskLimitBytes: () => this.repair.store?.treeBytesMax,
      diskPace: () => this.repair.store?.budget.pace,
      onPortChange: () => this.joinIfPortsOpen(),
      onStorageFailed: (exitCode, error) => this.onStorageFailed(exitCode, error),
      halt: (exitCode, reason) => this.halt(exitCode, reason),
    });
    this.repair = wiring.newStartupRepair();
    const loaded = this.repair.load();
    this.journalId = loaded.journal;
    this.hasBootstrapMarker = loaded.isBootstrapping;
    this.leaderSnapshot = new LeaderSnapshot(config, store);
    this.replica = newReplica(options, loaded.tree, this.metrics, this.limits);
    this.ages = newTransientAges(options, this.replica, this.pauses);
    this.zab = newZabPeer(options, wiring.incarnation, loaded);
    this.votersFile = wiring.newStateFile(VOTERS_FILE_NAME, 'votersStored');
    this.ensembleFile = wiring.newStateFile(ENSEMBLE_FILE_NAME, 'idStored');
    this.boards = wiring.newBoardReports();
    this.monitor = wiring.newBoardMonitor();
    this.guard = wiring.newDivergenceGuard(loaded);
    this.clients = newClientService(options, this.limits, this.replica, this.zab);
    this.clients.boardFault = (address) =>
      findBoardFault(address, this.boards.publishedView, this.clients.access);
    this.clients.access.onChange(() => {
      this.boards.addresses.update();
      this.net?.onAccessChange();
    });
    this.net = wiring.newEnsembleNet();
    this.treeLimit = new TreeLimit(config.treeBytesMax, this, clock, log);
    this.treeLimit.diskBytesMax = () => this.boards.diskLimit.bytes;
    const { limits, zab, net, replica, ages, clients, pauses, treeLimit } = this;
    const parts = { options, limits, zab, net, replica, ages, clients, pauses, treeLimit, step };
    this.service = new RoleService({
      ...parts,
      pace: () => this.boards.diskLimit.pace,
      get store() {
        return store();
      },
    });
    this.grants = new RepairGrants(config, zab, step);
    this.splitBrainGuard = wiring.newSplitBrainGuard(loaded);
    this.readOnlyMode = config.readOnlyMode ? newReadOnlyMode(options, zab, clients) : null;
    this.clientPort = newClientPort(options, limits, clients, (error) => {
      this.halt(ExitCode.clientPort, error.message);
    });
    this.waitMonitor = wiring.newWaitMonitor(this.repair);
    this.memberList = wiring.newMemberList(fileConfig);
  }

  get dataStatus(): DataStatus {
    return this.repair.status(this.scrubber?.status);
  }

  private get store(): Store {
    const { store } = this.repair;
    invariant(store !== null, 'a server that waits for a repair does not use its store');
    return store;
  }

  get waitReason(): string | null {
    return this.zab.isLagging ? LAGGING : this.waitMonitor.reason;
  }

  /** Why a peer or client port is not open yet; null if no bind is pending. */
  get portWaitReason(): string | null {
    return this.net?.pendingReason ?? this.clientPort.pendingReason;
  }

  /** Why connections to other servers fail in their TLS or SASL handshake. */
  get dialRefusals(): readonly string[] {
    return this.options.peerSecurity?.refusals.explanations ?? [];
  }

  get refusedSids(): readonly number[] {
    const { refusals } = this.options.peerSecurity ?? {};
    return [...(refusals?.sids ?? [])].filter((sid) => refusals?.has(sid));
  }

  /** Another ensemble seems to take this board for one of its members. */
  get isExpectedElsewhere(): boolean {
    const isAlone = this.config.servers.length === 1;
    return isAlone && this.options.peerSecurity?.hasOtherKeyCallers === true;
  }

  get keyMismatchSids(): readonly number[] {
    return this.net?.keys.mismatchedSids ?? [];
  }

  get idConflicts(): readonly IdConflict[] {
    return this.net?.election.idConflicts ?? [];
  }

  get role(): Role {
    if (!this.zab.isServing) return 'looking';
    if (this.zab.leading !== null) return 'leading';
    return this.config.isObserver ? 'observing' : 'following';
  }

  get peer(): ZabPeer {
    return this.zab;
  }

  get leaderService(): LeaderService | null {
    return this.service.leaderService;
  }

  /** Time spent in the current role. */
  get roleMs(): number {
    return this.options.clock.monotonicMs() - this.roleSinceMs;
  }

  linkStats(link: number): LinkStats | undefined {
    return this.net?.linkStats(link);
  }

  /** The longest journal flush since the last call, including one in progress. */
  longestFlushMs(): number {
    return Math.max(this.pendingFlushMs, this.metrics.longest.flush.take());
  }

  get pendingFlushMs(): number {
    const sinceMs = this.repair.store && this.zab.flushPendingSinceMs;
    return sinceMs === null ? 0 : this.options.clock.monotonicMs() - sinceMs;
  }

  /** Opens the ports and starts leader election. Resolves even if a bind is still being retried. */
  async start(): Promise<void> {
    await this.net?.start();
    if (this.config.clientPort !== 0) await startPort(ExitCode.clientPort, this.clientPort.start());
    if (this.isHalted) return;
    this.pauses.start((pauseMs) => {
      this.metrics.detailed.jvm_pause_time_ms.record(pauseMs);
      this.metrics.longest.pause.record(pauseMs);
    });
    this.slowFlushes.startMonitoring(() => this.pendingFlushMs);
    watchDiskStalls(() => (this.isHalted ? 0 : this.pendingFlushMs));
    this.waitMonitor.start();
    this.monitorVoters();
    this.awaitsPorts = true;
    this.joinIfPortsOpen();
  }

  /**
   * Joins the election once the ports are open. A server that cannot bind its configured address
   * must not vote: no peer could follow it, and it may be running from a clone of another board's
   * SD card.
   */
  private joinIfPortsOpen(): void {
    if (!this.awaitsPorts || this.isHalted) return;
    this.awaitsPorts = this.net?.isOpen === false;
    if (!this.awaitsPorts) this.splitBrainGuard.start(() => this.repairAndJoin());
    this.options.hooks.onWaiting?.();
  }

  private repairAndJoin(): void {
    if (this.repair.store !== null || this.net === null) return this.join();
    this.repair.findLeader({
      zab: this.zab,
      probe: this.net.ensembleProbe,
      isSuperseded: () => !this.splitBrainGuard.mayVote,
      step: (input) => this.step(input),
      onOpened: (held) => {
        for (const output of held) this.execute(output);
        this.join();
      },
    });
  }

  private join(): void {
    this.scrubber = new Scrubber({
      ...this.options,
      store: this.store,
      stateFiles: [this.votersFile, this.ensembleFile],
      servedTree: () => (this.zab.isServing ? this.replica.tree : null),
    });
    this.scrubber.start();
    this.monitor.join();
    this.boards.start();
    void this.monitor.start();
  }

  /**
   * Loads the client library on demand and opens the in-process clients. Call it when a component
   * starts, not on first use: by then, an upgrade may have replaced the library's files.
   */
  async openInProcessClients(): Promise<InProcessClients> {
    const { InProcessClients } = await import('../sessions/in-process-clients.ts');
    this.inProcessClients ??= new InProcessClients({
      port: this.clientPort,
      clientsMax: this.limits.inProcessClientsMax,
      timers: this.options.clock,
      isRefused: (session) => this.clients.isReadOnly && this.replica.tree.sessions.has(session),
    });
    if (this.isHalted) await this.inProcessClients.close();
    return this.inProcessClients;
  }

  /** Transfers leadership if this server is the leader. It stays in the ensemble as a follower. */
  transferLeadership(reason: string, cause: TransferCause = 'request'): void {
    if (!this.zab.canTransferLeadership || this.isHalted) return;
    const untilMs = this.options.clock.monotonicMs() + TRANSFER_HOLDOFF_MS;
    this.step({ type: 'transferLeadership', cause, reason, untilMs, ranks: this.boards.ranks() });
  }

  /** Logs why a learner was refused, and shows that in the view of the boards. */
  recordRejection(sid: number, reason: string): void {
    if (this.boards.recordRejection(sid, reason))
      this.options.log.error(`server ${sid} cannot join: ${reason}`);
  }

  /**
   * Handles a failing board: notifies all peers, sends nothing further and exits. Nothing more is
   * written, because a write during a power failure can destroy flash storage.
   */
  failStop(reason: string, cause: FaultCause = 'power'): void {
    if (this.isHalted) return;
    this.notifyPeers(reason, signalOf(cause));
    this.halt(ExitCode.failStop, reason);
    this.options.log.error(`halting: ${reason}`);
    this.monitor.recordFault(cause, reason);
  }

  /** Transfers any leadership and closes everything. All acknowledged writes are on disk. */
  async stop(): Promise<void> {
    // Close the in-process clients first, while there is still a leader to close their sessions.
    if (this.inProcessClients !== null) await this.inProcessClients.close();
    if (this.zab.canTransferLeadership && !this.isHalted) await this.stepDown();
    this.step({ type: 'stop' });
    this.stopMonitors();
    this.leaveRole();
    this.clients.end('this server is stopping');
    this.isHalted = true;
    this.cancelTick?.();
    this.memberList?.close();
    await Promise.all([this.clientPort.close(), this.net?.close(), this.inProcessClients?.close()]);
    if (this.repair.store !== null) await new Promise<void>((resolve) => this.store.close(resolve));
    await new Promise<void>((resolve) => this.ages.close(resolve));
    this.votersFile.close();
    this.ensembleFile.close();
  }

  // The loop

  step(input: Input): void {
    if (this.isHalted) return;
    if (this.isStepping) {
      this.inbox.push(input);
      return;
    }
    this.isStepping = true;
    for (let next: Input | undefined = input; next !== undefined; next = this.inbox.shift()) {
      const nowMs = this.options.clock.monotonicMs();
      this.peerMetrics.onInput(next, nowMs);
      if (!this.zab.isServing) this.leaderSnapshot.onInput(next);
      for (const output of this.zab.step(nowMs, next)) {
        this.peerMetrics.onOutput(output, nowMs);
        this.execute(output);
      }
      if (this.leaderSnapshot.heldBytes > 0) this.limitBacklog();
      this.peerMetrics.afterStep(this.zab.state, nowMs);
      this.clients.setLagging(this.zab.isLagging);
      if (this.zab.isServing) this.clients.setReplay(this.zab.canReplay);
      if (!this.isHalted) this.readOnlyMode?.onStep(this.mayServeReads);
    }
    this.isStepping = false;
    this.scheduleTick();
  }

  private onDurable(token: number): void {
    this.step({ type: 'durable', token });
    this.service.proposer?.onFlushed(this.zab.leading?.durableZxid ?? 0);
    this.service.leaderService?.journalFlushed();
    this.limitBacklog();
    if (!this.repair.isActive || !this.zab.history.hasVote || this.isHalted) return;
    this.repair.onVoteRegained();
  }

  private onSpaceChange(): void {
    this.service.leaderService?.journalFlushed();
    this.limitBacklog();
    this.boards.reportDiskLimit();
  }

  private limitBacklog(): void {
    this.net?.onJournalBacklog(this.store.backlogBytes(this.leaderSnapshot.heldBytes));
  }

  /** Clients must not read a tree that a repair has emptied, or that of another ensemble. */
  private get mayServeReads(): boolean {
    if (this.repair.isActive) return false;
    return (
      this.zab.state === PeerState.looking && !this.zab.isOutvoted && this.splitBrainGuard.mayVote
    );
  }

  private scheduleTick(): void {
    const deadlineMs = this.zab.deadlineMs;
    // Keep a tick that is scheduled earlier: it is harmless and schedules the next one.
    if (deadlineMs >= this.tickAtMs || this.isHalted) return;
    this.cancelTick?.();
    this.cancelTick = null;
    if (deadlineMs === Number.POSITIVE_INFINITY) return;
    this.tickAtMs = deadlineMs;
    const delayMs = Math.max(0, Math.ceil(deadlineMs - this.options.clock.monotonicMs()));
    this.cancelTick = this.options.clock.after(delayMs, () => {
      this.tickAtMs = Number.POSITIVE_INFINITY;
      this.cancelTick = null;
      this.pauses.measure(deadlineMs);
      // Usually the deadline has since been postponed, for example by a heartbeat from the leader.
      if (this.zab.deadlineMs > this.options.clock.monotonicMs()) return this.scheduleTick();
      // Read any packets that arrived during a process pause before checking timeouts.
      this.options.clock.afterIteration(() =>
        this.step({ type: 'tick', pausedMs: this.pauses.measure(this.zab.deadlineMs) }),
      );
    });
  }

  private execute(output: Output): void {
    if (this.isHalted) return;
    switch (output.type) {
      case 'notify':
        return this.net?.election.send(output.to, output.notification);
      case 'dial':
        return this.net?.dial(output.sid, output.attempt);
      case 'probeServer':
        return this.probeServer(output.sid);
      case 'reconnectToVoters':
        return this.net?.election.reconnect(this.zab.verifier.participants);
      case 'send':
        return this.net?.send(output.link, output.message);
      case 'sendSnapshot':
        return this.net?.sendSnapshot(output.link, this.replica.tree);
      case 'close':
        this.leaderSnapshot.onLinkClosed(output.link);
        return this.net?.closeLink(output.link, output.reason);
      case 'append':
        if (this.repair.store === null) return this.repair.hold(output);
        this.store.append(output);
        return this.limitBacklog();
      case 'storeVoters':
        if (this.repair.store === null) return this.repair.hold(output);
        return this.votersFile.store(formatVotersFile(output.lists), output.token);
      case 'storeId':
        // Each new connection resends the last vote. Discard the votes sent before the ensemble id
        // was settled, because a server of another ensemble would count them.
        if (output.ensemble.isSettled) this.net?.election.forgetSentVotes();
        this.repair.store?.keeper?.setEnsemble(output.ensemble);
        return this.ensembleFile.store(
          formatEnsembleFile(output.ensemble, this.journalId),
          output.token,
        );
      case 'installSnapshot':
        return this.installSnapshot(output);
      case 'adoptSnapshot':
        return this.adoptSnapshot(output.token);
      case 'apply':
        return this.apply(output.entries);
      case 'role':
        return this.enterRole(output.role, output.leader, output.epoch);
      case 'membership':
        this.clients.admission.outstandingMax = outstandingShare(
          this.config.globalOutstandingLimit,
          this.zab.verifier.participants.size,
        );
        this.memberList?.update();
        this.splitBrainGuard.onMembership();
        this.boards.addresses.update();
        return this.options.hooks.onMembers?.();
      case 'fromLearner':
        this.guard.onLearnerMessage(output.link, output.sid, output.message);
        this.boards.handleLearnerMessage(output.link, output.sid, output.message);
        return this.service.leaderService?.fromLearner(output.link, output.sid, output.message);
      case 'learnerRefused':
        return this.recordRejection(output.sid, output.reason);
      case 'fromLeader':
        this.guard.onLeaderMessage(output.message);
        if (output.message.type === 'boards') {
          this.boards.handleLeaderMessage(output.message);
          if (this.zab.isObserver) this.keepLinksToVoters(output.message);
          this.monitor.handlePermission(output.message.mayGo.includes(this.config.sid));
        }
        return this.service.learnerService?.fromLeader(output.message);
      case 'answerPing': {
        const sessions = this.service.learnerService?.takeTouched() ?? [];
        return this.net?.send(output.link, { type: 'ping', zxid: output.zxid, sessions });
      }
      case 'stopProposing':
        return this.service.leaderService?.stop();
      case 'syncDone':
        this.grants.syncDone(output.token);
        this.splitBrainGuard.syncDone(output.token);
        return this.service.leaderService?.syncDone(output.token);
      case 'log':
        return this.options.log[output.level](output.text, { ...output.facts });
      case 'halt':
        return this.handleCoreHalt(output);
      default:
        return assertNever(output, 'output');
    }
  }

  private apply(entries: Extract<Output, { readonly type: 'apply' }>['entries']): void {
    // Peers need not wait while this server applies the transactions. But its own client's lone
    // write is answered sooner than the COMMITs are sent.
    const answersFirst = entries.length === 1 && this.clients.outstanding === 1;
    if (!answersFirst) this.net?.flush();
    const { clock } = this.options;
    const nowMs = clock.wallMs();
    // Transactions applied during synchronization are old, so their latency is not recorded.
    const { isServing } = this.service;
    const isLeader = this.service.leaderService !== null;
    for (const entry of entries) {
      const startMs = entry.txn.length > LARGE_MULTI_BYTES ? clock.monotonicMs() : null;
      this.clients.beforeApply(entry.txn);
      const applied = this.replica.apply(entry);
      this.guard.onApplied(entry.zxid);
      this.service.leaderService?.applied(applied.header, applied.txn);
      const isLocal = this.clients.applied(applied);
      if (startMs !== null) this.clients.admission.recordLargeApply(clock.monotonicMs() - startMs);
      if (!isServing) continue;
      this.peerMetrics.onApplied(nowMs - applied.header.timeMs, isLeader, isLocal);
    }
    if (answersFirst && !this.isHalted) this.clientPort.flushes.flushLone();
    this.service.proposer?.onCommitted(this.replica.tree.lastZxid);
    this.ages.onApplied();
    this.sizeHistoryWindow();
    this.store.snapshotIfDue(this.replica.tree, () => this.zab.history.confirmed);
  }

  private sizeHistoryWindow(): void {
    const { leading, history } = this.zab;
    if (this.options.historyWindow !== undefined) return;
    let presentCount = 1;
    // The link of an unplugged board stays open until syncLimit.
    for (const it of leading?.learners ?? [])
      if (it.phase === 'synced' && leading?.isResponsive(it)) presentCount += 1;
    history.limits =
      leading !== null && presentCount < this.config.servers.length
        ? extendedWindow(this.limits.diffBytesMax, this.replica.tree.memoryBytes)
        : DEFAULT_WINDOW_LIMITS;
  }

  // Roles

  private enterRole(role: Role, leader: number, epoch: number): void {
    this.leaveRole();
    this.memberList?.update();
    this.options.hooks.onMembers?.();
    if (role !== 'looking') this.memberList?.updateZnode();
    this.roleSinceMs = this.options.clock.monotonicMs();
    if (role === 'looking') this.waitMonitor.start();
    else this.waitMonitor.end();
    if (role === 'looking') this.monitorVoters();
    else this.net?.election.stopMonitoring();
    this.ages.setServing(role !== 'looking');
    this.service.enter(role, leader, epoch);
    // An observer must complete its repair even if picket.repair was switched off meanwhile.
    if (role === 'observing' && this.repair.isActive && !this.config.repair.isEnabled)
      this.service.learnerService?.requestNoOpTxn();
    if (role === 'following' || role === 'observing') this.onSteppedDown?.();
    this.guard.onRoleChanged(role);
    if (role !== 'looking') this.splitBrainGuard.onServing();
    this.boards.handleRoleChange(role);
    this.options.hooks.onRole?.(role, leader, epoch);
    if (role !== 'looking' && this.hasBootstrapMarker) this.removeBootstrapMarker();
  }

  private monitorVoters(): void {
    const { verifier, isObserver } = this.zab;
    const slowdown = isObserver ? observerSlowdown(verifier) : 1;
    this.net?.election.startMonitoring(verifier.participants, slowdown);
  }

  private probeServer(sid: number): void {
    this.net?.dialCheck.probeElectionPort(sid, (error) => {
      if (error !== null) return;
      this.step({ type: 'probeAnswered', sid, shortestSessionMs: this.clients.shortestSessionMs });
    });
  }

  /** The next leader can then announce itself at once, also to an observer that it cannot dial. */
  private keepLinksToVoters({ news }: BoardsMessage): void {
    for (const { sid, role, boot } of news) {
      const isVoter = role === 'leading' || role === 'following';
      if (isVoter && boot !== null) this.net?.election.keepLink(sid, boot);
    }
  }

  /** A leftover bootstrap marker would hide a later data loss. */
  private removeBootstrapMarker(): void {
    this.hasBootstrapMarker = false;
    try {
      removeBootstrapMarker(this.options.disk, this.config.dataDir);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.onStorageFailed(ExitCode.journalIo, error);
    }
  }

  private leaveRole(): void {
    this.readOnlyMode?.leave();
    this.service.leave();
    this.grants.leaveRole();
  }

  private installSnapshot(output: Extract<Output, { readonly type: 'installSnapshot' }>): void {
    const { token } = output;
    const onProgress = (share: number): void =>
      this.step({ type: 'snapshotProgress', token, share });
    this.leaderSnapshot.install(output, onProgress, (error) => {
      if (error !== null) this.onStorageFailed(ExitCode.snapshotIo, error);
      else this.step({ type: 'snapshotInstalled', token });
    });
  }

  private adoptSnapshot(token: number): void {
    this.clients.onTreeReplaced();
    const previousTree = this.replica.tree;
    this.replica.replace(this.leaderSnapshot.adopt(token));
    this.clients.results.skipTo(this.replica.tree.lastZxid);
    this.ages.onTreeReplaced(previousTree);
    this.options.hooks.onTreeReplaced?.();
  }

  // Stopping and halting

  /** Transfers leadership, and resolves when another server leads or after a timeout. */
  private stepDown(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.options.clock.after(STEP_DOWN_TIMEOUT_MS, resolve);
      this.onSteppedDown = () => {
        cancel();
        resolve();
      };
      this.transferLeadership('this server is stopping');
    });
  }

  private stopMonitors(): void {
    this.repair.stop();
    this.scrubber?.stop();
    this.guard.stop();
    this.splitBrainGuard.stop();
    this.monitor.stop();
    this.boards.stop();
    this.waitMonitor.stop();
    this.slowFlushes.stop();
    this.pauses.stop();
  }

  /** A failed write or flush is never retried, because the state of the disk is unknown. */
  private onStorageFailed(exitCode: ExitCode, cause: Error): void {
    const explained = explainDiskError(cause, this.config.dataDir);
    const isFull = explained instanceof DiskFullError;
    const error = isFull ? explained : cause;
    if (isFull) this.options.hooks.onDiskFull?.();
    this.notifyPeers(`its disk has failed: ${error.message}`, isFull ? null : 'fileSystem');
    this.halt(exitCode, `storage failed: ${error.message}`);
    this.options.log.error('storage failed; halting', { error: error.message });
    if (!isFull) this.monitor.recordFault('card', error.message);
  }

  private handleCoreHalt({ cause, text, facts }: Extract<Output, { readonly type: 'halt' }>): void {
    const { after } = facts;
    const advice = cause === 'lostWrites' ? `. ${lostWritesAdvice(this.config, `${after}`)}` : '';
    this.options.log.error(`${text}${advice}`, { ...facts });
    this.halt(HALT_EXIT_CODES[cause], `${text}${advice}`);
  }

  /** Tells the peers that this server is about to halt. */
  private notifyPeers(reason: string, signal: SignalName | null): void {
    if (this.isHalted) return;
    this.net?.sendDyingGasp(reason);
    // Without a cluster key, peers are notified only over the quorum links.
    this.boards.reportHalt(reason, signal ?? undefined);
    this.net?.flush();
  }

  private halt(exitCode: ExitCode, reason: string): void {
    if (this.isHalted) return;
    this.isHalted = true;
    this.cancelTick?.();
    this.repair.store?.abandon();
    this.votersFile.close();
    this.ensembleFile.close();
    this.ages.abandon();
    this.readOnlyMode?.leave();
    this.stopMonitors();
    this.service.leaderService?.stop();
    // Close now, so that peers see the disconnect before the last log lines are written.
    this.memberList?.close();
    Promise.all([this.net?.close(), this.clientPort.close(), this.inProcessClients?.close()]).catch(
      (error: unknown) => {
        this.options.log.error('closing after a halt failed', { error: String(error) });
      },
    );
    this.options.hooks.onHalt(exitCode, reason);
  }
}

/** How long a server does not stand for election after transferring leadership. */
const TRANSFER_HOLDOFF_MS = 30_000;
/** With a quorum, an election takes milliseconds; without one, waiting does not help. */
const STEP_DOWN_TIMEOUT_MS = 1500;
