/**
 * ServerView fixtures that match the ZooKeeper servers whose output was captured: the leader and a
 * follower of a three-server ensemble, and a standalone server, with one session each.
 */

import { OpCode } from '../../../node/core/request/op-code.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import type { DigestEntry } from '../../../node/core/tree/digest/digest-log.ts';
import type {
  ConnectionSessionView,
  ConnectionView,
  MetricsView,
  ServerControl,
  ServerView,
} from '../../../node/server/admin/view/view-types.ts';

// biome-ignore lint/suspicious/noTemplateCurlyInString: Debian's build left the variable in
export const APACHE_VERSION = '3.8.0-${mvngit.commit.id}, built on 2024-12-29 17:54 UTC';

export const NO_METRICS: MetricsView = {
  counters: [],
  counterSets: [],
  gaugeSets: [],
  summaries: [],
  detailed: [],
  sets: [],
  detailedSets: [],
};

export class RecordingControl implements ServerControl {
  readonly calls: string[] = [];
  traceMask = 306n;

  resetConnections(): void {
    this.calls.push('resetConnections');
  }

  resetStatistics(): void {
    this.calls.push('resetStatistics');
  }

  digests(): readonly DigestEntry[] {
    this.calls.push('digests');
    return [
      { zxid: 0x100000080, digest: 'fffffffffffffffb' },
      { zxid: 0x100000083, digest: '0000000123456789' },
    ];
  }
}

const MEMBERSHIP = `server.1=127.0.0.1:23301:23401:participant
server.2=127.0.0.1:23302:23402:participant
server.3=127.0.0.1:23303:23403:participant
server.9=127.0.0.1:23309:23409:observer
version=0`;

/** A connection that has just sent a four-letter word. The server has stopped reading from it. */
export function fourLetterConnection(remotePort: number): ConnectionView {
  const counts = { queued: 0, received: 1, sent: 0 };
  const remote = { remoteAddress: '127.0.0.1', remotePort, isOnSecurePort: false };
  return {
    ...remote,
    ...counts,
    isReading: false,
    establishedMs: 0,
    expiresAtMs: 0,
    session: undefined,
  };
}

export function client(
  remotePort: number,
  requests: number,
  overrides: Partial<ConnectionView>,
): ConnectionView {
  const counts = { queued: 0, received: requests, sent: requests };
  return { ...fourLetterConnection(remotePort), ...counts, isReading: true, ...overrides };
}

export const LEADER_SESSION: ConnectionSessionView = {
  id: SessionId.fromBigInt(0x2000012afd20000n),
  timeoutMs: 10_000,
  lastOp: OpCode.getData,
  lastCxid: 5,
  lastZxid: 0x20000000a,
  lastResponseMs: 1_247_125.4,
  lastLatencyMs: 1,
  latencyMs: { min: 0, avg: 2.6, max: 4 },
};

export const LEADER: ServerView = {
  version: APACHE_VERSION,
  isServing: true,
  mode: 'leader',
  latencyMs: { min: 1, avg: 2.5, max: 4 },
  packetsReceived: 10,
  packetsSent: 9,
  connections: [fourLetterConnection(50094), client(50066, 6, {})],
  outstandingRequests: 0,
  zxid: 0x20000000a,
  nodeCount: 8,
  memory: {
    treeBytes: 1_000_000,
    treeBytesMax: 2_000_000,
    watchBytes: 200,
    watchBytesMax: 400,
    clientWatchBytesMax: 200,
    leader: { sid: 3, host: '127.0.0.1' },
  },
  ephemeralCount: 1,
  watchCount: 1,
  approximateDataBytes: 248,
  globalSessions: 2,
  localSessions: 0,
  connectionDropProbability: 0,
  authFailedCount: 0,
  tls: { handshakes: 0, plainRemote: 0, plainLocal: 0 },
  clientResponseBytes: { last: 266, min: 26, max: 266 },
  uptimeMs: 22_576.9,
  openFileDescriptors: 52,
  maxFileDescriptors: 20_000,
  leader: {
    learners: 2,
    syncedFollowers: 2,
    syncedNonVotingFollowers: 0,
    syncedObservers: 0,
    pendingSyncs: 0,
    uptimeMs: 22_506,
    proposalBytes: { last: 100, min: 48, max: 100 },
  },
  conf: {
    clientPort: 23202,
    secureClientPort: -1,
    dataDir: '/var/lib/zookeeper/data/version-2',
    dataDirBytes: 67_109_517,
    dataLogDir: '/var/lib/zookeeper/data/version-2',
    dataLogBytes: 67_109_517,
    tickTimeMs: 2000,
    maxClientCnxns: 0,
    minSessionTimeoutMs: 4000,
    maxSessionTimeoutMs: 40_000,
    clientPortListenBacklog: -1,
    serverId: 2,
    quorum: {
      initLimitTicks: 10,
      syncLimitTicks: 5,
      electionPort: 23402,
      quorumPort: 23302,
      isObserver: false,
      membership: MEMBERSHIP,
      size: 3,
      peerState: 'leading - broadcast',
    },
  },
  environment: [
    ['host.name', 'pi2'],
    ['os.name', 'Linux'],
  ],
  sessions: { global: { kind: 'tracked', sets: [] }, local: null },
  ephemerals: [],
  watchSummary: { connections: 0, paths: 0, watches: 0 },
  watchesBySession: [],
  watchesByPath: [],
  metrics: NO_METRICS,
  flash: [],
  board: [],
  boards: {
    askedSid: 2,
    leaderSid: 2,
    boards: [],
    mayFail: null,
    timeMs: 0,
    hasGroups: false,
    hasVote: true,
    domains: { lethal: [], shared: [] },
    voters: { own: '1:2:3', others: [], remembered: ['1:2:3'] },
    site: { file: '/etc/picket/zoo.cfg', installation: 'manual' },
    tree: { bytes: 1000, bytesMax: 2 ** 26, copyBytesMax: 2 ** 26 },
    journal: { epoch: 1, zxid: 2 ** 32, isDiverged: false },
    data: { state: 'intact', reason: '', repairs: 0, scrubs: 0 },
  },
  sharedSettings: { 'server.1': '127.0.0.1:2888:3888' },
  fingerprints: {},
  lines: {},
};

export const FOLLOWER: ServerView = {
  ...LEADER,
  mode: 'follower',
  latencyMs: { min: 4, avg: 4, max: 4 },
  packetsReceived: 7,
  packetsSent: 6,
  leader: undefined,
};

export const STANDALONE: ServerView = {
  ...LEADER,
  mode: 'standalone',
  leader: undefined,
  conf: {
    ...LEADER.conf,
    clientPort: 23101,
    serverId: 0,
    dataDirBytes: 67_109_337,
    dataLogBytes: 67_109_337,
    quorum: undefined,
  },
};
