/**
 * Keeps the addresses of the members' boards in the tree, so that a closed server admits a board's
 * programs even while that board's own server is down. Each learner reports its interfaces, and the
 * leader writes what has changed.
 *
 * A link's source address never counts. Behind NAT, it is a gateway's, which strangers share.
 */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import {
  type AddressEntry,
  decodeBoardAddresses,
  encodeDocument,
} from '../../../common/formats/access-document.ts';
import { type AddressReport, pickAddresses } from '../../../core/boards/address-report.ts';
import type { Timers } from '../../../core/clock.ts';
import { ACCESS_PATH, BOARD_ADDRESSES_PATH } from '../../../core/tree/access-znodes.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import type { LeaderService } from '../../proposals/leader-service.ts';
import { isReportDue } from './report-schedule.ts';

export interface AddressRecordOptions {
  readonly config: Pick<PeerConfig, 'sid' | 'servers'>;
  readonly zab: Pick<ZabPeer, 'configurations'>;
  readonly clock: Timers;
  readonly ownAddresses: () => readonly string[];
  readonly isClosed: () => boolean;
  readonly tree: () => Pick<DataTree, 'get'>;
  readonly leaderService: () => Pick<LeaderService, 'writeAccessZnode'> | null;
}

/** What a member has reported to this leader on its latest link. */
interface Member {
  readonly link: number;
  /** Its host in the stored configuration when it was last seen online. */
  host: string | undefined;
  report: AddressReport;
  /** The addresses to record. They trail the report while its changes are too frequent. */
  addresses: readonly string[];
  /** Each change of `addresses` postpones this by CHANGE_INTERVAL_MS. */
  restedAtMs: number;
}

/** A flapping address must not wear the flash: this is the sustained rate for one member. */
export const CHANGE_INTERVAL_MS = 300_000;
/** Removals stop first, so an address that comes and goes stays, and leaves room for new ones. */
const BURSTS = { removal: 5, addition: 10 };
const OWN_LINK = -1;

export class AddressRecord {
  own: AddressReport = { addresses: [], isClosed: false };
  private readonly options: AddressRecordOptions;
  private readonly linkOf: (sid: number) => number | undefined;
  private readonly members = new Map<number, Member>();
  private sampledAtMs = Number.NEGATIVE_INFINITY;
  private isScheduled = false;
  private isWriting = false;
  /** A write that the tree has refused would be refused again. */
  private refusedText = '';

  constructor(options: AddressRecordOptions, linkOf: (sid: number) => number | undefined) {
    this.options = options;
    this.linkOf = linkOf;
  }

  /** A new lease ends the links, and so the role. */
  handleRoleChange(): void {
    this.members.clear();
    this.isWriting = false;
    this.refusedText = '';
    this.sampledAtMs = Number.NEGATIVE_INFINITY;
    this.poll();
  }

  /** Reads the interfaces as often as a learner reports. True if the report has changed. */
  poll(): boolean {
    const { config, clock, ownAddresses, isClosed } = this.options;
    if (!isReportDue(clock.nowMs() - this.sampledAtMs, false)) return false;
    this.sampledAtMs = clock.nowMs();
    const previous = JSON.stringify(this.own);
    this.own = { addresses: pickAddresses(ownAddresses()), isClosed: isClosed() };
    this.handleReport(config.sid, OWN_LINK, this.own);
    this.update();
    return JSON.stringify(this.own) !== previous;
  }

  handleReport(sid: number, link: number, report: AddressReport | undefined): void {
    if (report === undefined) return;
    const member = this.members.get(sid);
    if (member?.link !== link) {
      const { addresses } = report;
      const restedAtMs = Number.NEGATIVE_INFINITY;
      this.members.set(sid, { link, host: this.hostOf(sid), report, addresses, restedAtMs });
    } else if (JSON.stringify(report) !== JSON.stringify(member.report)) member.report = report;
    else return;
    this.update();
  }

  /** Call when the members or the access znodes may have changed. */
  update(): void {
    if (this.isScheduled || this.options.leaderService() === null) return;
    this.isScheduled = true;
    this.options.clock.afterIteration(() => {
      this.isScheduled = false;
      if (!this.isWriting && this.isNeeded) this.write();
    });
  }

  /** A learner may be the first server whose own key closes it. */
  private get isNeeded(): boolean {
    const { tree, isClosed } = this.options;
    return (
      isClosed() ||
      [ACCESS_PATH, BOARD_ADDRESSES_PATH].some((path) => tree().get(path) !== undefined) ||
      [...this.members].some(([sid, { report }]) => report.isClosed && this.sids.includes(sid))
    );
  }

  private get sids(): number[] {
    const { sid, servers } = this.options.config;
    return servers.length === 0 ? [sid] : servers.map((it) => it.sid).sort((a, b) => a - b);
  }

  private write(): void {
    const { tree, leaderService } = this.options;
    const stored = tree().get(BOARD_ADDRESSES_PATH)?.data ?? new Uint8Array(0);
    const entries = new Map(decodeBoardAddresses(stored)?.servers.map((it) => [it.sid, it]));
    const servers = this.sids.flatMap((sid) => this.entryOf(sid, entries.get(sid)) ?? []);
    const data = encodeDocument({ servers });
    if (data.equals(stored) || data.toString() === this.refusedText) return;
    this.isWriting = true;
    leaderService()?.writeAccessZnode(BOARD_ADDRESSES_PATH, data, (isWritten) => {
      this.isWriting = false;
      this.refusedText = isWritten ? '' : data.toString();
      this.update();
    });
  }

  /** A member keeps its entry until it reports, or until its id is given to another host. */
  private entryOf(sid: number, stored: AddressEntry | undefined): AddressEntry | undefined {
    const host = this.hostOf(sid);
    const member = this.members.get(sid);
    if (member !== undefined) {
      const isOnline = member.link === OWN_LINK || member.link === this.linkOf(sid);
      if (isOnline || member.host === undefined) member.host = host;
      this.applyReport(member);
    }
    const source = member ?? stored;
    if (source === undefined || (host !== undefined && host !== (source.host ?? host))) return;
    return { sid, ...(host !== undefined && { host }), addresses: source.addresses };
  }

  private applyReport(member: Member): void {
    const { addresses } = member.report;
    if (addresses.join() === member.addresses.join()) return;
    const nowMs = this.options.clock.nowMs();
    const isAddition = addresses.some((it) => !member.addresses.includes(it));
    const restedAtMs = Math.max(member.restedAtMs, nowMs) + CHANGE_INTERVAL_MS;
    const burst = isAddition ? BURSTS.addition : BURSTS.removal;
    if (restedAtMs - nowMs <= burst * CHANGE_INTERVAL_MS)
      Object.assign(member, { addresses, restedAtMs });
  }

  /** Undefined before the first reconfiguration, when each zoo.cfg may spell a host differently. */
  private hostOf(sid: number): string | undefined {
    const { configurations } = this.options.zab;
    if (configurations?.isReconfigured !== true) return undefined;
    return findServer(configurations.committed, sid)?.host;
  }
}
