/**
 * Tracks the incarnations (one per server start, identified by `boot`) for which the host agent may
 * send a dying gasp. The other servers trust a gasp, so a gasp may only name an incarnation that is
 * certainly dead: its process has exited, or its board lost power while it ran. Naming an outdated
 * incarnation is harmless, because such gasps are ignored. Naming a very recent one is unsafe,
 * because it may have started after the power loss and still be running.
 */

export interface Incarnation {
  readonly sid: number;
  readonly boot: string;
}

export interface IncarnationReport {
  readonly sid: number;
  /** The id of each server's latest incarnation (`runs` on the wire). */
  readonly runs: ReadonlyMap<number, string>;
}

/**
 * The maximum delay between a power loss and its report to the host agent. The supervisor link
 * discards reports older than one second; the extra half second allows for clock error.
 */
const POWER_LOSS_AGE_MS_MAX = 1500;

interface KnownIncarnation {
  readonly boot: string;
  /** When the host agent first saw it. The incarnation started no later than this. */
  readonly sinceMs: number;
}

export class IncarnationTracker {
  private readonly known = new Map<number, KnownIncarnation>();
  /** The local server's incarnation and the process that reported it. */
  private local: { readonly process: string; readonly incarnation: Incarnation } | null = null;
  /** For each server, the last incarnation for which a gasp was sent. */
  private readonly lastGaspSent = new Map<number, string>();

  /** Records a report from the local server. `process` uniquely identifies its process. */
  record(nowMs: number, process: string, { sid, runs }: IncarnationReport): void {
    for (const [serverId, boot] of runs) {
      if (this.known.get(serverId)?.boot !== boot)
        this.known.set(serverId, { boot, sinceMs: nowMs });
    }
    const boot = runs.get(sid);
    if (boot !== undefined) this.local = { process, incarnation: { sid, boot } };
  }

  /**
   * Call only if the process has certainly exited. Returns the incarnation to send a gasp for, or
   * null if it is unknown or its gasp was already sent.
   */
  handleProcessExit(process: string): Incarnation | null {
    return this.local?.process === process ? this.claimGasp(this.local.incarnation) : null;
  }

  /**
   * Call when the board of server `sid` is reported to have lost power. Returns the incarnation to
   * send a gasp for, or null if it is unknown or may have started after the power loss.
   */
  handlePowerLoss(nowMs: number, sid: number): Incarnation | null {
    // Ignore the report: it must be wrong, because this host agent runs on that board.
    if (sid === this.local?.incarnation.sid) return null;
    const latest = this.known.get(sid);
    if (latest === undefined || nowMs - latest.sinceMs <= POWER_LOSS_AGE_MS_MAX) return null;
    return this.claimGasp({ sid, boot: latest.boot });
  }

  /** Allows one gasp per incarnation: after a false gasp, more would keep a live server out. */
  private claimGasp(incarnation: Incarnation): Incarnation | null {
    if (this.lastGaspSent.get(incarnation.sid) === incarnation.boot) return null;
    this.lastGaspSent.set(incarnation.sid, incarnation.boot);
    return incarnation;
  }
}
