/**
 * Runs one scenario: starts the boards, executes the steps under client load, repairs all faults
 * and checks the guarantees. The boards are always closed afterward.
 */
import { setMaxListeners } from 'node:events';
import {
  type Board,
  type BoardEvent,
  type Boards,
  BoardsError,
  type BoardsOptions,
  LayoutError,
  type OverheardVote,
} from '../boards/boards.ts';
import { checkDiskSpace } from '../boards/local/disk-space.ts';
import { openBoards } from '../boards/open-boards.ts';
import { judgeBoards, noCrash, recovery } from '../promises/after-the-run.ts';
import { Promised } from '../promises/catalogue.ts';
import { conclude, type Judgement } from '../promises/conclusion.ts';
import { logLines } from '../promises/findings.ts';
import type { Phase, RunHeading, RunListener, RunRecord } from '../record.ts';
import { duration, figure, sentence } from '../report/words.ts';
import { type PlannedStep, planOf } from '../scenario/plan.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { DOMAIN } from '../scenario/targets.ts';
import type { RunningWorkload, Stage } from '../workload.ts';
import { BoardStates } from './board-states.ts';
import { Director } from './director.ts';
import { boardsText } from './fault-text.ts';
import { OWN_ZNODE, resetOwnTree } from './own-tree.ts';
import { misfitOf } from './real-fit.ts';
import { Recorder } from './recorder.ts';
import { RunClock } from './run-clock.ts';
import { awaitAllBoards, type Scene } from './scene.ts';
import { stageOf } from './stage.ts';

/** All requests are kept in memory until the final checks. */
const REQUESTS_MAX = 400_000;

export interface RunOptions extends Pick<RunHeading, 'version' | 'seed' | 'command'> {
  readonly scenario: Scenario;
  readonly boards: Pick<BoardsOptions, 'kind' | 'other' | 'real'>;
  readonly patienceMs: number;
  readonly listener: RunListener;
  /** Interrupts the run. */
  readonly signal: AbortSignal;
}

/** Throws BoardsError if the boards cannot be set up. */
export function runScenario(options: RunOptions): Promise<RunRecord> {
  return new Run(options).execute();
}

class Run {
  private readonly options: RunOptions;
  private readonly ending = new AbortController();
  private readonly clock = new RunClock(this.ending.signal);
  private readonly recorder: Recorder;
  private readonly states: BoardStates;
  private readonly votes: OverheardVote[] = [];
  private readonly endings: Scene['endings'] = [];
  private boards: Boards | null = null;
  private fullDisk: Judgement | undefined;

  constructor(options: RunOptions) {
    this.options = options;
    this.recorder = new Recorder(this.clock, (event) => options.listener.happened(event));
    this.states = new BoardStates(this.clock, this.recorder);
    setMaxListeners(0, this.ending.signal);
  }

  async execute(): Promise<RunRecord> {
    const { scenario, listener } = this.options;
    let record: RunRecord;
    try {
      const obstacle = await this.open();
      const heading = headingOf(this.options, this.boards?.all ?? []);
      listener.began(heading, () => this.recorder.moment());
      if (obstacle !== undefined) this.recorder.add({ type: 'not tried', text: obstacle });
      const judgement =
        obstacle === undefined
          ? await Promise.race([this.play().catch(abortedBy), this.interruption()])
          : { obstacle };
      record = {
        ...heading,
        ...conclude(scenario, judgement),
        durationMs: Math.ceil(this.clock.nowMs()),
        exhibits: judgement.exhibits ?? [],
        events: [...this.recorder.events].sort((a, b) => a.atMs - b.atMs),
        requests: [...this.recorder.requests, ...this.recorder.unanswered()],
      };
    } finally {
      this.ending.abort();
      await this.boards?.close();
    }
    listener.ended(record);
    return record;
  }

  /** Resolves to the reason if this kind of board does not support the scenario's layout. */
  private async open(): Promise<string | undefined> {
    const { scenario, boards } = this.options;
    if (scenario.workload.isModel) return undefined;
    try {
      this.boards = await openBoards({
        ...boards,
        layout: scenario.layout,
        onEvent: (event) => this.heard(event),
        onVote: scenario.workload.hearsVotes
          ? (vote) => this.votes.push({ ...vote, atMs: this.clock.timeOf(vote.atMs) })
          : undefined,
      });
      return undefined;
    } catch (error) {
      if (error instanceof LayoutError) return sentence(error.message);
      throw error;
    }
  }

  private heard(event: BoardEvent): void {
    this.states.heard(event);
    if (event.type !== 'ended' || event.isAsked || this.boards === null) return;
    try {
      checkDiskSpace(this.boards.all.length, 'toGoOn');
    } catch (error) {
      // A server that exits because the local disk is full does not count as a crash.
      this.fullDisk = abortedBy(error);
      return;
    }
    this.endings.push({
      ...event,
      atMs: this.clock.timeOf(event.atMs),
      log: logLines(this.boards, event.sid),
    });
  }

  private async interruption(): Promise<Judgement> {
    const { signal } = this.options;
    await this.clock.until(
      Number.POSITIVE_INFINITY,
      () =>
        signal.aborted ||
        this.fullDisk !== undefined ||
        this.recorder.requests.length > REQUESTS_MAX,
    );
    if (this.fullDisk !== undefined) return this.fullDisk;
    const tooLong =
      `A run can record at most ${figure(REQUESTS_MAX)} requests; ` +
      'shorten it, or use fewer clients.';
    return { obstacle: signal.aborted ? 'The run was interrupted.' : tooLong, isAborted: true };
  }

  private async play(): Promise<Judgement> {
    const { scenario, seed, patienceMs } = this.options;
    const { clock, recorder, states, boards, votes, endings } = this;
    const faults: Scene['faults'] = [];
    const lent = { scenario, seed, patienceMs, clock, recorder, boards, votes, faults };
    const plan = planOf(scenario.steps, boards?.all.map(({ sid }) => sid) ?? [], seed);
    if (boards === null) {
      this.enter('running');
      const model = await scenario.workload.start(stageOf({ ...lent, inject: async () => null }));
      await this.follow(plan, null, model);
      return await model.finish();
    }

    const scene: Scene = {
      scenario,
      patienceMs,
      clock,
      recorder,
      states,
      boards,
      endings,
      faults,
    };
    const director = new Director(scene, 'ask' in (this.options.boards.real?.switching ?? {}));
    const stage = stageOf({ ...lent, inject: (fault) => director.inject(fault) });
    const firstFaults = planOf(scenario.firstFaults, stage.boardIds, seed);
    director.rehearse([...firstFaults, ...plan]);
    if (director.obstacle !== undefined) return { obstacle: director.obstacle };
    const misfit = boards.kind === 'real' ? misfitOf(scenario, boards.all) : null;
    if (misfit !== null) {
      recorder.add({ type: 'not tried', text: misfit });
      return { obstacle: misfit };
    }

    this.enter('starting');
    await this.follow(firstFaults, director, null);
    await this.start(scene);
    try {
      return await this.work(scene, director, stage, plan);
    } catch (error) {
      // A server crash may be the cause of the error.
      const crash = noCrash(scene);
      const findings = crash.verdict === 'broken' ? { [Promised.noCrash]: crash } : {};
      return { ...abortedBy(error), findings };
    }
  }

  private async work(
    scene: Scene,
    director: Director,
    stage: Stage,
    plan: readonly PlannedStep[],
  ): Promise<Judgement> {
    const { scenario, boards, clock } = scene;
    const workload = await scenario.workload.start(stage).catch((error: unknown) => {
      if (!(error instanceof BoardsError) || scenario.firstFaults.length === 0) throw error;
      throw new BoardsError(
        `${sentence(error.message)} A new ensemble starts only when all its boards are online; ` +
          'move the faults under "from the start" to "steps".',
      );
    });

    this.enter('running');
    await this.follow(plan, director, workload);
    await director.repairAll();

    this.enter('settling');
    const recovered = await recovery(scene);
    const result = await workload.finish();

    this.enter('judging');
    const findings = { ...(await judgeBoards(scene, result)), [Promised.recovery]: recovered };
    if (boards.kind === 'real' && !(await resetOwnTree(boards.all, 'absent', clock.signal))) {
      stage.note(`${OWN_ZNODE} could not be removed; the next run will remove it.`);
    }
    return { ...result, findings, obstacle: director.obstacle };
  }

  private async start(scene: Scene): Promise<void> {
    const { boards, clock, states, endings, faults, patienceMs } = scene;
    await boards.start();
    for (const board of boards.all) void states.watch(board);
    let missing: number[] | undefined;
    // With faults that are active from the start, some boards may never serve.
    if (faults.length > 0) missing = [];
    else
      void awaitAllBoards(scene).then((sids) => {
        missing = sids;
      });
    await clock.until(Number.POSITIVE_INFINITY, () => missing ?? endings[0]);
    for (const { sid, log } of endings) {
      throw new BoardsError([`The server on board ${sid} did not start.`, ...log].join(' '));
    }
    for (const sid of missing ?? []) {
      const text =
        `${boardsText(missing ?? [])} did not start serving within ${duration(patienceMs)}, ` +
        'before any fault was injected; on a slow machine, increase --patience.';
      throw new BoardsError([text, ...logLines(boards, sid)].join(' '));
    }
    if (boards.kind === 'real' && !(await resetOwnTree(boards.all, 'empty', clock.signal))) {
      throw new BoardsError(`The lab could not create ${OWN_ZNODE}; the ACL of / must allow that.`);
    }
  }

  private async follow(
    plan: readonly PlannedStep[],
    director: Director | null,
    workload: RunningWorkload | null,
  ): Promise<void> {
    for (const step of plan) {
      if (director?.obstacle !== undefined) return;
      if (step.action.type === 'wait') await this.clock.pause(step.ms ?? 0);
      else if (step.action.type === 'workload') await workload?.step?.(step.action.sentence);
      else await director?.carryOut(step);
      this.clock.signal.throwIfAborted();
    }
  }

  private enter(phase: Phase): void {
    this.clock.signal.throwIfAborted();
    this.recorder.add({ type: 'phase', phase });
  }
}

/** Converts a board, client or system error into an aborted run. Rethrows programming errors. */
function abortedBy(error: unknown): Judgement {
  if (!(error instanceof BoardsError || (error instanceof Error && 'code' in error))) throw error;
  return { obstacle: sentence(error.message), isAborted: true };
}

function headingOf(
  { scenario, version, seed, command, boards: { kind } }: RunOptions,
  boards: readonly Board[],
): RunHeading {
  const { name, title, lesson, text, workload } = scenario;
  return {
    version,
    scenario: { name, title, lesson, text },
    kind: workload.isModel ? 'model' : kind,
    seed,
    command,
    startedAt: new Date().toISOString(),
    boards: boards.map(
      ({ sid, isObserver, domains: { [DOMAIN.rack]: rack, [DOMAIN.supply]: supply } }) => ({
        id: sid,
        isObserver,
        ...(rack === undefined ? {} : { rack }),
        ...(supply === undefined ? {} : { supply }),
      }),
    ),
  };
}
