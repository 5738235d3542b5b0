/** Wraps a virtual lab board with the faults and queries that only this test needs. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../../../node/core/system-error.ts';
import type { BoardEvent } from '../../../../node/lab/boards/boards.ts';
import type { LocalBoard } from '../../../../node/lab/boards/local/local-board.ts';
import { ExitCode as Exit } from '../../../../node/runtime/exit-codes.ts';
import { fourLetter, parseSrvr, type ServerReport } from '../../../helpers/admin/four-letter.ts';
import { runCommand, tryCommand } from '../../../helpers/system/system-commands.ts';
import type { LabFault } from './lab-plan.ts';

type ExitStatus = number | string;

const RESPONSE_TIMEOUT_MS = 1000;
const BLOCK_BYTES = 4096;
const REQUESTED_EXITS: readonly ExitStatus[] = [Exit.ok, 'SIGTERM', 'SIGKILL'];
const DISK_EXITS = [Exit.journalIo, Exit.snapshotIo, Exit.dataDir, Exit.cardFailed];
/**
 * The exits that each fault may cause. SIGPWR itself kills a server that has not installed its
 * signal handlers yet.
 */
const EXPECTED_EXITS: Partial<Record<LabFault['kind'], readonly ExitStatus[]>> = {
  failStop: [Exit.failStop, 'SIGPWR'],
  fullDisk: DISK_EXITS,
  readOnlyDisk: DISK_EXITS,
};

export class LabBoard {
  readonly sid: number;
  readonly local: LocalBoard;
  /** Exit codes and signals, in order. */
  readonly exits: ExitStatus[] = [];
  /** Exits that no fault explains. */
  readonly problems: string[] = [];
  private readonly activeFaults = new Set<LabFault>();
  /** The faults that the current server process has been exposed to. */
  private processFaults: LabFault[] = [];

  constructor(local: LocalBoard) {
    this.sid = local.sid;
    this.local = local;
  }

  has(...kinds: LabFault['kind'][]): boolean {
    return [...this.activeFaults].some(({ kind }) => kinds.includes(kind));
  }

  onFaultStart(fault: LabFault): void {
    this.activeFaults.add(fault);
    this.processFaults.push(fault);
  }

  onFaultEnd(fault: LabFault): void {
    this.activeFaults.delete(fault);
  }

  onBoardEvent(event: BoardEvent): void {
    if (event.type === 'started') {
      this.processFaults = [...this.activeFaults];
      return;
    }
    const { how, isRequested } = event;
    this.exits.push(how);
    if (isRequested && REQUESTED_EXITS.includes(how)) return;
    if (this.processFaults.some(({ kind }) => EXPECTED_EXITS[kind]?.includes(how))) return;
    this.problems.push(`server ${this.sid} exited with ${how}`);
  }

  /** Fills the disk completely. Returns a function that frees the space. */
  fillCard(): () => void {
    const filler = path.join(this.local.dataDir, '../filler');
    const { bavail, bsize } = fs.statfsSync(this.local.dataDir);
    tryCommand('fallocate', '-l', `${Math.max(1, bavail - 64) * bsize}`, filler);
    try {
      for (;;) fs.appendFileSync(filler, Buffer.alloc(BLOCK_BYTES));
    } catch (error) {
      if (errorCode(error) !== 'ENOSPC') throw error;
    }
    return () => {
      fs.rmSync(filler);
      // Without the sync, the next power cut would restore the file.
      runCommand('sync', '-f', this.local.dataDir);
    };
  }

  async report(): Promise<ServerReport | undefined> {
    return this.has('powerCut') ? undefined : parseSrvr(await this.query('srvr'));
  }

  /** The server's digests by zxid, the current one last. Empty if it is not serving. */
  async digests(): Promise<Map<string, string>> {
    const lines = (await this.query('hash')).matchAll(/^([0-9a-f]+): (-?\d+)$/gm);
    return new Map(Array.from(lines, ([, zxid = '', digest = '']) => [zxid, digest]));
  }

  private query(word: string): Promise<string> {
    return fourLetter(this.local.client.port, word, RESPONSE_TIMEOUT_MS);
  }
}
