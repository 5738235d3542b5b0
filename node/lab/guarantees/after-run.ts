/** Guarantees that are checked after the last repair, from the boards' trees, journals and logs. */
import type { DataAndStat } from '../../client/zookeeper-client.ts';
import { formatZxid } from '../../core/zxid.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import type { Journal } from '../boards/boards.ts';
import type { FaultKind } from '../boards/faults.ts';
import { checkJournalsAgree, committedIn } from '../checkers/journals.ts';
import type { Finding } from '../record.ts';
import { BOARD_STATE_LABELS, counted, formatElapsed, formatRunTime } from '../report/format.ts';
import { exitText } from '../run/board-states.ts';
import { boardsText } from '../run/fault-text.ts';
import { LAB_ZNODE, opensSession, readTree, type Znodes } from '../run/lab-tree.ts';
import { awaitAllBoards, type RunState } from '../run/run-state.ts';
import type { FinalState, WorkloadResult } from '../workload.ts';
import { Guarantee } from './catalog.ts';
import { checkFaultGuarantees } from './during-faults.ts';
import { broken, held, logLines, notTried, violationOf } from './findings.ts';

const READINGS_MAX = 3;

/** The exit codes that are expected for each fault. */
const EXPECTED_EXITS: Partial<Record<FaultKind, readonly (number | string)[]>> = {
  heat: [ExitCode.failStop],
  readOnlyCard: [
    ExitCode.journalIo,
    ExitCode.snapshotIo,
    ExitCode.dataDir,
    ExitCode.cardFailed,
    ExitCode.failStop,
  ],
};

/** Waits until all boards serve again. */
export async function recovery(run: RunState): Promise<Finding> {
  const { clock, states, boards, faults, waitTimeoutMs } = run;
  const missing = await awaitAllBoards(run);
  if (missing.length > 0) {
    const late = missing.map((sid) => `board ${sid} ${BOARD_STATE_LABELS[states.stateOf(sid)]}`);
    return broken(
      [
        `${formatElapsed(waitTimeoutMs)} after the last repair, ${late.join(', ')}`,
        ...missing.flatMap((sid) => logLines(boards, sid)),
      ],
      clock.nowMs(),
    );
  }
  // A leader that has not noticed the loss of its followers still reports itself as leader.
  for (const board of boards.all) {
    if (await clock.until(waitTimeoutMs, () => opensSession(board, clock.signal))) continue;
    const claim =
      `board ${board.sid} reports that it ` + `${BOARD_STATE_LABELS[states.stateOf(board.sid)]}`;
    const text =
      `${claim}, but did not open a client session within ` + `${formatElapsed(waitTimeoutMs)}`;
    return broken([text, ...logLines(boards, board.sid)], clock.nowMs());
  }
  return faults.length === 0
    ? notTried('no fault was injected')
    : held(`all boards were serving again at ${formatRunTime(clock.nowMs())}`);
}

/** Call after the clients have stopped. Kills the servers that the lab started. */
export async function checkBoardGuarantees(
  run: RunState,
  result: WorkloadResult,
): Promise<Record<string, Finding>> {
  const { boards, states, scenario } = run;
  const trees = await treesOf(run);
  const sinceMs = run.clock.nowMs();
  const leader = await run.clock.until(trees.size > 0 ? run.waitTimeoutMs : 0, () =>
    states.leader(sinceMs),
  );
  const last = states.lastZxid();
  run.clock.signal.throwIfAborted();
  states.freeze();

  const journals = new Map<number, Journal>();
  let reason =
    leader === null
      ? 'there was no leader at the end, so the committed transactions are unknown'
      : 'no journal contains all transactions; the lab reads a journal only from its last ' +
        'snapshot, so try a shorter run';
  for (const [sid, journal] of await boards.journals()) {
    if ('reason' in journal) reason = journal.reason;
    // A board that has not rejoined may legitimately hold uncommitted proposals.
    else if (trees.has(sid)) journals.set(sid, journal.value);
  }
  const leaderFirst = [...journals].sort(([a], [b]) => Number(b === leader) - Number(a === leader));
  const candidates = leaderFirst.map(([, journal]) => journal);
  const value = leader === null ? null : committedIn(candidates, last);
  const finalState: FinalState = {
    trees,
    committed: value === null ? { reason } : { value },
    isPicketOnly:
      boards.kind !== 'real' && !scenario.layout.boards.some(({ program }) => program === 'apache'),
  };
  const own = { ...result.findings, ...result.checkFinalState?.(finalState) };
  const loss = Object.values(own).find(({ isAboutLoss }) => isAboutLoss);
  return {
    ...checkFaultGuarantees(run),
    [Guarantee.sameData]:
      violationOf(() => checkJournalsAgree(journals, last)) ?? sameData(run, trees, journals.size),
    [Guarantee.noCrash]: noCrash(run, result.corrupted),
    [Guarantee.powerCut]: powerCut(run, loss),
    ...withCaveats(run, own),
  };
}

/** Rereads trees that differ, because an abandoned write may commit between two reads. */
async function treesOf({ boards, states, clock }: RunState): Promise<FinalState['trees']> {
  const root = boards.kind === 'real' ? LAB_ZNODE : '/';
  for (let reading = 1; ; reading += 1) {
    clock.signal.throwIfAborted();
    const serving = boards.all.filter(({ sid }) => states.serves(sid));
    const read = await Promise.all(serving.map((board) => readTree(board, root, clock.signal)));
    const trees = new Map(
      serving.flatMap(({ sid }, index): [number, Znodes][] =>
        read[index] ? [[sid, read[index]]] : [],
      ),
    );
    const isConsistent = trees.size === boards.all.length && differencesOf(trees).length === 0;
    if (isConsistent || reading === READINGS_MAX) return trees;
    await clock.pause(500);
  }
}

function sameData({ boards }: RunState, trees: FinalState['trees'], journals: number): Finding {
  const differences = differencesOf(trees);
  if (differences.length > 0) return broken(differences);
  const unread = boards.all.map(({ sid }) => sid).filter((sid) => !trees.has(sid));
  if (unread.length > 0) return notTried(`the tree of ${boardsText(unread)} could not be read`);
  const [size = 0] = [...trees.values()].map((tree) => tree.size);
  if (trees.size < 2 || size < 2) return notTried('there was nothing to compare');
  return held(
    `${counted(size, 'znode')} are identical on ` +
      `${counted(trees.size, 'board')}${journals > 1 ? `, and ${journals} journals agree` : ''}`,
  );
}

/** Ignores ephemeral znodes, because their sessions may expire while the boards are read. */
export function differencesOf(trees: FinalState['trees']): string[] {
  const lasting = [...trees.values()].flatMap((tree) =>
    [...tree].filter(([, { stat }]) => stat.ephemeralOwner.isNone),
  );
  return [...new Set(lasting.map(([path]) => path))].flatMap((path) => {
    const states = [...trees].map(([sid, tree]) => ({ sid, text: znodeText(tree.get(path)) }));
    const [first] = states;
    const other = states.find(({ text }) => text !== first?.text);
    return first && other
      ? [`${path} is ${first.text} on board ${first.sid}, but ${other.text} on board ${other.sid}`]
      : [];
  });
}

function znodeText(znode: DataAndStat | undefined): string {
  if (znode === undefined) return 'missing';
  return (
    `${JSON.stringify(znode.data?.toString('latin1') ?? '')} (version ` +
    `${znode.stat.version}, zxid ${formatZxid(znode.stat.mzxid)})`
  );
}

export function noCrash(
  { boards, exits, faults }: RunState,
  corrupted: readonly number[] = [],
): Finding {
  if (boards.kind === 'real') return notTried('the lab cannot see processes on real boards');
  const crash = exits.find(
    ({ sid, how, atMs }) =>
      !(how === ExitCode.diverged && corrupted.includes(sid)) &&
      !faults.some(
        ({ fault, sids, requestedMs }) =>
          sids.includes(sid) && requestedMs <= atMs && EXPECTED_EXITS[fault.kind]?.includes(how),
      ),
  );
  if (crash !== undefined)
    return broken(
      [
        `the server on board ${crash.sid} exited unexpectedly with ${exitText(crash.how)}`,
        ...crash.log,
      ],
      crash.atMs,
    );
  const stops = new Set(
    exits.map(({ sid, how }) => `board ${sid} halted as expected for its fault (${exitText(how)})`),
  );
  return stops.size === 0 ? held('no server exited unless the lab stopped it') : held(...stops);
}

function powerCut({ faults }: RunState, loss: Finding | undefined): Finding {
  const cuts = faults.filter(({ fault }) => fault.kind === 'power');
  if (cuts.length === 0) return notTried('no board was unplugged');
  if (loss === undefined) return notTried('this workload does not check for lost writes');
  if (loss.verdict !== 'held') return { ...loss, isAboutLoss: false };
  const caveat = cuts.find((cut) => cut.caveat !== undefined)?.caveat;
  return caveat === undefined
    ? held(`no acknowledged write is missing after ${counted(cuts.length, 'power cut')}`)
    : notTried(caveat);
}

/** Adds the limits of emulated power cuts to every finding that reports no data loss. */
function withCaveats(
  { faults }: RunState,
  findings: Record<string, Finding>,
): Record<string, Finding> {
  const caveats = new Set(
    faults.flatMap(({ fault, caveat }) => (fault.kind === 'power' && caveat) || []),
  );
  return Object.fromEntries(
    Object.entries(findings).map(([promise, found]) => [
      promise,
      found.isAboutLoss && found.verdict === 'held'
        ? { ...found, evidence: [...found.evidence, ...caveats] }
        : found,
    ]),
  );
}
