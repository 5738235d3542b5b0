/**
 * Tracks when each incarnation (one run of a server process) ended, and checks the host agents'
 * dying gasps against that. Servers report their incarnation id on their host agent socket.
 */
import assert from 'node:assert/strict';
import net from 'node:net';
import { decodeServerMessage } from '../../../../node/server/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../../../node/server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../../../node/storage/log/layout.ts';
import type { SupervisedBoard, SupervisedBoards } from './boards.ts';

interface IncarnationRecord {
  readonly sid: number;
  /** Milliseconds since 1970; Infinity while it is running. */
  endedMs: number;
  /** A fault was injected for which the host agent may kill it. */
  isKillable: boolean;
}

/** The host agent's log messages, and a tolerance for clock rounding between two processes. */
const ANNOUNCED = 'sent a dying gasp for server';
const KILLED = 'killed the server';
const ROUNDING_MS = 2;

export class IncarnationLog {
  private readonly cluster: SupervisedBoards;
  private readonly byIncarnation = new Map<string, IncarnationRecord>();
  private readonly last = new Map<number, string>();

  constructor(cluster: SupervisedBoards) {
    this.cluster = cluster;
  }

  /** Records the current incarnations. Call when all servers are online. */
  async recordCurrent(): Promise<void> {
    for (const board of this.cluster.boards) {
      const incarnationId = await readIncarnationId(board);
      this.last.set(board.sid, incarnationId);
      if (!this.byIncarnation.has(incarnationId)) {
        this.byIncarnation.set(incarnationId, {
          sid: board.sid,
          endedMs: Number.POSITIVE_INFINITY,
          isKillable: false,
        });
      }
    }
  }

  /** The server is about to be killed. */
  markKilled(sid: number): void {
    const record = this.recordOf(sid);
    if (record !== undefined) record.endedMs = Math.min(record.endedMs, Date.now());
  }

  markKillable(sid: number): void {
    const record = this.recordOf(sid);
    if (record !== undefined) record.isKillable = true;
  }

  /**
   * Returns the number of dying gasps sent. Fails if one was for a live server, or if a host agent
   * killed a server without cause.
   */
  verify(): number {
    let announced = 0;
    for (const { sid, log } of this.cluster.boards) {
      const lines = log.split('\n').filter((line) => line.startsWith('{'));
      for (const { msg = '', time, run } of lines.map((line) => JSON.parse(line))) {
        if (msg.startsWith(KILLED)) {
          const isKnown = [...this.byIncarnation.values()].some(
            (record) => record.sid === sid && record.isKillable,
          );
          assert.ok(isKnown, `host agent ${sid} killed a working server: ${msg}`);
        }
        if (!msg.startsWith(ANNOUNCED)) continue;
        announced += 1;
        const record = this.byIncarnation.get(run);
        assert.ok(
          record !== undefined,
          `host agent ${sid} announced an unknown incarnation: ${msg}`,
        );
        const hasEnded =
          record.isKillable || record.endedMs <= Number(new Date(time)) + ROUNDING_MS;
        assert.ok(hasEnded, `host agent ${sid} announced a live server: ${msg}`);
      }
    }
    return announced;
  }

  private recordOf(sid: number): IncarnationRecord | undefined {
    return this.byIncarnation.get(this.last.get(sid) ?? '');
  }
}

function readIncarnationId({ sid, dataDir }: SupervisedBoard): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(localAddress(dataDir, SERVER_SOCKET));
    socket.once('error', reject);
    const link = new LocalLink(socket, (fields) => {
      const message = decodeServerMessage(fields);
      const incarnationId = message?.type === 'peer' ? message.runs.get(sid) : undefined;
      if (incarnationId === undefined) return;
      resolve(incarnationId);
      link.close();
    });
  });
}
