/**
 * When a write is acknowledged, a quorum has it on disk: if all boards lost power and all unflushed
 * data at that moment, a quorum would still recover it. The check runs the product's journal
 * reader, so it samples only some acknowledgments.
 */
import path from 'node:path';
import { buildQuorumVerifier } from '../../../node/common/config/config-text.ts';
import { InvariantError } from '../../../node/core/invariant.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { QuorumVerifier } from '../../../node/core/zab/quorum-verifier.ts';
import { epochOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import {
  type JournalHistory,
  readJournal,
} from '../../../node/storage/log/journal/journal-reader.ts';
import { isWrite } from '../../../node/tools/lab/checkers/attribution.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Operation } from '../../../node/tools/lab/clients/history.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimDrive } from '../world/sim-drive.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'durable when acknowledged';
/** Minimum interval between samples. */
const SAMPLE_INTERVAL_MS = 2500;

interface VerifierSource {
  verifierFor(zxid: Zxid): QuorumVerifier | undefined;
}

export class AckedDurable implements Checker {
  private readonly reconfigurations: VerifierSource | null;
  private readonly scene: CheckerContext;
  private readonly intervalMs: number;
  private nextSampleMs = 0;
  /** By epoch, the quorum rule in the zoo.cfg of its leader. */
  private readonly verifiers = new Map<number, QuorumVerifier>();

  constructor(
    scene: CheckerContext,
    intervalMs = SAMPLE_INTERVAL_MS,
    reconfigurations: VerifierSource | null = null,
  ) {
    this.reconfigurations = reconfigurations;
    this.scene = scene;
    this.intervalMs = intervalMs;
  }

  onZabStep({ config }: SimBoard, _input: Input, outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (output.type !== 'role' || output.role !== 'leading') continue;
      this.verifiers.set(output.epoch, buildQuorumVerifier(config));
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
    const laterEpochs = [...this.verifiers].filter(([epoch]) => epoch >= epochOf(outcome.zxid));
    const inForce = this.reconfigurations?.verifierFor(outcome.zxid);
    const verifiers = inForce === undefined ? laterEpochs.map(([, it]) => it) : [inForce];
    const holders = new Set<number>();
    for (const board of ensemble.boards) {
      if (!verifiers.some((it) => it.isParticipant(board.sid))) continue;
      if (!isOnAnyDrive(board, outcome.zxid)) continue;
      holders.add(board.sid);
      // The remaining boards need not be checked.
      if (verifiers.some((it) => it.containsQuorum(holders))) return;
    }
    const sids = [...holders].join(', ') || 'none';
    const text = `${formatZxid(outcome.zxid)} is acknowledged, but durable only on boards: ${sids}`;
    throw new Violation(RULE, text);
  }
}

/** Whether the transaction is durable on the board's current SD card or on a removed one. */
export function isOnAnyDrive(board: SimBoard, zxid: Zxid): boolean {
  return [board.drive, ...board.removedDrives].some((drive) => isDurable(board, zxid, drive));
}

/** Whether the board would recover the transaction from flushed data alone. */
export function isDurable(board: SimBoard, zxid: Zxid, drive = board.drive): boolean {
  const history = readFlushed(board, drive);
  if (history instanceof Error) return false;
  return zxid <= history.snapshotZxid || history.txns.some((txn) => txn.zxid === zxid);
}

/** What the board would recover from flushed data alone, or why it would recover nothing. */
export function readFlushed({ config }: SimBoard, { disk }: SimDrive): JournalHistory | Error {
  try {
    const reading = readJournal({
      disk: disk.durableView(),
      directory: path.join(config.dataLogDir, 'journal'),
      snapshotDirectory: path.join(config.dataDir, 'snapshots'),
      sid: config.sid,
    });
    return reading?.history ?? new Error('no journal');
  } catch (error) {
    if (error instanceof InvariantError || !(error instanceof Error)) throw error;
    return error;
  }
}
