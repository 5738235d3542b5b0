/**
 * The `election` workload: sets up the textbook case, in which board 1 has logged six transactions
 * and the other boards five, and then triggers an election.
 */
import { counterOf } from '../../../core/zxid.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { awaitState, queryZxid, stateOf, waitFor } from './board-waits.ts';
import { CourseClient } from './course-client.ts';
import {
  checkVoteChanges,
  checkWinner,
  createElectionDiagram,
  type ElectionRecord,
} from './votes.ts';

const BEST_WINS = 'the newest history among the voters wins';
const VOTES_ONLY_IMPROVE = 'a board changes its vote only for a better one';
const NONE_LOST = 'the last acknowledged write is not lost';

const MAKE_LEADER = 'make board 1 the leader';
const ELECT = 'put the leader one write ahead, and hold an election';

const ZNODE = '/counter';
const SHARED_TXN_COUNT = 5;

export const ELECTION: Workload = {
  name: 'election',
  capturesVotes: true,
  localOnlyReason: 'captures election messages',
  guarantees: [BEST_WINS, VOTES_ONLY_IMPROVE, NONE_LOST],
  steps: [MAKE_LEADER, ELECT],
  writesRarely: true,
  // `makeLeader` needs an odd number of voters, so that a minority plus one board is a majority.
  checkBoards: (boards) =>
    boards.length > 1 && boards.length % 2 === 1 && !boards.some(({ isObserver }) => isObserver)
      ? null
      : '3, 5, 7 or 9 boards, and no observers',
  async start(context) {
    const driver = new ElectionDriver(context);
    await driver.client.create(ZNODE, '0');
    let election: ElectionRecord | null = null;
    return {
      async step(sentence) {
        if (sentence === MAKE_LEADER) await driver.makeLeader(1);
        else election = await driver.elect();
      },
      async finish() {
        const finalValue = Number(await driver.client.readLatest(ZNODE));
        const notChecked = untestedFinding(`Only the election in the step "${ELECT}" is checked.`);
        const findings = {
          [BEST_WINS]: election === null ? notChecked : checkWinner(election),
          [VOTES_ONLY_IMPROVE]: election === null ? notChecked : checkVoteChanges(election),
          [NONE_LOST]: checkCounter(driver.acknowledged, finalValue),
        };
        return { findings, exhibits: election === null ? [] : [createElectionDiagram(election)] };
      },
    };
  },
};

/** `finalValue` may exceed `acknowledged`: the last, unacknowledged write may have committed. */
export function checkCounter(acknowledged: number, finalValue: number): Finding {
  const evidence =
    `${ZNODE} was acknowledged up to ${acknowledged}, and its final value is ` + `${finalValue}.`;
  const violations = finalValue >= acknowledged ? [] : [evidence];
  return { ...createFinding(acknowledged, violations, evidence), isAboutLoss: true };
}

class ElectionDriver {
  client: CourseClient;
  acknowledged = 0;
  private readonly context: WorkloadContext;

  constructor(context: WorkloadContext) {
    this.context = context;
    this.client = new CourseClient(context, 'client', [1]);
  }

  /**
   * Gets `board` elected. A minority is stopped and misses a write. Then only `board` and that
   * minority run, so `board` has the newest history in the only possible quorum.
   */
  async makeLeader(board: number): Promise<void> {
    const { context } = this;
    if ((await this.awaitStableLeader()) === board) return;
    context.note(`To prepare the election, two restarts make board ${board} the leader`);
    const others = context.boardIds.filter((sid) => sid !== board);
    const laggingSids = others.splice(0, Math.floor(others.length / 2));
    const startLagging = await context.inject({ kind: 'stop', sids: laggingSids });
    await this.incrementCounter();
    const startOthers = await context.inject({ kind: 'kill', sids: others });
    // The stop may have made `board` the leader, which must not be mistaken for the coming win.
    if (startOthers !== null) await awaitState(context, [board], 'looking');
    await startLagging?.();
    await awaitState(context, [board], 'leading');
    await startOthers?.();
  }

  async elect(): Promise<ElectionRecord | null> {
    const { context } = this;
    const boards = context.boardIds;
    const leaderSid = await this.awaitStableLeader();
    // The read reconnects the client, so that it can close its session. Otherwise the session would
    // expire later and log an extra transaction.
    await this.client.readLatest(ZNODE);
    await this.client.close();
    this.client = new CourseClient(context, 'client', [leaderSid]);
    let zxid = await this.incrementCounter();
    while (counterOf(zxid) < SHARED_TXN_COUNT) zxid = await this.incrementCounter();
    for (const board of boards) {
      await waitFor(context, `board ${board} to catch up`, async () => {
        return (await queryZxid(context, board)) >= zxid;
      });
    }
    const heal = await context.inject({ kind: 'partition', groups: boards.map((sid) => [sid]) });
    if (heal === null) return null;
    context.note(`Board ${leaderSid} logs one more write, which does not reach the other boards`);
    const next = String(this.acknowledged + 1);
    const unreplicatedWrite = this.client.attempt('write', (zk) => zk.setData(ZNODE, next));
    const [election] = await Promise.all([this.healAndElect(heal), unreplicatedWrite]);
    return election;
  }

  private async healAndElect(heal: () => Promise<void>): Promise<ElectionRecord> {
    const { context } = this;
    const boards = context.boardIds;
    await awaitState(context, boards, 'looking');
    const startMs = context.nowMs();
    await heal();
    const leader = await this.awaitStableLeader();
    const received = context.votes.filter(({ atMs }) => atMs >= startMs);
    return { boards, leader, received: received.sort((a, b) => a.atMs - b.atMs) };
  }

  /** Writes the next number, and resolves to the zxid of that write. */
  private async incrementCounter(): Promise<number> {
    const next = String(this.acknowledged + 1);
    const { mzxid } = await this.client.retry('write', (zk) => zk.setData(ZNODE, next));
    this.acknowledged += 1;
    return mzxid;
  }

  private awaitStableLeader(): Promise<number> {
    const { context } = this;
    return waitFor(context, 'all boards to follow one leader', () => {
      const [first, ...rest] = context.boardIds.filter((board) => {
        return !['following', 'observing'].includes(stateOf(context, board) ?? '');
      });
      return rest.length === 0 && stateOf(context, first) === 'leading' && first;
    });
  }
}
