/**
 * The person who changes the members of a simulated ensemble: a file for each board, and one board
 * after the other restarted with it, newcomers first and the leader last. A board that was away
 * meanwhile, or that gets an old file by mistake, comes back with another list than the rest.
 */
import type { SimEnsemble } from './ensemble.ts';
import type { SimBoard } from './world/sim-board.ts';

/** From one look at the ensemble to the next. */
const LOOK_MS = 50;
const VOTERS_MIN = 3;

export class Operator {
  /** Every list of voters that was in force, the present one last. */
  private readonly lists: (readonly number[])[];
  private readonly ensemble: SimEnsemble;
  private isChanging = false;
  private isOver = false;

  constructor(ensemble: SimEnsemble, voters: readonly number[]) {
    this.ensemble = ensemble;
    this.lists = [voters];
  }

  get list(): readonly number[] {
    return this.lists.at(-1) ?? [];
  }

  /**
   * Gives the board a vote, or takes its own. False while the last change goes on, or where fewer
   * than three voters would be left.
   */
  change(changed: number): boolean {
    const { boards, leader, log } = this.ensemble;
    const isNew = !this.list.includes(changed);
    if (this.isChanging || (!isNew && this.list.length <= VOTERS_MIN)) return false;
    const voters = boards
      .map(({ sid }) => sid)
      .filter((sid) => (sid === changed ? isNew : this.list.includes(sid)));
    this.isChanging = true;
    log.note(0, `the voters are to be ${voters.join(', ')}`);
    const rank = ({ sid }: SimBoard): number => {
      if (sid === leader?.sid) return 2;
      return sid === changed && isNew ? 0 : 1;
    };
    this.lists.push(voters);
    this.next([...boards].sort((a, b) => rank(a) - rank(b)));
    return true;
  }

  /** The board loses its power, and gets the file from `back` changes ago. */
  giveOldFile(board: SimBoard, back: number): void {
    const voters = this.lists.at(-1 - Math.min(back, this.lists.length - 1)) ?? this.list;
    this.ensemble.log.note(board.sid, `gets the voters ${voters.join(', ')}`);
    board.cutPower();
    this.ensemble.configure(board, voters);
    board.start();
  }

  giveFile(board: SimBoard): void {
    board.cutPower();
    this.ensemble.configure(board, this.list);
    board.start();
  }

  /** Every board has the present list. */
  end(): void {
    this.isOver = true;
    for (const board of this.ensemble.boards) if (board.voters !== this.list) this.giveFile(board);
  }

  private get isWell(): boolean {
    const { boards } = this.ensemble;
    const zxids = boards.map(({ peer }) => peer?.replica.tree.lastZxid ?? -1);
    return boards.every(({ isServing }) => isServing) && new Set(zxids).size === 1;
  }

  /** When all is well, the first of these is stopped and started with its new file. */
  private next([board, ...others]: readonly SimBoard[]): void {
    const { time } = this.ensemble;
    if (this.isOver) return;
    if (board === undefined) {
      this.isChanging = false;
      return;
    }
    time.at(time.nowMs + LOOK_MS, () => {
      if (this.isOver) return;
      if (!this.isWell) return this.next([board, ...others]);
      board.stop();
      this.startAgain(board, others);
    });
  }

  private startAgain(board: SimBoard, others: readonly SimBoard[]): void {
    const { time } = this.ensemble;
    time.at(time.nowMs + LOOK_MS, () => {
      if (this.isOver) return;
      if (board.peer !== null) return this.startAgain(board, others);
      this.ensemble.configure(board, this.list);
      board.start();
      this.next(others);
    });
  }
}
