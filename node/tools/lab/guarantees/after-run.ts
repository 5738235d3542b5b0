/** Guarantees checked once all faults are repaired, from the boards' trees, journals and logs. */
import { createHash } from 'node:crypto';
import type { DataAndStat } from '../../../client/session/zookeeper-client.ts';
import { pluralize } from '../../../core/quantities.ts';
import { formatZxid } from '../../../core/zxid.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { Journal } from '../boards/boards.ts';
import type { FaultKind } from '../boards/faults.ts';
import { checkJournalsAgree, findCommitted } from '../checkers/journals.ts';
import type { Finding } from '../record.ts';
import { BOARD_STATE_LABELS, formatElapsed, formatRunTime } from '../report/format.ts';
import { exitText } from '../run/board-states.ts';
import { boardsText } from '../run/fault-text.ts';
import { canOpenSession, LAB_ZNODE, readTree, type Znodes } from '../run/lab-tree.ts';
import { awaitAllBoards, type RunState } from '../run/run-state.ts';
import type { FinalState, WorkloadResult } from '../workload.ts';
import { Guarantee } from './catalog.ts';
import { checkFaultGuarantees } from './during-faults.ts';
import {
  brokenFinding,
  catchViolation,
  heldFinding,
  logLines,
  untestedFinding,
} from './findings.ts';

const READ_ATTEMPTS_MAX = 3;
const QUOTED_BYTES_MAX = 1000;

/** The exit codes that are expected for each fault. */
const EXPECTED_EXITS: Partial<Record<FaultKind, readonly (number | string)[]>> = {
  damage: [ExitCode.journalDamaged],
  heat: [ExitCode.failStop],
  readOnlyCard: [
    ExitCode.journalIo,
    ExitCode.snapshotIo,
    ExitCode.dataDir,
    ExitCode.cardFailed,
    ExitCode.failStop,
  ],
};

/** Waits until all boards serve again, except those that someone else has left offline. */
export async function checkRecovery(run: RunState): Promise<Finding> {
  const { clock, states, boards, faults, outages, waitTimeoutMs } = run;
  const isExempt = (sid: number): boolean =>
    outages.isMajorityOffline || outages.offline.includes(sid);
  const missing = await awaitAllBoards(run, isExempt);
  if (missing.length > 0) {
    const texts = missing.map((sid) => `board ${sid} ${BOARD_STATE_LABELS[states.stateOf(sid)]}`);
    return brokenFinding(
      [
        `${formatElapsed(waitTimeoutMs)} after the last repair, ${texts.join(', ')}`,
        ...missing.flatMap((sid) => logLines(boards, sid)),
      ],
      clock.nowMs(),
    );
  }
  // Also open a session: a leader still claims to lead until it notices its followers are gone.
  for (const board of boards.all) {
    const isDone = (): true | Promise<true | null> =>
      isExempt(board.sid) || canOpenSession(board, clock.signal);
    if ((await clock.until(waitTimeoutMs, isDone)) || isExempt(board.sid)) continue;
    const claim =
      `board ${board.sid} reports that it ` + `${BOARD_STATE_LABELS[states.stateOf(board.sid)]}`;
    const text =
      `${claim}, but did not open a client session within ` + `${formatElapsed(waitTimeoutMs)}`;
    return brokenFinding([text, ...logLines(boards, board.sid)], clock.nowMs());
  }
  if (outages.offline.length > 0)
    return untestedFinding(
      `the run ended without ${boardsText(outages.offline)}`,
      outages.isMajorityOffline
        ? 'the others cannot serve without a majority'
        : 'all other boards were serving',
    );
  return faults.length + outages.periods.length === 0
    ? untestedFinding('no fault was injected or observed')
    : heldFinding(`all boards were serving again at ${formatRunTime(clock.nowMs())}`);
}

/** Call after the clients have stopped. Kills the servers that the lab started. */
export async function checkBoardGuarantees(
  run: RunState,
  result: WorkloadResult,
): Promise<Record<string, Finding>> {
  const { boards, states, scenario } = run;
  const trees = await readTrees(run);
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
    // Skip boards that have not rejoined, which may legitimately hold uncommitted proposals.
    else if (trees.has(sid)) journals.set(sid, journal.value);
  }
  const leaderFirst = [...journals].sort(([a], [b]) => Number(b === leader) - Number(a === leader));
  const candidates = leaderFirst.map(([, journal]) => journal);
  const value = leader === null ? null : findCommitted(candidates, last);
  const finalState: FinalState = {
    trees,
    committed: value === null ? { reason } : { value },
    isPicketOnly:
      boards.kind !== 'real' && !scenario.layout.boards.some(({ program }) => program === 'apache'),
  };
  const workloadFindings = { ...result.findings, ...result.checkFinalState?.(finalState) };
  const loss = Object.values(workloadFindings).find(({ isAboutLoss }) => isAboutLoss);
  return {
    ...checkFaultGuarantees(run),
    [Guarantee.sameData]:
      catchViolation(() => checkJournalsAgree(journals, last)) ??
      checkTrees(run, trees, journals.size),
    [Guarantee.noCrash]: checkNoCrash(run, result.corrupted),
    [Guarantee.powerCut]: checkPowerCut(run, loss),
    ...addCaveats(run, workloadFindings),
  };
}

/** Rereads trees that differ, because a write still in flight may commit between two reads. */
async function readTrees({
  boards,
  states,
  clock,
  outages,
}: RunState): Promise<FinalState['trees']> {
  const root = boards.kind === 'real' ? LAB_ZNODE : '/';
  for (let attempt = 1; ; attempt += 1) {
    clock.signal.throwIfAborted();
    if (outages.isMajorityOffline) return new Map();
    const serving = boards.all.filter(({ sid }) => states.isServing(sid));
    const read = await Promise.all(serving.map((board) => readTree(board, root, clock.signal)));
    const trees = new Map(
      serving.flatMap(({ sid }, index): [number, Znodes][] =>
        read[index] ? [[sid, read[index]]] : [],
      ),
    );
    const isConsistent =
      trees.size >= boards.all.length - outages.offline.length &&
      findTreeDifferences(trees).length === 0;
    if (isConsistent || attempt === READ_ATTEMPTS_MAX) return trees;
    await clock.sleep(500);
  }
}

function checkTrees(
  { boards }: RunState,
  trees: FinalState['trees'],
  journalCount: number,
): Finding {
  const differences = findTreeDifferences(trees);
  if (differences.length > 0) return brokenFinding(differences);
  const unread = boards.all.map(({ sid }) => sid).filter((sid) => !trees.has(sid));
  if (unread.length > 0)
    return untestedFinding(`the tree of ${boardsText(unread)} could not be read`);
  const [size = 0] = [...trees.values()].map((tree) => tree.size);
  if (trees.size < 2 || size < 2) return untestedFinding('there was nothing to compare');
  return heldFinding(
    `${pluralize(size, 'znode')} are identical on ` +
      pluralize(trees.size, 'board') +
      (journalCount > 1 ? `, and ${journalCount} journals agree` : ''),
  );
}

/** Ignores ephemeral znodes, because their sessions may expire while the boards are read. */
export function findTreeDifferences(trees: FinalState['trees']): string[] {
  const persistentZnodes = [...trees.values()].flatMap((tree) =>
    [...tree].filter(([, { stat }]) => stat.ephemeralOwner.isNone),
  );
  return [...new Set(persistentZnodes.map(([path]) => path))].flatMap((path) => {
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
  const { data, stat } = znode;
  const value =
    data !== null && data.length > QUOTED_BYTES_MAX
      ? `a value with SHA-256 ${createHash('sha256').update(data).digest('hex')}`
      : JSON.stringify(data?.toString('latin1') ?? '');
  return `${value} (version ${stat.version}, zxid ${formatZxid(stat.mzxid)})`;
}

export function checkNoCrash(
  { scenario, boards, exits, faults }: RunState,
  corrupted: readonly number[] = [],
): Finding {
  if (boards.kind === 'real') return untestedFinding('the lab cannot see processes on real boards');
  const crash = exits.find(
    ({ sid, how, atMs }) =>
      !(how === ExitCode.diverged && corrupted.includes(sid)) &&
      !faults.some(
        ({ fault, sids, requestedMs }) =>
          sids.includes(sid) && requestedMs <= atMs && EXPECTED_EXITS[fault.kind]?.includes(how),
      ),
  );
  if (crash !== undefined)
    return brokenFinding(
      [
        `the server on board ${crash.sid} exited unexpectedly with ${exitText(crash.how)}`,
        ...crash.log,
      ],
      crash.atMs,
    );
  const expectedHalts = new Set(
    exits.map(({ sid, how }) => `board ${sid} halted as expected for its fault (${exitText(how)})`),
  );
  return expectedHalts.size === 0
    ? heldFinding(
        `no server exited unless ${scenario.isOpenEnded ? 'someone' : 'the lab'} stopped it`,
      )
    : heldFinding(...expectedHalts);
}

function checkPowerCut({ faults }: RunState, loss: Finding | undefined): Finding {
  const cuts = faults.filter(({ fault }) => fault.kind === 'power');
  if (cuts.length === 0) return untestedFinding('no step unplugged a board');
  if (loss === undefined) return untestedFinding('this workload does not check for lost writes');
  if (loss.verdict !== 'held') return { ...loss, isAboutLoss: false };
  const caveat = cuts.find((cut) => cut.caveat !== undefined)?.caveat;
  return caveat === undefined
    ? heldFinding(`no acknowledged write is missing after ${pluralize(cuts.length, 'power cut')}`)
    : untestedFinding(caveat);
}

/** Adds the limitations of emulated power cuts to every finding that says no data was lost. */
function addCaveats(
  { faults }: RunState,
  findings: Record<string, Finding>,
): Record<string, Finding> {
  const caveats = new Set(
    faults.flatMap(({ fault, caveat }) => (fault.kind === 'power' && caveat) || []),
  );
  return Object.fromEntries(
    Object.entries(findings).map(([guarantee, finding]) => [
      guarantee,
      finding.isAboutLoss && finding.verdict === 'held'
        ? { ...finding, evidence: [...finding.evidence, ...caveats] }
        : finding,
    ]),
  );
}
