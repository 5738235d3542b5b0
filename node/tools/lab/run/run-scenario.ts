/**
 * Runs one scenario: starts the boards, executes the steps under client load, repairs all faults
 * and checks the guarantees. The boards are always closed afterward.
 */
import { setMaxListeners } from 'node:events';
import { formatCount } from '../../../core/quantities.ts';
import {
  type Board,
  type BoardEvent,
  type Boards,
  BoardsError,
  type BoardsOptions,
  type CapturedVote,
  LayoutError,
} from '../boards/boards.ts';
import { checkDiskSpace } from '../boards/local/disk-space.ts';
import { openBoards } from '../boards/open-boards.ts';
import { checkBoardGuarantees, checkNoCrash, checkRecovery } from '../guarantees/after-run.ts';
import { Guarantee } from '../guarantees/catalog.ts';
import { conclude, type RunFindings } from '../guarantees/conclusion.ts';
import { checkOutageGuarantees, summarizeOutages } from '../guarantees/during-outages.ts';
import { awaitEpoch } from '../guarantees/elections.ts';
import { logLines } from '../guarantees/findings.ts';
import type { Phase, RunMetadata, RunRecord } from '../record.ts';
import { boardName, formatElapsed, toSentence } from '../report/format.ts';
import { expandSteps, type PlannedStep } from '../scenario/plan.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { DOMAIN } from '../scenario/targets.ts';
import type { RunningWorkload, WorkloadContext } from '../workload.ts';
import { BoardStates } from './board-states.ts';
import { ElectionCollector } from './election-collector.ts';
import { boardsText } from './fault-text.ts';
import { LAB_ZNODE, resetLabTree } from './lab-tree.ts';
import { isKilledByHand, type Operator, REBOOT_MS, runOpenStep } from './open-step.ts';
import { Outages } from './outages.ts';
import { findIncompatibility } from './real-compatibility.ts';
import { REQUESTS_MAX, Recorder } from './recorder.ts';
import { RunClock } from './run-clock.ts';
import { awaitAllBoards, type RunState } from './run-state.ts';
import { recordSelfCare } from './self-care-events.ts';
import { StepExecutor } from './step-executor.ts';
import { createWorkloadContext } from './workload-context.ts';

const UNCHECKED_DATA = `Znodes outside ${LAB_ZNODE} were not read, so they were not checked.`;

export interface RunOptions extends Operator, Pick<RunMetadata, 'version' | 'seed' | 'command'> {
  readonly scenario: Scenario;
  readonly boards: Pick<BoardsOptions, 'kind' | 'other' | 'real'>;
  readonly waitTimeoutMs: number;
  readonly signal: AbortSignal;
}

/** Throws BoardsError if the boards cannot be set up. */
export function runScenario(options: RunOptions): Promise<RunRecord> {
  return new Run(options).execute();
}

class Run {
  private readonly options: RunOptions;
  private readonly abortController = new AbortController();
  private readonly clock = new RunClock(this.abortController.signal);
  private readonly recorder: Recorder;
  private readonly states: BoardStates;
  private readonly votes: CapturedVote[] = [];
  private readonly exits: RunState['exits'] = [];
  private boards: Boards | null = null;
  private outages: Outages | undefined;
  private elections: ElectionCollector | undefined;
  private fullDiskFindings: RunFindings | undefined;

  constructor(options: RunOptions) {
    this.options = options;
    this.recorder = new Recorder(this.clock, (event) => options.listener.onEvent(event));
    this.states = new BoardStates(this.clock, this.recorder);
    setMaxListeners(0, this.abortController.signal);
  }

  async execute(): Promise<RunRecord> {
    const { scenario, listener } = this.options;
    let record: RunRecord;
    try {
      const abortReason = await this.open();
      const metadata = createMetadata(this.options, this.boards?.all ?? []);
      listener.onStart(metadata, () => ({
        ...this.recorder.status(),
        settledMs: scenario.isOpenEnded ? this.outages?.settledMs : undefined,
      }));
      if (abortReason !== undefined) this.recorder.add({ type: 'not tried', text: abortReason });
      const runFindings =
        abortReason === undefined
          ? await Promise.race([
              this.runPhases().catch(toAbortedFindings),
              this.waitForInterruption(),
            ])
          : { abortReason };
      record = {
        ...metadata,
        ...conclude(scenario, runFindings),
        durationMs: Math.ceil(this.clock.nowMs()),
        exhibits: runFindings.exhibits ?? [],
        elections: this.elections?.tell((sid) => boardName(metadata, sid)) ?? [],
        events: [...this.recorder.events].sort((a, b) => a.atMs - b.atMs),
        requests: [...this.recorder.requests, ...this.recorder.unanswered()],
      };
    } finally {
      this.abortController.abort();
      await this.boards?.close();
    }
    listener.onEnd(record);
    return record;
  }

  /** Opens the boards. If they cannot provide the scenario's layout, resolves to the reason. */
  private async open(): Promise<string | undefined> {
    const { scenario, boards } = this.options;
    if (scenario.workload.isModel) return undefined;
    try {
      this.boards = await openBoards({
        ...boards,
        layout: scenario.layout,
        rebootMs: scenario.isOpenEnded ? REBOOT_MS : undefined,
        onEvent: (event) => this.onBoardEvent(event),
        onVote: scenario.workload.capturesVotes
          ? (vote) => this.votes.push({ ...vote, atMs: this.clock.toRunTime(vote.atMs) })
          : undefined,
      });
      return undefined;
    } catch (error) {
      if (error instanceof LayoutError) return toSentence(error.message);
      throw error;
    }
  }

  private onBoardEvent(event: BoardEvent): void {
    const isInvited = this.options.scenario.isOpenEnded && isKilledByHand(event);
    this.states.onBoardEvent(
      isInvited && event.type === 'ended' ? { ...event, isRequested: true } : event,
    );
    if (event.type !== 'ended' || event.isRequested || isInvited || this.boards === null) return;
    try {
      checkDiskSpace(this.boards.all.length, 'running');
    } catch (error) {
      // A server that exits because the local disk is full does not count as a crash.
      this.fullDiskFindings = toAbortedFindings(error);
      return;
    }
    const atMs = this.clock.toRunTime(event.atMs);
    this.exits.push({ ...event, atMs, log: logLines(this.boards, event.sid) });
  }

  private async waitForInterruption(): Promise<RunFindings> {
    const { signal } = this.options;
    await this.clock.until(
      Number.POSITIVE_INFINITY,
      () =>
        signal.aborted ||
        this.fullDiskFindings !== undefined ||
        this.recorder.requests.length > REQUESTS_MAX,
    );
    if (this.fullDiskFindings !== undefined) return this.fullDiskFindings;
    const limitMessage =
      `A run can record at most ${formatCount(REQUESTS_MAX)} requests; ` +
      'shorten it, or use fewer clients.';
    const abortReason = signal.aborted ? 'The run was interrupted.' : limitMessage;
    return { abortReason, isAborted: true };
  }

  private async runPhases(): Promise<RunFindings> {
    const { scenario, seed, waitTimeoutMs } = this.options;
    const { clock, recorder, states, boards, votes, exits } = this;
    const faults: RunState['faults'] = [];
    const shared = { scenario, seed, waitTimeoutMs, clock, recorder, boards, votes, faults };
    const plan = expandSteps(scenario.steps, boards?.all.map(({ sid }) => sid) ?? [], seed);
    if (boards === null) {
      this.enterPhase('running');
      const model = await scenario.workload.start(
        createWorkloadContext({ ...shared, inject: async () => null }),
      );
      await this.executePlan(plan, null, model);
      return await model.finish();
    }

    this.outages = new Outages({ ...shared, states, boards });
    const run: RunState = { ...shared, states, boards, exits, outages: this.outages };
    const executor = new StepExecutor(run, 'ask' in (this.options.boards.real?.switching ?? {}));
    const context = createWorkloadContext({ ...shared, inject: (fault) => executor.inject(fault) });
    const initialFaults = expandSteps(scenario.initialFaults, context.boardIds, seed);
    executor.checkSupported([...initialFaults, ...plan]);
    if (executor.abortReason !== undefined) return { abortReason: executor.abortReason };
    const incompatibility =
      boards.kind === 'real' ? findIncompatibility(scenario, boards.all) : null;
    if (incompatibility !== null) {
      recorder.add({ type: 'not tried', text: incompatibility });
      return { abortReason: incompatibility };
    }

    this.enterPhase('starting');
    await this.executePlan(initialFaults, executor, null);
    await this.start(run);
    void run.outages.watch();
    this.elections = new ElectionCollector(run);
    await this.elections.start();
    try {
      return await this.runSteps(run, executor, context, plan);
    } catch (error) {
      // A server crash may be the cause of the error.
      const crash = checkNoCrash(run);
      const findings = crash.verdict === 'broken' ? { [Guarantee.noCrash]: crash } : {};
      return { ...toAbortedFindings(error), findings };
    }
  }

  private async runSteps(
    run: RunState,
    executor: StepExecutor,
    context: WorkloadContext,
    plan: readonly PlannedStep[],
  ): Promise<RunFindings> {
    const { scenario, boards, clock, outages } = run;
    const workload = await scenario.workload.start(context).catch((error: unknown) => {
      if (!(error instanceof BoardsError) || scenario.initialFaults.length === 0) throw error;
      throw new BoardsError(
        `${toSentence(error.message)} A new ensemble starts only when all its boards are online; ` +
          'move the faults under "from the start" to "steps".',
      );
    });

    await awaitEpoch(run);
    this.enterPhase('running');
    if (scenario.isOpenEnded) await runOpenStep(run, plan[0]?.ms ?? 0, this.options);
    else await this.executePlan(plan, executor, workload);
    await executor.repairAll();

    this.enterPhase('settling');
    // A user who ends the run with real boards unplugged wants the report now.
    if (!scenario.isOpenEnded || boards.kind !== 'real') await outages.awaitReturn();
    clock.isWaitingFutile = () => outages.isMajorityOffline;
    const recovery = await checkRecovery(run);
    await awaitEpoch(run);
    const result = await workload.finish();
    await this.elections?.fetch();

    this.enterPhase('judging');
    const findings = {
      ...(await checkBoardGuarantees(run, result)),
      ...(scenario.isOpenEnded ? checkOutageGuarantees(run, outages.periods) : {}),
      [Guarantee.recovery]: recovery,
    };
    const remarks = summarizeOutages(run, findings);
    if (this.options.boards.real?.allowsData) remarks.push(UNCHECKED_DATA);
    const isIncomplete = !scenario.isOpenEnded && outages.offline.length > 0;
    const online = boards.all.filter(({ sid }) => !outages.offline.includes(sid));
    if (
      boards.kind === 'real' &&
      (outages.isMajorityOffline || !(await resetLabTree(online, 'absent', clock.signal)))
    ) {
      context.note(`${LAB_ZNODE} could not be removed; the next run will remove it.`);
    }
    return { ...result, findings, remarks, isIncomplete, abortReason: executor.abortReason };
  }

  private async start(run: RunState): Promise<void> {
    const { boards, clock, states, exits, faults, waitTimeoutMs } = run;
    await boards.start();
    for (const board of boards.all) void states.poll(board);
    recordSelfCare(run);
    let missing: number[] | undefined;
    // Do not wait if faults are active from the start, because some boards may never serve.
    if (faults.length > 0) missing = [];
    else
      void awaitAllBoards(run).then((sids) => {
        missing = sids;
      });
    await clock.until(Number.POSITIVE_INFINITY, () => missing ?? exits[0]);
    for (const { sid, log } of exits) {
      throw new BoardsError([`The server on board ${sid} did not start.`, ...log].join(' '));
    }
    for (const sid of missing ?? []) {
      const text =
        `${boardsText(missing ?? [])} did not start serving within ` +
        `${formatElapsed(waitTimeoutMs)}, before any fault was injected; on a slow ` +
        'machine, increase --patience.';
      throw new BoardsError([text, ...logLines(boards, sid)].join(' '));
    }
    if (boards.kind === 'real' && !(await resetLabTree(boards.all, 'empty', clock.signal))) {
      throw new BoardsError(`The lab could not create ${LAB_ZNODE}; the ACL of / must allow that.`);
    }
  }

  private async executePlan(
    plan: readonly PlannedStep[],
    executor: StepExecutor | null,
    workload: RunningWorkload | null,
  ): Promise<void> {
    for (const step of plan) {
      if (executor?.abortReason !== undefined) return;
      if (step.action.type === 'wait') await this.clock.sleep(step.ms ?? 0);
      else if (step.action.type === 'workload') await workload?.step?.(step.action.sentence);
      else await executor?.executeStep(step);
      this.clock.signal.throwIfAborted();
    }
  }

  private enterPhase(phase: Phase): void {
    this.clock.signal.throwIfAborted();
    this.recorder.add({ type: 'phase', phase });
  }
}

/** Converts a board, client or system error into an aborted run. Rethrows programming errors. */
function toAbortedFindings(error: unknown): RunFindings {
  if (!(error instanceof BoardsError || (error instanceof Error && 'code' in error))) throw error;
  return { abortReason: toSentence(error.message), isAborted: true };
}

function createMetadata(
  { scenario, version, seed, command, boards: { kind } }: RunOptions,
  boards: readonly Board[],
): RunMetadata {
  const { name, title, lesson, text, workload } = scenario;
  return {
    version,
    scenario: { name, title, lesson, text },
    kind: workload.isModel ? 'model' : kind,
    seed,
    command,
    startedAt: new Date().toISOString(),
    boards: boards.map(
      ({
        sid,
        hostName,
        isObserver,
        domains: { [DOMAIN.rack]: rack, [DOMAIN.supply]: supply },
      }) => ({
        id: sid,
        ...(hostName === undefined ? {} : { name: hostName }),
        isObserver,
        ...(rack === undefined ? {} : { rack }),
        ...(supply === undefined ? {} : { supply }),
      }),
    ),
  };
}
