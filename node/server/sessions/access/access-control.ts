/**
 * Decides who may use this server, at every entrance. It follows the access znodes of the local
 * tree, so a change holds from the moment it is applied, and an isolated server honors what it last
 * knew. A decision is made for a connection, never for a request.
 */
import type { LoginConfig } from '../../../common/config/keys/login-keys.ts';
import {
  type AccessDocument,
  decodeAccess,
  decodeBoardAddresses,
  EMPTY_ACCESS,
} from '../../../common/formats/access-document.ts';
import type { SaslUsers } from '../../../common/formats/digest-md5.ts';
import { listInterfaces } from '../../../common/names/interfaces.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { Ids } from '../../../core/request/requests.ts';
import { ACCESS_PATH, BOARD_ADDRESSES_PATH } from '../../../core/tree/access-znodes.ts';
import { addressBits, rangeBits } from '../../../core/tree/acl/ip-match.ts';
import type { Replica } from '../../../storage/replica/replica.ts';
import { meetsRequiredSchemes } from '../authentication.ts';
import { RecentRefusals } from './recent-refusals.ts';
import { UserTable } from './user-table.ts';

export interface AccessOptions {
  readonly replica: Replica;
  readonly logins: LoginConfig;
  readonly clock: Clock;
  readonly log: Log;
  /** `picket.access.ownAddresses`. */
  readonly trustsOwnAddresses: boolean;
  /** This board's addresses. Default: those of its network interfaces. */
  readonly ownAddresses?: () => readonly string[];
}

const LOOPBACK_RANGES = ['127.0.0.0/8', '::1'].flatMap((it) => rangeBits(it) ?? []);
const OWN_ADDRESSES_VALID_MS = 1000;

export class AccessControl {
  readonly users = new UserTable();
  readonly refusals: RecentRefusals;
  /** The optional schemes that are enabled. A running leader service shares this array. */
  readonly aclSchemes: string[];
  /** Null if its znode is invalid. */
  document: AccessDocument | null = EMPTY_ACCESS;
  /** Null unless the JAAS file has had a section for clients. */
  jaasUsers: SaslUsers | null = null;
  private readonly options: AccessOptions;
  private readonly listeners = new Set<() => void>();
  private allowedRanges: readonly string[] = [];
  /** Each recorded address, with the id of its board's server. */
  private memberAddresses: ReadonlyMap<string | null, number> = new Map();
  private own = { addresses: [] as (string | null)[], untilMs: Number.NEGATIVE_INFINITY };

  constructor(options: AccessOptions) {
    this.options = options;
    this.refusals = new RecentRefusals(options.clock);
    this.aclSchemes = [...options.logins.providers];
    options.replica.onAccessChange = () => this.load();
    this.load();
  }

  /** An invalid document may have said so. */
  get isClosed(): boolean {
    return this.options.logins.access === 'closed' || this.document?.closed !== false;
  }

  get requiresLogin(): boolean {
    return this.options.logins.requiredSchemes.length > 0;
  }

  /** Without users, a client that tries SASL continues anonymously, as in ZooKeeper. */
  get offersSasl(): boolean {
    return this.jaasUsers !== null || this.document?.users.length !== 0;
  }

  /** Whether a caller with these verified ids may read and write. */
  admits(address: string, ids: Ids): boolean {
    return meetsRequiredSchemes(ids, this.options.logins) && this.admitsMonitor(address, ids);
  }

  /** For four-letter words, commands and metrics, which ZooKeeper's required logins do not cover. */
  admitsMonitor(address: string, ids: Ids): boolean {
    return !this.isClosed || this.admitsIfClosed(address, ids);
  }

  /** Apart from required logins. */
  admitsIfClosed(address: string, ids: Ids): boolean {
    return isVerified(ids) || this.isListed(address);
  }

  /** Whether the address is a member's or allowed, also in an open ensemble. */
  isListed(address: string): boolean {
    return this.isMemberAddress(address) || isInRanges(addressBits(address), this.allowedRanges);
  }

  isMemberAddress(address: string): boolean {
    const bits = addressBits(address);
    if (this.isOnInterface(bits)) return this.options.trustsOwnAddresses;
    return this.memberAddresses.has(bits) || isInRanges(bits, LOOPBACK_RANGES);
  }

  /** The server whose board has recorded this address. */
  recordedSid(address: string): number | undefined {
    return this.memberAddresses.get(addressBits(address));
  }

  /** Whether a client has `BOARDS_ID`. Until Picket's access is used, ids are ZooKeeper's. */
  isBoardClient(address: string, ids: Ids): boolean {
    if (ids.some(({ scheme }) => scheme === 'sasl')) return false;
    return (this.isClosed || this.document !== EMPTY_ACCESS) && this.isMemberAddress(address);
  }

  isOwnAddress(address: string): boolean {
    const bits = addressBits(address);
    if (this.isOnInterface(bits)) return this.options.trustsOwnAddresses;
    return isInRanges(bits, LOOPBACK_RANGES);
  }

  setJaasUsers(users: SaslUsers | null): void {
    this.jaasUsers = users ?? (this.jaasUsers && new Map());
    this.load();
  }

  /**
   * `listener` must end whatever is no longer admitted. It may run while a transaction is being
   * applied, so it must not send a request.
   */
  onChange(listener: () => void): Cancel {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** False for loopback. */
  private isOnInterface(bits: string | null): boolean {
    if (bits === null || isInRanges(bits, LOOPBACK_RANGES)) return false;
    const { clock, ownAddresses = () => listInterfaces().map((it) => it.address) } = this.options;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.own.untilMs) {
      const addresses = ownAddresses().map(addressBits);
      this.own = { addresses, untilMs: nowMs + OWN_ADDRESSES_VALID_MS };
    }
    return this.own.addresses.includes(bits);
  }

  private load(): void {
    const { replica, log } = this.options;
    const znode = replica.tree.get(ACCESS_PATH);
    const document = znode === undefined ? EMPTY_ACCESS : decodeAccess(znode.data);
    if (document === null && this.document !== null)
      log.error('the list of users and allowed addresses is invalid, so it admits nobody');
    this.document = document;
    this.allowedRanges = document?.allowed.flatMap((it) => rangeBits(it) ?? []) ?? [];
    // An invalid document may have removed users of the JAAS file.
    this.users.update((document && this.jaasUsers) ?? new Map(), document?.users ?? []);
    const boards = decodeBoardAddresses(replica.tree.get(BOARD_ADDRESSES_PATH)?.data ?? null);
    this.memberAddresses = new Map(
      boards?.servers.flatMap(({ sid, addresses }) =>
        addresses.map((it) => [addressBits(it), sid]),
      ),
    );
    if (this.offersSasl && !this.aclSchemes.includes('sasl')) this.aclSchemes.push('sasl');
    for (const listener of [...this.listeners]) listener();
  }
}

export function isVerified(ids: Ids): boolean {
  return verifiedUser(ids) !== undefined;
}

/** Anyone can choose a `digest` id. */
export function verifiedUser(ids: Ids): string | undefined {
  return ids.find(({ scheme }) => scheme === 'sasl' || scheme === 'x509')?.id;
}

function isInRanges(bits: string | null, ranges: readonly string[]): boolean {
  return bits !== null && ranges.some((range) => bits.startsWith(range));
}
