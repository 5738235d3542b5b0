/**
 * The `election` workload: sets up the textbook case, in which board 1 has logged six transactions
 * and the other boards five, and then triggers an election.
 */
import { counterOf } from '../../core/zxid.ts';
import { findingOf, notTried } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { awaitState, stateOf, waitFor, zxidOf } from './board-waits.ts';
import { CourseClient } from './course-client.ts';
import { type Ballot, checkVoteChanges, checkWinner, diagramOf } from './votes.ts';

const BEST_WINS = 'the newest history among the voters wins';
const ONLY_BETTER = 'a board changes its vote only for a better one';
const NONE_LOST = 'the last acknowledged write is not lost';

const MAKE_LEADER = 'make board 1 the leader';
const ELECT = 'put the leader one write ahead, and hold an election';

const ZNODE = '/counter';
const COMMON_COUNTER = 5;

export const ELECTION: Workload = {
  name: 'election',
  capturesVotes: true,
  localOnly: 'captures election messages',
  guarantees: [BEST_WINS, ONLY_BETTER, NONE_LOST],
  steps: [MAKE_LEADER, ELECT],
  writesRarely: true,
  // `makeLeader` needs a minority that is exactly one board short of a majority.
  needs: (boards) =>
    boards.length > 1 && boards.length % 2 === 1 && !boards.some(({ isObserver }) => isObserver)
      ? null
      : '3, 5, 7 or 9 boards, and no observers',
  async start(context) {
    const script = new Script(context);
    await script.client.create(ZNODE, '0');
    let ballot: Ballot | null = null;
    return {
      async step(sentence) {
        if (sentence === MAKE_LEADER) await script.makeLeader(1);
        else ballot = await script.elect();
      },
      async finish() {
        const found = Number(await script.client.latest(ZNODE));
        const notChecked = notTried(`Only the election in the step "${ELECT}" is checked.`);
        const findings = {
          [BEST_WINS]: ballot === null ? notChecked : checkWinner(ballot),
          [ONLY_BETTER]: ballot === null ? notChecked : checkVoteChanges(ballot),
          [NONE_LOST]: checkCounter(script.acknowledged, found),
        };
        return { findings, exhibits: ballot === null ? [] : [diagramOf(ballot)] };
      },
    };
  },
};

/** The counter may be ahead, because the unacknowledged last write may have been committed. */
export function checkCounter(acknowledged: number, found: number): Finding {
  const fact = `${ZNODE} was acknowledged up to ${acknowledged}, and its final value is ${found}.`;
  const violations = found >= acknowledged ? [] : [fact];
  return { ...findingOf(acknowledged, violations, fact), isAboutLoss: true };
}

class Script {
  client: CourseClient;
  acknowledged = 0;
  private readonly context: WorkloadContext;

  constructor(context: WorkloadContext) {
    this.context = context;
    this.client = new CourseClient(context, 'client', [1]);
  }

  /** Makes a minority miss a write, then leaves it alone with `board`, which has that write. */
  async makeLeader(board: number): Promise<void> {
    const { context } = this;
    if ((await this.settledLeader()) === board) return;
    context.note(`To prepare the election, two restarts make board ${board} the leader`);
    const others = context.boardIds.filter((sid) => sid !== board);
    const behind = others.splice(0, Math.floor(others.length / 2));
    const startBehind = await context.inject({ kind: 'stop', sids: behind });
    await this.count();
    const startOthers = await context.inject({ kind: 'kill', sids: others });
    await startBehind?.();
    await awaitState(context, [board], 'leading');
    await startOthers?.();
  }

  async elect(): Promise<Ballot | null> {
    const { context } = this;
    const boards = context.boardIds;
    const ahead = await this.settledLeader();
    await this.client.close();
    this.client = new CourseClient(context, 'client', [ahead]);
    let zxid = await this.count();
    while (counterOf(zxid) < COMMON_COUNTER) zxid = await this.count();
    for (const board of boards) {
      await waitFor(context, `board ${board} to catch up`, async () => {
        return (await zxidOf(context, board)) >= zxid;
      });
    }
    const heal = await context.inject({ kind: 'partition', groups: boards.map((sid) => [sid]) });
    if (heal === null) return null;
    context.note(`Board ${ahead} logs one more write, which does not reach the other boards`);
    const next = String(this.acknowledged + 1);
    const lone = this.client.attempt('write', (zk) => zk.setData(ZNODE, next));
    const [ballot] = await Promise.all([this.meet(heal), lone]);
    return ballot;
  }

  private async meet(heal: () => Promise<void>): Promise<Ballot> {
    const { context } = this;
    const boards = context.boardIds;
    await awaitState(context, boards, 'looking');
    const beganMs = context.nowMs();
    await heal();
    const leader = await this.settledLeader();
    const received = context.votes.filter(({ atMs }) => atMs >= beganMs);
    return { boards, leader, received: received.sort((a, b) => a.atMs - b.atMs) };
  }

  /** Writes the next number, and resolves to the zxid of that write. */
  private async count(): Promise<number> {
    const next = String(this.acknowledged + 1);
    const { mzxid } = await this.client.retry('write', (zk) => zk.setData(ZNODE, next));
    this.acknowledged += 1;
    return mzxid;
  }

  private settledLeader(): Promise<number> {
    const { context } = this;
    return waitFor(context, 'all boards to follow one leader', () => {
      const [first, ...more] = context.boardIds.filter((board) => {
        return !['following', 'observing'].includes(stateOf(context, board) ?? '');
      });
      return more.length === 0 && stateOf(context, first) === 'leading' && first;
    });
  }
}
