/**
 * A simulated operator who changes the membership with a rolling restart: each board gets a new
 * zoo.cfg, new voters first and the leader last. A board that was offline, or that gets an old file
 * by mistake, restarts with a different voter list than the rest.
 */
import type { FaultableEnsemble } from './link-faults.ts';
import type { SimBoard } from './world/sim-board.ts';

const POLL_MS = 50;
const VOTERS_MIN = 3;

export class Operator {
  /** The history of voter lists; the last is current. */
  private readonly lists: (readonly number[])[];
  private readonly ensemble: FaultableEnsemble;
  private isChanging = false;
  private isStopped = false;

  constructor(ensemble: FaultableEnsemble, voters: readonly number[]) {
    this.ensemble = ensemble;
    this.lists = [voters];
  }

  get list(): readonly number[] {
    return this.lists.at(-1) ?? [];
  }

  /**
   * Toggles a board between voter and observer. Returns false if a change is in progress, or if
   * fewer than three voters would remain.
   */
  toggleVoter(changedSid: number): boolean {
    const { boards, leader, log } = this.ensemble;
    const isNew = !this.list.includes(changedSid);
    if (this.isChanging || (!isNew && this.list.length <= VOTERS_MIN)) return false;
    const voters = boards
      .map(({ sid }) => sid)
      .filter((sid) => (sid === changedSid ? isNew : this.list.includes(sid)));
    this.isChanging = true;
    log.note(0, `changing the voters to ${voters.join(', ')}`);
    const rank = ({ sid }: SimBoard): number => {
      if (sid === leader?.sid) return 2;
      return sid === changedSid && isNew ? 0 : 1;
    };
    this.lists.push(voters);
    this.restartNext([...boards].sort((a, b) => rank(a) - rank(b)));
    return true;
  }

  /** Power-cycles the board with the zoo.cfg from `changesAgo` changes ago. */
  installOldConfig(board: SimBoard, changesAgo: number): void {
    const voters = this.lists.at(-1 - Math.min(changesAgo, this.lists.length - 1)) ?? this.list;
    this.ensemble.log.note(board.sid, `gets the voters ${voters.join(', ')}`);
    board.cutPower();
    this.ensemble.configure(board, voters);
    board.start();
  }

  installCurrentConfig(board: SimBoard): void {
    board.cutPower();
    this.ensemble.configure(board, this.list);
    board.start();
  }

  /** Gives every board the current list. */
  end(): void {
    this.isStopped = true;
    for (const board of this.ensemble.boards)
      if (board.voters !== this.list) this.installCurrentConfig(board);
  }

  private get isHealthy(): boolean {
    const { boards } = this.ensemble;
    const zxids = boards.map(({ peer }) => peer?.replica.tree.lastZxid ?? -1);
    return boards.every(({ isServing }) => isServing) && new Set(zxids).size === 1;
  }

  /** Once the ensemble is healthy, restarts the first of these boards with its new file. */
  private restartNext([board, ...others]: readonly SimBoard[]): void {
    const { time } = this.ensemble;
    if (this.isStopped) return;
    if (board === undefined) {
      this.isChanging = false;
      return;
    }
    time.at(time.nowMs + POLL_MS, () => {
      if (this.isStopped) return;
      if (!this.isHealthy) return this.restartNext([board, ...others]);
      board.stop();
      this.startWhenStopped(board, others);
    });
  }

  private startWhenStopped(board: SimBoard, others: readonly SimBoard[]): void {
    const { time } = this.ensemble;
    time.at(time.nowMs + POLL_MS, () => {
      if (this.isStopped) return;
      if (board.peer !== null) return this.startWhenStopped(board, others);
      this.ensemble.configure(board, this.list);
      board.start();
      this.restartNext(others);
    });
  }
}
