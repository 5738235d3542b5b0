/**
 * Runs one plan. No rule may be violated during the fault phase. Then all faults are healed, and
 * the ensemble must converge within a time limit.
 */

import { InvariantError } from '../../node/core/invariant.ts';
import { formatZxid } from '../../node/core/zxid.ts';
import { checkAppliedOnce, checkNothingLost } from '../../node/tools/lab/checkers/durability.ts';
import { Violation } from '../../node/tools/lab/checkers/violation.ts';
import { checkWatches } from '../../node/tools/lab/checkers/watches.ts';
import { ClientHistory } from '../../node/tools/lab/clients/history.ts';
import { Applications } from './applications/applications.ts';
import { ApplicationFaults } from './applications/faults.ts';
import { AckedDurable } from './checkers/acked-durable.ts';
import { Agreement } from './checkers/agreement.ts';
import { Amnesia } from './checkers/amnesia.ts';
import type { Checker, CheckerContext } from './checkers/checker.ts';
import { Coverage, type CoverageEvent } from './checkers/coverage.ts';
import { CriticalReadings } from './checkers/critical-readings.ts';
import { Digests } from './checkers/digests.ts';
import { Divergence } from './checkers/divergence.ts';
import { DurableState } from './checkers/durable-state.ts';
import { FailoverClients } from './checkers/failover-clients.ts';
import { GaspRecovery } from './checkers/gasp-recovery.ts';
import { HostAgentChecker } from './checkers/host-agent.ts';
import { Identity } from './checkers/identity.ts';
import { Linearizable } from './checkers/linearizable.ts';
import { MqttChecker } from './checkers/mqtt.ts';
import { MqttSubscribers } from './checkers/mqtt-subscribers.ts';
import { Preference } from './checkers/preference.ts';
import { PrimaryOrder } from './checkers/primary-order.ts';
import { Quorums } from './checkers/quorums.ts';
import { QuotaCounts } from './checkers/quotas.ts';
import { Reconfigurations } from './checkers/reconfigurations.ts';
import { Recovery } from './checkers/recovery.ts';
import { REPAIR_MS_MAX, Repairs } from './checkers/repairs.ts';
import { Results } from './checkers/results.ts';
import { idlePhaseMs, Sessions, TIMEOUT_TICKS_MAX } from './checkers/sessions.ts';
import { Silence } from './checkers/silence.ts';
import { SoftFaults } from './checkers/soft-faults.ts';
import { Standbys } from './checkers/standbys.ts';
import { StaysServing } from './checkers/stays-serving.ts';
import { SyncedReads } from './checkers/synced-reads.ts';
import { Transients } from './checkers/transients.ts';
import { VoterChanges } from './checkers/voter-changes.ts';
import { addressOf, SimEnsemble } from './ensemble.ts';
import { createForeignCards } from './foreign-data.ts';
import { Nemesis, SLOW } from './nemesis.ts';
import type { Plan } from './plan.ts';
import { CREDENTIALS } from './regions.ts';
import { delaysPackets, LINK_DELAY_MS_MAX } from './slow-faults.ts';
import { Workload } from './workload.ts';
import type { SimBoard } from './world/sim-board.ts';
import { SimClient } from './world/sim-client.ts';

export interface RunOptions {
  /** Trace lines to keep for a failure report. */
  readonly linesMax?: number;
  readonly echo?: (line: string) => void;
}

export interface RunResult {
  /** Null if the run passed. */
  readonly violation: Violation | null;
  /** Hash of the whole trace; it must be the same for every run of a plan. */
  readonly hash: number;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly committed: number;
  readonly faults: ReadonlyMap<string, number>;
  /** Coverage counts: see checkers/coverage.ts. */
  readonly sightings: ReadonlyMap<CoverageEvent, number>;
  readonly trace: readonly string[];
}

/** Time allowed after healing, for elections, snapshots and sessions. */
const SETTLE_TICKS = 60;
/** Time skips no further than this before all promises have settled, or a start would stall. */
const LULL_MS = 1000;
/** Enough for an MQTT subscriber to read a full replay buffer at one event per page. */
const CATCH_UP_MS = 600_000;

export async function run(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  return await new Run(plan, options).execute();
}

class Run {
  private readonly plan: Plan;
  private readonly ensemble: SimEnsemble;
  private readonly history = new ClientHistory();
  private readonly checkers: readonly Checker[];
  private readonly stepCheckers: readonly Checker[];
  private readonly sendCheckers: readonly Checker[];
  private readonly coverage: Coverage;
  private readonly agreement: Agreement;
  private readonly identity: Identity;
  private readonly repairs: Repairs | null;
  private readonly voterChanges: VoterChanges | null;
  private readonly preference: Preference | undefined;
  private readonly subscribers: MqttSubscribers | null;
  private readonly clients: readonly SimClient[];
  private readonly applications: Applications | undefined;
  private readonly workload: Workload;
  private readonly nemesis: Nemesis;

  constructor(plan: Plan, options: RunOptions) {
    this.plan = plan;
    this.ensemble = new SimEnsemble({
      plan,
      linesMax: options.linesMax ?? 0,
      echo: options.echo ?? null,
      onStarted: (board) => {
        attachCheckers(
          board,
          board.hasForeignCard ? [this.identity] : [...this.checkers, this.nemesis],
        );
      },
      onHalted: (board) => this.notify((checker) => checker.onHalt?.(board)),
      hooks: (board) => ({
        onTreeReplaced: () => this.notify((checker) => checker.onTreeReplaced?.(board)),
      }),
    });
    this.workload = new Workload(plan);
    this.clients = Array.from({ length: plan.clients }, (_, index) => this.newClient(index));
    const { ensemble, history, clients } = this;
    const scene: CheckerContext = { plan, ensemble, history, clients };
    this.agreement = new Agreement(scene);
    this.identity = new Identity(scene);
    this.nemesis = new Nemesis(this.ensemble, plan, this.clients);
    const applications =
      plan.applications && new Applications(scene, this.agreement, plan.applications);
    this.applications = applications;
    if (applications)
      this.nemesis.applicationFaults = new ApplicationFaults(ensemble, applications);
    const { reconfigurer } = this.nemesis;
    const reconfigurations =
      reconfigurer && new Reconfigurations(scene, this.agreement, reconfigurer.history);
    const voterChanges = plan.voters === undefined ? null : new VoterChanges(scene, plan.voters);
    this.voterChanges = voterChanges;
    const standbys = plan.voters?.replacementMs
      ? new Standbys(scene, plan.voters, plan.voters.replacementMs)
      : null;
    this.preference = plan.preference && new Preference(scene, plan.preference);
    const amnesia = new Amnesia();
    this.repairs = plan.repair === undefined ? null : new Repairs(scene, amnesia);
    const results = new Results(
      scene,
      this.agreement,
      ({ session, zxid }) =>
        reconfigurer?.owns(session) === true || voterChanges?.zxids.has(zxid) === true,
    );
    const published = new MqttChecker(scene, results);
    const subscribers =
      ensemble.broker && new MqttSubscribers(scene, this.agreement, ensemble.broker);
    this.subscribers = subscribers;
    this.coverage = new Coverage(scene, this.agreement, published);
    for (const source of [
      reconfigurer,
      reconfigurations,
      voterChanges,
      standbys,
      this.repairs,
      subscribers,
    ])
      if (source !== null) source.onEvent = (name) => this.coverage.count(name);
    this.checkers = [
      this.agreement,
      ...(reconfigurer && reconfigurations ? [reconfigurer, reconfigurations] : []),
      ...(voterChanges ? [voterChanges] : []),
      ...(standbys ? [standbys] : []),
      ...(this.preference ? [this.preference] : []),
      new PrimaryOrder(scene, this.agreement),
      { finish: () => checkAppliedOnce(history.operations, this.agreement.committed) },
      { finish: () => checkNothingLost(history.operations, this.agreement.committed) },
      new AckedDurable(scene, undefined, reconfigurations),
      new DurableState(),
      new Quorums(),
      new Digests(this.agreement),
      new Silence(),
      new SoftFaults(scene),
      new CriticalReadings(scene),
      new GaspRecovery(scene),
      new Recovery(scene),
      new StaysServing(scene),
      new HostAgentChecker(),
      amnesia,
      ...(this.repairs ? [this.repairs] : []),
      this.identity,
      new Sessions(scene),
      applications ?? results,
      { finish: () => checkWatches(history, results) },
      published,
      ...(subscribers ? [subscribers] : []),
      new QuotaCounts(scene),
      new Transients(scene),
      new Linearizable(scene),
      new SyncedReads(scene),
      new Divergence(scene),
      new FailoverClients(scene, this.agreement, plan),
      this.coverage,
      { finish: () => checkForbidden(plan, this.coverage) },
    ];
    this.stepCheckers = this.checkers.filter((checker) => checker.afterEvent !== undefined);
    this.sendCheckers = this.checkers.filter((checker) => checker.onSend !== undefined);
    history.onReply = (operation) => this.notify((checker) => checker.onReply?.(operation));
    ensemble.network.onSent = (host, process) => {
      for (const checker of this.sendCheckers) checker.onSend?.(host, process);
    };
    const { hosts } = ensemble;
    if (hosts !== null) {
      hosts.onDyingGasp = (sender, run) =>
        this.notify((checker) => checker.onDyingGasp?.(sender, run));
      hosts.onKill = (board, reason) =>
        this.notify((checker) => checker.onAgentKill?.(board, reason));
    }
  }

  async execute(): Promise<RunResult> {
    let violation: Violation | null = null;
    if (this.plan.faults.some(({ kind }) => kind === 'foreignCard')) {
      this.nemesis.foreignCards = await createForeignCards(this.ensemble.boards.length);
    }
    try {
      for (const board of this.ensemble.boards) board.start();
      this.ensemble.hosts?.start();
      for (const client of this.clients) {
        client.start();
        this.workload.startClient(client);
      }
      for (const application of this.applications?.programs ?? []) application.start();
      await this.runUntil(this.plan.durationMs, () => false);
      this.nemesis.end();
      this.workload.stop();
      if (this.plan.vanishes) this.clients.at(-1)?.stop();
      await this.awaitApplications();
      await this.awaitRepairs();
      await this.settle();
      await this.awaitStableVoters();
      await this.preference?.awaitLeader((endMs, isDone) => this.runUntil(endMs, isDone));
      await this.runIdlePhase();
      for (const client of this.clients) this.workload.readFinalState(client);
      await this.settle();
      await this.awaitSubscribers();
      this.notify((checker) => checker.finish?.());
    } catch (error) {
      violation = asViolation(error);
      this.ensemble.log.note(0, violation.message);
    }
    return {
      violation,
      hash: this.ensemble.log.hash,
      simulatedMs: this.ensemble.time.nowMs,
      operations: this.applications?.writeCount ?? this.history.operations.length,
      committed: this.agreement.committed.length,
      faults: this.nemesis.counts,
      sightings: this.coverage.counts,
      trace: this.ensemble.log.lines,
    };
  }

  private newClient(index: number): SimClient {
    const { ensemble, plan } = this;
    const prng = ensemble.clientPrng(index);
    return new SimClient({
      name: `c${index + 1}`,
      address: `10.0.1.${index + 1}`,
      time: ensemble.time,
      network: ensemble.network,
      prng,
      servers: ensemble.boards.map(({ sid }) => addressOf(sid)),
      timeoutMs: plan.tickTimeMs * prng.pick([2, 2, 3, 4, 8, TIMEOUT_TICKS_MAX]),
      history: this.history,
      ...(plan.workload === 'wide' ? clientOptionsOf(index) : {}),
      onIdle: () => undefined,
    });
  }

  private notify(callback: (checker: Checker) => void): void {
    for (const checker of this.checkers) callback(checker);
  }

  private async runUntil(endMs: number, isDone: () => boolean): Promise<void> {
    const { time } = this.ensemble;
    const settlePromises = () => new Promise((resolve) => process.nextTick(resolve));
    while (!isDone()) {
      if (!time.runNext(Math.min(endMs, time.nowMs + LULL_MS))) {
        await settlePromises();
        if (!time.runNext(endMs)) return;
      }
      // The product's start and stop use promises, which advance by a step with each event. The
      // library has long chains of them.
      await (this.applications && settlePromises());
      for (const checker of this.stepCheckers) checker.afterEvent?.();
    }
  }

  /** Ends, because the checker limits every wait. */
  private async awaitApplications(): Promise<void> {
    await this.runUntil(Number.POSITIVE_INFINITY, () => this.applications?.isSettled ?? true);
  }

  /** Servers that must not repair themselves get their data back, to show that none was lost. */
  private async awaitRepairs(): Promise<void> {
    if (this.plan.repair?.isEnabled !== true) return;
    const { boards, time } = this.ensemble;
    await this.runUntil(time.nowMs + 3 * REPAIR_MS_MAX, () => this.isQuiescent());
    const unrepaired = boards.filter((board) => !board.isRunning || board.isWaitingForRepair);
    for (const board of unrepaired) this.repairs?.checkUnrepaired(board);
    for (const board of unrepaired) board.restoreBackup();
  }

  /** Ends, because the checker limits the number of changes. */
  private async awaitStableVoters(): Promise<void> {
    const { voterChanges, ensemble } = this;
    if (voterChanges === null) return;
    for (let count = -1; count < voterChanges.zxids.size; ) {
      count = voterChanges.zxids.size;
      await this.runUntil(ensemble.time.nowMs + voterChanges.quietMs, () => false);
    }
    await this.settle();
  }

  private async awaitSubscribers(): Promise<void> {
    const { subscribers, ensemble } = this;
    if (subscribers === null) return;
    const isDone = (): boolean => subscribers.lagging.length === 0 && this.isQuiescent();
    let checkAtMs = 0;
    // The comparison walks the tree for each subscriber, which is too slow after every event.
    await this.runUntil(ensemble.time.nowMs + CATCH_UP_MS, () => {
      if (ensemble.time.nowMs < checkAtMs || !this.isQuiescent()) return false;
      checkAtMs = ensemble.time.nowMs + 100;
      return isDone();
    });
    if (!isDone()) throw new Violation('progress', `not caught up: ${subscribers.lagging}`);
  }

  /** Idles, with only pings, until the abandoned session has expired. */
  private async runIdlePhase(): Promise<void> {
    this.notify((checker) => checker.onIdlePhase?.());
    if (!this.plan.vanishes) return;
    // A request that a slow network has delayed still renews the session when it arrives.
    const lateMs = this.plan.faults.some(({ kind }) => kind === 'slow') ? SLOW.lateMaxMs : 0;
    const linkMs = this.plan.faults.some(delaysPackets) ? LINK_DELAY_MS_MAX : 0;
    const endMs = this.ensemble.time.nowMs + lateMs + linkMs + idlePhaseMs(this.plan);
    await this.runUntil(endMs, () => false);
  }

  private async settle(): Promise<void> {
    const { time } = this.ensemble;
    const endMs = time.nowMs + SETTLE_TICKS * this.plan.tickTimeMs;
    await this.runUntil(endMs, () => this.isQuiescent());
    if (this.isQuiescent()) return;
    const states = this.ensemble.boards.map((board) => describeBoard(board)).join('; ');
    const waiting = this.clients.map((client) => `${client.name} ${client.pending}`).join(' ');
    throw new Violation(
      'progress',
      `not converged after ${SETTLE_TICKS} ticks: ${states}; ${waiting}`,
    );
  }

  private isQuiescent(): boolean {
    const { boards } = this.ensemble;
    const isIdle = this.clients.every(
      (client) => client.hasStopped || (client.isConnected && client.pending === 0),
    );
    if (!isIdle || this.ensemble.broker?.isQuiescent === false) return false;
    const { leader } = this.ensemble;
    // A leader that a reconfiguration has removed has yet to step down.
    if (leader?.peer?.peer.configurations?.verifier.weightOf(leader.sid) === 0) return false;
    const last = this.agreement.committed.at(-1)?.zxid ?? 0;
    return boards.every(
      ({ peer }) => peer !== null && peer.role !== 'looking' && peer.replica.tree.lastZxid === last,
    );
  }
}

/** Varies the clients: with or without credentials, and some reset the xid on each connection. */
function clientOptionsOf(index: number) {
  return {
    credentials: CREDENTIALS[index % 3],
    restoresWatches: true,
    restartsXids: index % 4 === 3,
  };
}

/** Attaches the checkers to the Zab core and the replica of a newly started process. */
export function attachCheckers(board: SimBoard, checkers: readonly Checker[]): void {
  const { peer } = board;
  if (peer === null) return;
  for (const checker of checkers) checker.onStart?.(board);
  const { replica, peer: zab } = peer;
  const stepCheckers = checkers.filter((checker) => checker.onZabStep !== undefined);
  const step = zab.step.bind(zab);
  zab.step = (nowMs, input) => {
    const outputs = step(nowMs, input);
    for (const checker of stepCheckers) checker.onZabStep?.(board, input, outputs);
    return outputs;
  };
  const applyCheckers = checkers.filter((checker) => checker.beforeApply !== undefined);
  const appliedCheckers = checkers.filter((checker) => checker.afterApply !== undefined);
  const apply = replica.apply.bind(replica);
  replica.apply = (entry) => {
    for (const checker of applyCheckers) checker.beforeApply?.(board, entry);
    const applied = apply(entry);
    for (const checker of appliedCheckers) checker.afterApply?.(board, applied);
    return applied;
  };
}

function checkForbidden({ forbids }: Plan, { counts }: Coverage): void {
  const event = [...counts.keys()].find((name) => forbids?.includes(name));
  if (event !== undefined) throw new Violation('scenario', `this must not occur: ${event}`);
}

function describeBoard({ sid, peer, lastHalt: halted }: SimBoard): string {
  if (peer === null) return `${sid} down (${halted?.reason ?? 'exited'})`;
  return `${sid} ${peer.role} at ${formatZxid(peer.replica.tree.lastZxid)}`;
}

function asViolation(error: unknown): Violation {
  if (error instanceof Violation) return error;
  if (error instanceof InvariantError) {
    return new Violation('invariant', `${error.message}\n${error.stack ?? ''}`);
  }
  if (!(error instanceof Error)) throw error;
  return new Violation('exception', error.stack ?? error.message);
}
