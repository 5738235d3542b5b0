/**
 * At the moment in which a client is told of a write, a quorum has it on the medium: if the power
 * of all boards went now, and with it all that no flush has covered, that many would still recover
 * it. It is looked up with the product's own reader, so only for some of the acknowledgements.
 */
import path from 'node:path';
import { quorumVerifierOf } from '../../../node/config/config-text.ts';
import { InvariantError } from '../../../node/core/invariant.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { epochOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { isWrite } from '../../../node/lab/checkers/attribution.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Operation } from '../../../node/lab/clients/history.ts';
import { readJournal } from '../../../node/log/journal/journal-reader.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'durable when acknowledged';
/** From one look to the next, at the least. */
const PAUSE_MS = 2500;

export class AckedDurable implements Checker {
  private readonly scene: Scene;
  private readonly pauseMs: number;
  private dueMs = 0;
  /** By epoch, the voters in the zoo.cfg of its leader. */
  private readonly voters = new Map<number, readonly number[]>();

  constructor(scene: Scene, pauseMs = PAUSE_MS) {
    this.scene = scene;
    this.pauseMs = pauseMs;
  }

  zabStepped({ config }: SimBoard, _input: Input, outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (output.type !== 'role' || output.role !== 'leading') continue;
      this.voters.set(output.epoch, [...quorumVerifierOf(config).participants]);
    }
  }

  replied(operation: Operation): void {
    const { outcome } = operation;
    if (!isWrite(operation) || (outcome.type !== 'ok' && outcome.type !== 'error')) return;
    const { ensemble } = this.scene;
    if (ensemble.time.nowMs < this.dueMs) return;
    this.dueMs = ensemble.time.nowMs + this.pauseMs;
    // The leader that proposed the write has committed it, or a later one.
    const since = [...this.voters].filter(([epoch]) => epoch >= epochOf(outcome.zxid));
    const lists = since.map(([, voters]) => voters);
    const holders: SimBoard[] = [];
    for (const board of ensemble.boards) {
      if (!lists.some((list) => list.includes(board.sid))) continue;
      if (!hasHeld(board, outcome.zxid)) continue;
      holders.push(board);
      // What the others have makes no difference.
      if (lists.some((list) => isMajority(holders, list))) return;
    }
    const sids = holders.map(({ sid }) => sid).join(', ') || 'none';
    const text = `${formatZxid(outcome.zxid)} is acknowledged and on the media of ${sids} only`;
    throw new Violation(RULE, text);
  }
}

function isMajority(holders: readonly SimBoard[], list: readonly number[]): boolean {
  return holders.filter(({ sid }) => list.includes(sid)).length * 2 > list.length;
}

/** A card that has been taken out since did hold it. */
function hasHeld({ config, medium, lostMedia }: SimBoard, zxid: Zxid): boolean {
  return [medium, ...lostMedia].some((one) => holdsOnMedium({ config, medium: one }, zxid));
}

/** Whether the board would still have the transaction without what no flush has covered. */
export function holdsOnMedium(board: Pick<SimBoard, 'config' | 'medium'>, zxid: Zxid): boolean {
  const { config, medium } = board;
  const disk = medium.disk.durable();
  try {
    const reading = readJournal({
      disk,
      directory: path.join(config.dataLogDir, 'journal'),
      snapshotDirectory: path.join(config.dataDir, 'snapshots'),
      sid: config.sid,
    });
    if (reading === null) return false;
    const { snapshotZxid, txns } = reading.history;
    return zxid <= snapshotZxid || txns.some((txn) => txn.zxid === zxid);
  } catch (error) {
    // What is left cannot be read, so it holds nothing.
    if (error instanceof InvariantError) throw error;
    return false;
  }
}
