/**
 * Tracks when each server incarnation ended, and checks the host agents' dying gasps against that.
 * Servers report their incarnation id on their host agent socket.
 */
import assert from 'node:assert/strict';
import net from 'node:net';
import { decodeFromPeer, PEER_SOCKET } from '../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../node/net/local/local-link.ts';
import type { SupervisedBoard, SupervisedBoards } from './boards.ts';

interface IncarnationRecord {
  readonly sid: number;
  /** Milliseconds since 1970; Infinity while it is running. */
  endedMs: number;
  /** A fault was injected for which the host agent may kill it. */
  mayEnd: boolean;
}

/** The host agent's log messages, and a tolerance for clock rounding between two processes. */
const ANNOUNCED = 'sent a dying gasp for server';
const KILLED = 'killed the server';
const ROUNDING_MS = 2;

export class IncarnationLog {
  private readonly all: SupervisedBoards;
  private readonly byBoot = new Map<string, IncarnationRecord>();
  private readonly last = new Map<number, string>();

  constructor(all: SupervisedBoards) {
    this.all = all;
  }

  /** Records the current incarnations. Call when all servers are online. */
  async note(): Promise<void> {
    for (const board of this.all.boards) {
      const boot = await nameOf(board);
      this.last.set(board.sid, boot);
      if (!this.byBoot.has(boot)) {
        this.byBoot.set(boot, { sid: board.sid, endedMs: Number.POSITIVE_INFINITY, mayEnd: false });
      }
    }
  }

  /** The server is about to be killed. */
  ends(sid: number): void {
    const record = this.recordOf(sid);
    if (record !== undefined) record.endedMs = Math.min(record.endedMs, Date.now());
  }

  mayEnd(sid: number): void {
    const record = this.recordOf(sid);
    if (record !== undefined) record.mayEnd = true;
  }

  /**
   * Returns the number of announced incarnations. Fails if one was alive, or was killed without
   * cause.
   */
  verify(): number {
    let announced = 0;
    for (const { sid, log } of this.all.boards) {
      const lines = log.split('\n').filter((line) => line.startsWith('{'));
      for (const { msg = '', time, run } of lines.map((line) => JSON.parse(line))) {
        if (msg.startsWith(KILLED)) {
          const isKnown = [...this.byBoot.values()].some(
            (record) => record.sid === sid && record.mayEnd,
          );
          assert.ok(isKnown, `host agent ${sid} killed a working server: ${msg}`);
        }
        if (!msg.startsWith(ANNOUNCED)) continue;
        announced += 1;
        const record = this.byBoot.get(run);
        assert.ok(
          record !== undefined,
          `host agent ${sid} announced an unknown incarnation: ${msg}`,
        );
        const hasEnded = record.mayEnd || record.endedMs <= Number(new Date(time)) + ROUNDING_MS;
        assert.ok(hasEnded, `host agent ${sid} announced a live server: ${msg}`);
      }
    }
    return announced;
  }

  private recordOf(sid: number): IncarnationRecord | undefined {
    return this.byBoot.get(this.last.get(sid) ?? '');
  }
}

function nameOf({ sid, dataDir }: SupervisedBoard): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(localAddress(dataDir, PEER_SOCKET));
    socket.once('error', reject);
    const link = new LocalLink(socket, (fields) => {
      const word = decodeFromPeer(fields);
      const boot = word?.type === 'peer' ? word.runs.get(sid) : undefined;
      if (boot === undefined) return;
      resolve(boot);
      link.close();
    });
  });
}
