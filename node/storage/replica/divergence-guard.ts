/**
 * Detects when this server's tree diverges from the ensemble's. Picket learners send their tree
 * digest to a Picket leader after synchronization, at every 128th zxid, and after a second without
 * writes. The leader compares them (see DigestQuorum). Each server also scrubs its own znodes for
 * changes made without a transaction. A diverged server marks its data (quarantine.ts) and halts.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { isCheckpoint } from '../../core/tree/digest/digest-log.ts';
import { TreeScrub } from '../../core/tree/digest/tree-scrub.ts';
import { DigestQuorum, type DigestVerdict } from '../../core/zab/digest-quorum.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { Role } from '../../core/zab/outputs.ts';
import type { QuorumVerifier } from '../../core/zab/quorum-verifier.ts';
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import type { Quarantine } from './quarantine.ts';
import type { Replica } from './replica.ts';

/** The actions that the guard needs from the runtime. */
export interface DivergenceActions {
  /** Sends nothing to a leader that does not compare digests. */
  readonly sendToLeader: (message: ZabMessage) => void;
  readonly send: (link: number, message: ZabMessage) => void;
  readonly halt: (reason: string) => void;
}

export interface DivergenceGuardOptions extends DivergenceActions {
  readonly sid: number;
  readonly verifier: QuorumVerifier;
  readonly replica: Replica;
  readonly quarantine: Quarantine;
  /** This server diverged before the restart and has not resynchronized yet. */
  readonly isDiverged: boolean;
  readonly timers: Timers;
  readonly log: Log;
}

const POLL_INTERVAL_MS = 1000;

export class DivergenceGuard {
  private readonly options: DivergenceGuardOptions;
  private readonly scrub = new TreeScrub();
  private cancelPoll: Cancel | null = null;
  /** The tree's zxid at the last poll, and the last zxid reported. */
  private lastPolledZxid: Zxid = 0;
  private reportedZxid: Zxid = 0;
  private isDiverged: boolean;
  private role: Role = 'looking';
  private digestQuorum: DigestQuorum;
  /** The link on which each learner last reported. */
  private readonly links = new Map<number, number>();

  constructor(options: DivergenceGuardOptions) {
    this.options = options;
    this.isDiverged = options.isDiverged;
    this.digestQuorum = new DigestQuorum(options.verifier);
    if (!options.isDiverged) return;
    options.log.warn("this server diverged earlier: it will copy a leader's tree before serving", {
      copy: options.quarantine.directory,
    });
  }

  onRoleChanged(role: Role): void {
    this.stop();
    this.role = role;
    if (role === 'looking') return;
    this.digestQuorum = new DigestQuorum(this.options.verifier);
    this.links.clear();
    this.schedulePoll();
    if (role === 'leading') return;
    if (this.isDiverged) {
      this.isDiverged = false;
      this.options.quarantine.markResynchronized();
      this.options.log.info('resynchronized after a divergence');
    }
    this.reportDigest(this.options.replica.tree.lastZxid);
  }

  onApplied(zxid: Zxid): void {
    if (this.role !== 'looking' && isCheckpoint(zxid)) this.reportDigest(zxid);
  }

  /** On the leader: handles a learner's digest. */
  onLearnerMessage(link: number, sid: number, message: ZabMessage): void {
    if (message.type !== 'digest' || this.role !== 'leading') return;
    const { zxid, digest } = message;
    const localDigest = this.options.replica.digests.at(zxid);
    // Ignore the report if the leader has no digest of its own for that zxid.
    if (localDigest === undefined) return;
    this.links.set(sid, link);
    this.handleVerdicts(this.digestQuorum.report(this.options.sid, zxid, localDigest));
    this.handleVerdicts(this.digestQuorum.report(sid, zxid, digest));
  }

  /** On a learner: handles the leader's verdict. */
  onLeaderMessage(message: ZabMessage): void {
    if (message.type !== 'diverged') return;
    const { zxid, digest } = message;
    const localDigest = this.options.replica.digests.at(zxid);
    if (localDigest !== undefined && localDigest !== digest)
      return this.haltAsDiverged(zxid, localDigest, digest);
    this.options.log.warn('the leader reports a divergence that this server cannot confirm', {
      zxid: formatZxid(zxid),
      own: localDigest ?? 'forgotten',
      quorum: digest,
    });
  }

  stop(): void {
    this.cancelPoll?.();
    this.cancelPoll = null;
  }

  private reportDigest(zxid: Zxid): void {
    const { replica, sid, sendToLeader } = this.options;
    const digest = replica.digests.at(zxid);
    if (digest === undefined) return;
    this.reportedZxid = zxid;
    if (this.role === 'leading') this.handleVerdicts(this.digestQuorum.report(sid, zxid, digest));
    else sendToLeader({ type: 'digest', zxid, digest });
  }

  private handleVerdicts(verdicts: readonly DigestVerdict[]): void {
    for (const verdict of verdicts) {
      this.options.replica.metrics.counters.digest_mismatches_count += 1;
      if (verdict.type === 'undecided') this.logUndecided(verdict);
      else for (const sid of verdict.sids) this.reportDiverged(sid, verdict.zxid, verdict.digest);
    }
  }

  private reportDiverged(sid: number, zxid: Zxid, digest: string): void {
    const { log, replica, send } = this.options;
    if (sid === this.options.sid) {
      return this.haltAsDiverged(zxid, replica.digests.at(zxid) ?? 'forgotten', digest);
    }
    const link = this.links.get(sid);
    log.error(`the tree of server ${sid} differs from that of a quorum`, {
      zxid: formatZxid(zxid),
      quorum: digest,
    });
    if (link !== undefined) send(link, { type: 'diverged', zxid, digest });
  }

  private logUndecided(verdict: Extract<DigestVerdict, { readonly type: 'undecided' }>): void {
    const { zxid, digests } = verdict;
    const digestList = [...digests].map(([sid, digest]) => `${sid}: ${digest}`).join(', ');
    this.options.log.error('trees differ, and no quorum agrees on one of them', {
      zxid: formatZxid(zxid),
      digests: digestList,
    });
  }

  private haltAsDiverged(zxid: Zxid, localDigest: string, quorumDigest: string): void {
    const zxidText = formatZxid(zxid);
    this.markAndHalt(
      `the tree differs from that of a quorum at ${zxidText}: ${localDigest} here, ` +
        `${quorumDigest} there`,
    );
  }

  private schedulePoll(): void {
    this.cancelPoll = this.options.timers.after(POLL_INTERVAL_MS, () => this.poll(), 'coarse');
  }

  private poll(): void {
    const { tree } = this.options.replica;
    const corruptNode = this.scrub.next(tree);
    if (corruptNode !== null) {
      return this.markAndHalt(`${corruptNode.path} changed in memory without a transaction`);
    }
    this.schedulePoll();
    const isIdle = tree.lastZxid === this.lastPolledZxid;
    this.lastPolledZxid = tree.lastZxid;
    // Report when idle: with few writes, the next 128th zxid may be days away.
    if (isIdle && tree.lastZxid !== this.reportedZxid) this.reportDigest(tree.lastZxid);
  }

  private markAndHalt(reason: string): void {
    const { quarantine, sid, verifier, log, halt } = this.options;
    this.stop();
    this.role = 'looking';
    try {
      // A sole voter has no peer to copy a tree from, so it keeps using its own data.
      if ([...verifier.participants].some((other) => other !== sid)) quarantine.mark(reason);
    } catch (error) {
      log.error('could not mark the data as diverged', { error: String(error) });
    }
    log.error(`halting: ${reason}`);
    halt(reason);
  }
}
