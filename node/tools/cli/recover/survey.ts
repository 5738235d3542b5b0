/** Finds out which servers have survived, and what data each has. It changes nothing. */

import { isDeepStrictEqual } from 'node:util';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { decodeTxn } from '../../../common/jute/txns.ts';
import type { LookupError } from '../../../common/names/lookup-error.ts';
import { isFreshRestore } from '../../../core/zab/identity.ts';
import {
  findServer,
  formatMembership,
  isReconfiguration,
  type Membership,
  verifierOf,
} from '../../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { type VoterList, voterListOf } from '../../../core/zab/voter-list.ts';
import type {
  BrdsResponse,
  JournalView,
  RecoveryView,
} from '../../../server/admin/words/boards.ts';
import { MemberQueries, queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { probeNamedPort } from '../../../server/ensemble/probe-port.ts';
import { createLogger } from '../../../server/runtime/logger.ts';
import { findMoves } from '../../../server/runtime/moved-servers.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readFormerData } from '../../../storage/offline/former-data.ts';
import { readHistory, tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import {
  peekEnsembleId,
  readEnsembleId,
  readJournalId,
  readOrigin,
} from '../../../storage/replica/ensemble-file.ts';
import { Quarantine } from '../../../storage/replica/quarantine.ts';
import type { SuccessorEnsemble } from '../../../storage/replica/superseded-file.ts';
import { readVoters } from '../../../storage/replica/voters-file.ts';
import type { Target } from '../../management/connection/target.ts';

export interface Survivor extends JournalView {
  readonly previousIds?: readonly string[] | undefined;
  readonly sid: number;
  /** Null if the server has no id, or only a provisional one (core/zab/identity.ts). */
  readonly ensembleId: string | null;
  readonly hasVote: boolean;
  readonly hasLeader: boolean;
  /** It waits for a repair or is in one, so its damaged files may hold more than it reports. */
  readonly isDamaged?: boolean;
  /** The version of the last reconfiguration that the server knows; 0 if there is none. */
  readonly version: number;
  /** The server's current and remembered voter lists. It needs a quorum of each one. */
  readonly lists: readonly VoterList[];
  readonly recovery?: RecoveryView | undefined;
  /** Known only for a running server. */
  readonly isClosed?: boolean;
  /** The highest promise, also in set-aside data. Known only for a stopped local server. */
  readonly promisedEpoch?: number;
  /** The ensemble that has replaced its own. Known only for a stopped local server. */
  readonly successor?: SuccessorEnsemble | null;
  /** When its last transaction was proposed. Known only for a stopped local server. */
  readonly lastWriteMs?: number | undefined;
}

/** The servers that this board knows. */
export interface KnownMembers {
  readonly inForce: Membership;
  /** The current members, the members of a pending reconfiguration, and this server. */
  readonly servers: readonly ServerSpec[];
  /** Lines only in zoo.cfg: removed servers, new ones, and other addresses of members. */
  readonly onlyInFile: readonly ServerSpec[];
  /** The version of the last committed or pending reconfiguration; 0 if there is none. */
  readonly version: number;
  readonly lists: readonly VoterList[];
}

export interface Responses {
  readonly survivors: readonly Survivor[];
  /** Servers that run, but do not report their data. */
  readonly opaque: readonly { readonly sid: number; readonly hasLeader: boolean }[];
  /** Missing servers whose board refused the connection, and so is probably on. */
  readonly refusingSids: readonly number[];
  /** By id, the missing servers whose name has no address. */
  readonly lookupErrors: ReadonlyMap<number, LookupError>;
  /** Responding servers that are not in this board's member list, which may be outdated. */
  readonly outsiders: readonly Survivor[];
}

/** Safe to call while the local server is running. Throws StorageError. */
function readKnownMembers(config: PeerConfig): KnownMembers {
  const stored = config.reconfigEnabled ? tryReadStoredMembership(config) : null;
  const inForce = storedInForce(config, stored) ?? config;
  const pending = parseConfiguration(stored?.pending ?? '');
  const own = findServer(config, config.sid) ?? [];
  const all = [own, pending?.servers ?? [], inForce.servers].flat();
  const servers = [...new Map(all.map((server) => [server.sid, server])).values()];
  const { configVersion } = pending ?? inForce;
  const lists = [inForce, pending ?? inForce].map((it) => voterListOf(verifierOf(it)));
  return {
    inForce,
    servers: servers.sort((a, b) => a.sid - b.sid),
    onlyInFile: config.servers.filter((line) => !servers.some((it) => isDeepStrictEqual(it, line))),
    version: isReconfiguration(configVersion) ? configVersion : 0,
    lists: inForce === config ? [...lists, ...readVoters(new OsDisk(), config.dataDir)] : lists,
  };
}

/** Like `readKnownMembers`, but boards that have moved get their address from zoo.cfg. */
export async function locateKnownMembers(config: PeerConfig): Promise<KnownMembers> {
  const known = readKnownMembers(config);
  const moves = await findMoves(config, known.servers);
  const servers = known.servers.map(
    (it) => moves.find(({ stored }) => stored === it)?.inFile ?? it,
  );
  return { ...known, servers, onlyInFile: [...known.onlyInFile, ...moves.map((it) => it.stored)] };
}

/** Stands in for `readLocalSurvivor` if the data is unreadable. */
export function damagedSurvivor(config: PeerConfig, { version, lists }: KnownMembers): Survivor {
  const ensembleId = peekEnsembleId(new OsDisk(), config);
  const state = { epoch: 0, zxid: 0, isDiverged: false, hasVote: false, hasLeader: false };
  return { sid: config.sid, ensembleId, version, lists, isDamaged: true, ...state };
}

/** Reads and verifies the whole journal. The caller must hold the lock. Throws StorageError. */
export function readLocalSurvivor(config: PeerConfig, known: KnownMembers): Survivor {
  const { sid, dataDir } = config;
  const disk = new OsDisk();
  let lastWriteMs: number | undefined;
  const apply = ({ txn }: { txn: Uint8Array }): void => {
    lastWriteMs = decodeTxn(txn).header.timeMs;
  };
  const history = readHistory(config, { begin: () => undefined, apply });
  const last = history?.txns.at(-1);
  if (last !== undefined) apply(last);
  const journalId = readJournalId(disk, config);
  const log = createLogger({ level: 'warn' });
  const ensemble = journalId === null ? null : readEnsembleId(disk, dataDir, journalId, log);
  const origin = readOrigin(disk, dataDir);
  const epoch = history?.currentEpoch ?? 0;
  const members = formatMembership(known.inForce);
  const hasOrigin = origin !== null && origin.id === ensemble?.id;
  return {
    sid,
    ensembleId: ensemble?.isSettled ? ensemble.id : null,
    epoch,
    zxid: last?.zxid ?? history?.committed ?? 0,
    isDiverged: new Quarantine({ disk, ...config }).isMarked,
    hasVote: history?.hasVote ?? false,
    hasLeader: false,
    version: known.version,
    lists: known.lists,
    recovery: hasOrigin ? { ...origin, members, isPending: epoch <= ensemble.epoch } : undefined,
    promisedEpoch: Math.max(history?.promisedEpoch ?? 0, readFormerData(config).epoch),
    ...(isFreshRestore(ensemble) && { isRestored: true }),
    lastWriteMs,
    previousIds: ensemble?.previousIds,
  };
}

/**
 * A server is missing only if neither its client port nor its election port answers, at its own
 * line, at one of `otherLines`, or at an address that the user named. The last two may also lead to
 * non-members (`outsiders`).
 */
export async function queryServers(
  target: Target,
  servers: readonly ServerSpec[],
  otherLines: readonly ServerSpec[] = [],
): Promise<Responses> {
  const access = new MemberQueries(target.hosts);
  await access.identifyNamedServers();
  const survivors: Survivor[] = [];
  const opaque: Responses['opaque'][number][] = [];
  const refusingSids: number[] = [];
  const lookupErrors = new Map<number, LookupError>();
  const query = async (server: ServerSpec): Promise<void> => {
    const { sid } = server;
    const lines = otherLines.filter((it) => it.sid === sid);
    const { boards, mode } = await access.queryMember(server, lines);
    // If the server.N line has no client port, another server on the same host may respond.
    const isOtherServer = boards !== undefined && boards.askedSid !== sid;
    const hasLeader = !isOtherServer && mode !== undefined;
    if (!isOtherServer && boards) survivors.push(toSurvivor(boards));
    else {
      const probe = ({ host, electionPort }: ServerSpec) =>
        probeNamedPort({ host, port: electionPort });
      // An outdated line may have the address of another member.
      const unshared = lines.filter(
        (line) =>
          !servers.some((it) => it.host === line.host && it.electionPort === line.electionPort),
      );
      const ports = hasLeader ? ['open'] : await Promise.all([server, ...unshared].map(probe));
      if (ports.includes('open')) opaque.push({ sid, hasLeader });
      else if (ports.includes('refused')) refusingSids.push(sid);
      else {
        const errors = ports.filter((it) => typeof it !== 'string');
        const error = errors.find((it) => it.isUnfinished) ?? errors[0];
        if (error !== undefined) lookupErrors.set(sid, error);
      }
    }
  };
  const [reports] = await Promise.all([
    Promise.all([...otherLines.map((it) => access.query(it)), ...target.hosts.map(queryEndpoint)]),
    ...servers.map(query),
  ]);
  const outsiders = reports
    .flatMap(({ boards }) => (boards ? toSurvivor(boards) : []))
    .filter(({ sid }) => !servers.some((it) => it.sid === sid));
  const bySid = (a: { sid: number }, b: { sid: number }): number => a.sid - b.sid;
  return {
    survivors: survivors.sort(bySid),
    opaque: opaque.sort(bySid),
    refusingSids,
    lookupErrors,
    outsiders,
  };
}

function toSurvivor(response: BrdsResponse): Survivor {
  const { askedSid, ensembleId = null, hasVote, leaderSid, voters, reconfigured } = response;
  return {
    ...response.journal,
    sid: askedSid,
    ensembleId,
    hasVote,
    hasLeader: leaderSid !== null,
    version: Number.parseInt(reconfigured?.version ?? '0', 16),
    lists: [voters.own, ...voters.remembered],
    recovery: response.recovery,
    isClosed: response.access === 'closed',
    isDamaged: !hasVote && response.data.state !== 'intact',
  };
}
