/** Injects the faults of setup.ts. */
import { sidsWithRole } from '../../../node/core/zab/membership/configuration.ts';
import { type SimEnsemble, serverOf } from '../ensemble.ts';
import { injectDamage } from '../world/bit-rot.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { DamageFault } from './setup.ts';

type Undo = () => void;

export class SelfCareFaults {
  private readonly ensemble: SimEnsemble;
  private readonly undos: Undo[] = [];

  constructor(ensemble: SimEnsemble) {
    this.ensemble = ensemble;
  }

  /** Heals everything but the damage. */
  end(): void {
    for (const undo of this.undos.splice(0)) undo();
  }

  damage(board: SimBoard, fault: DamageFault, forMs: number): Undo | null {
    const { drive, hasVote } = board;
    if (fault.cutsPower) board.cutPower();
    const texts = injectDamage(drive.disk, board.config, { ...fault, isCached: board.host.isOn });
    for (const text of texts) this.ensemble.log.note(board.sid, `${text} for good`);
    const undo = (): void => void (fault.cutsPower && board.start());
    if (texts.length === 0) return fault.cutsPower ? undo : null;
    drive.damages += 1;
    // On a server without a vote, the marker would be an operator's decision to risk writes.
    const marks = fault.lure === 'initialize' && fault.cutsPower && hasVote;
    if (marks) board.markForBootstrap();
    if (fault.cutAtStep !== undefined) this.interruptRepair(board, fault, forMs, marks);
    return undo;
  }

  firewall({ sid, host }: SimBoard): Undo {
    const { network, log } = this.ensemble;
    log.note(sid, 'is behind a firewall');
    const { electionPort, quorumPort } = serverOf(sid);
    const undos = [electionPort, quorumPort].map((port) =>
      network.blockPort(host, port, 'dropped'),
    );
    this.undos.push(...undos);
    return () => {
      for (const undo of undos) undo();
    };
  }

  wipeObservers(): Undo | null {
    const { leader, boards } = this.ensemble;
    const configurations = leader?.peer?.peer.configurations;
    if (configurations == null || configurations.pending !== null) return null;
    for (const board of boards) board.cutPower();
    for (const sid of sidsWithRole(configurations.committed.servers, 'observer')) {
      this.ensemble.board(sid).replaceCard(null);
      this.ensemble.board(sid).start();
    }
    return () => {
      for (const board of boards) board.start();
    };
  }

  private interruptRepair(
    board: SimBoard,
    fault: DamageFault,
    forMs: number,
    marks: boolean,
  ): void {
    const { time, log } = this.ensemble;
    const { drive, config } = board;
    const restoreFile = (): void => {
      board.cutPower();
      board.config = config;
    };
    let stepsLeft = fault.cutAtStep ?? 0;
    drive.losesPowerAt = (operation) => {
      // A serving server writes all the time, so count only the changes to its directories.
      const isRoutine = board.isServing && (operation === 'write' || operation === 'datasync');
      const isRepairing = fault.cutsPower || board.peer?.dataStatus.state !== 'intact';
      if (isRoutine || !isRepairing || stepsLeft-- > 0) return false;
      log.note(board.sid, `is interrupted in a ${board.isServing ? 'rewrite' : 'repair'}`);
      time.at(time.nowMs, () => {
        board.cutPower();
        if (marks) board.markForBootstrap();
        if (fault.lure !== 'one-server file') return;
        this.ensemble.writeServers(board, [serverOf(board.sid)]);
        this.undos.push(restoreFile);
      });
      time.at(time.nowMs + forMs, () => board.start());
      return true;
    };
  }
}
