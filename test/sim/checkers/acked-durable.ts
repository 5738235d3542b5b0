/**
 * When a write is acknowledged, a quorum has it on disk: if all boards lost power and all unflushed
 * data at that moment, a quorum would still recover it. The check runs the product's journal
 * reader, so it samples only some acknowledgments.
 */
import path from 'node:path';
import { buildQuorumVerifier } from '../../../node/config/config-text.ts';
import { InvariantError } from '../../../node/core/invariant.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { epochOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { isWrite } from '../../../node/lab/checkers/attribution.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Operation } from '../../../node/lab/clients/history.ts';
import { readJournal } from '../../../node/log/journal/journal-reader.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'durable when acknowledged';
/** Minimum interval between samples. */
const SAMPLE_INTERVAL_MS = 2500;

export class AckedDurable implements Checker {
  private readonly scene: CheckerContext;
  private readonly intervalMs: number;
  private nextSampleMs = 0;
  /** By epoch, the voters in the zoo.cfg of its leader. */
  private readonly voters = new Map<number, readonly number[]>();

  constructor(scene: CheckerContext, intervalMs = SAMPLE_INTERVAL_MS) {
    this.scene = scene;
    this.intervalMs = intervalMs;
  }

  onZabStep({ config }: SimBoard, _input: Input, outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (output.type !== 'role' || output.role !== 'leading') continue;
      this.voters.set(output.epoch, [...buildQuorumVerifier(config).participants]);
    }
  }

  onReply(operation: Operation): void {
    const { outcome } = operation;
    if (!isWrite(operation) || (outcome.type !== 'ok' && outcome.type !== 'error')) return;
    const { ensemble } = this.scene;
    if (ensemble.time.nowMs < this.nextSampleMs) return;
    this.nextSampleMs = ensemble.time.nowMs + this.intervalMs;
    // The write was committed by the leader that proposed it or by a later leader, so a majority of
    // any of their voter lists is enough.
    const laterEpochs = [...this.voters].filter(([epoch]) => epoch >= epochOf(outcome.zxid));
    const lists = laterEpochs.map(([, voters]) => voters);
    const holders: SimBoard[] = [];
    for (const board of ensemble.boards) {
      if (!lists.some((list) => list.includes(board.sid))) continue;
      if (!isOnAnyDrive(board, outcome.zxid)) continue;
      holders.push(board);
      // The remaining boards need not be checked.
      if (lists.some((list) => isMajority(holders, list))) return;
    }
    const sids = holders.map(({ sid }) => sid).join(', ') || 'none';
    const text = `${formatZxid(outcome.zxid)} is acknowledged, but durable only on boards: ${sids}`;
    throw new Violation(RULE, text);
  }
}

function isMajority(holders: readonly SimBoard[], list: readonly number[]): boolean {
  return holders.filter(({ sid }) => list.includes(sid)).length * 2 > list.length;
}

/** Whether the transaction is durable on the board's current SD card or on a removed one. */
function isOnAnyDrive(board: SimBoard, zxid: Zxid): boolean {
  return [board.drive, ...board.removedDrives].some((drive) => isDurable(board, zxid, drive));
}

/** Whether the board would recover the transaction from flushed data alone. */
export function isDurable(board: SimBoard, zxid: Zxid, drive = board.drive): boolean {
  const { config } = board;
  const disk = drive.disk.durableView();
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
    // Treat an unreadable journal as empty, but do not hide a violated invariant.
    if (error instanceof InvariantError) throw error;
    return false;
  }
}
