/** Output of srvr, stat, cons, conf and envi, byte-compatible with ZooKeeper. */
import { OpCode } from '../../../core/request/op-code.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { ConnectionSessionView, ConnectionView, ServerView } from '../view/view-types.ts';
import { formatDouble } from './mntr.ts';

/** Java's SelectionKey.OP_READ. */
const READ_INTEREST = 1;

/** The abbreviations that `cons` prints for a connection's last operation. */
const OPERATIONS: ReadonlyMap<OpCode, string> = new Map<OpCode, string>([
  [OpCode.ping, 'PING'],
  [OpCode.createSession, 'SESS'],
  [OpCode.closeSession, 'CLOS'],
  [OpCode.multi, 'MULT'],
  [OpCode.multiRead, 'MLTR'],
  [OpCode.create, 'CREA'],
  [OpCode.create2, 'CREA'],
  [OpCode.createTtl, 'CREA'],
  [OpCode.createContainer, 'CREA'],
  [OpCode.delete, 'DELE'],
  [OpCode.deleteContainer, 'DELE'],
  [OpCode.setData, 'SETD'],
  [OpCode.reconfig, 'RECO'],
  [OpCode.setAcl, 'SETA'],
  [OpCode.sync, 'SYNC'],
  [OpCode.check, 'CHEC'],
  [OpCode.exists, 'EXIS'],
  [OpCode.getData, 'GETD'],
  [OpCode.setWatches, 'SETW'],
  [OpCode.setWatches2, 'STW2'],
  [OpCode.addWatch, 'ADDW'],
  [OpCode.getAcl, 'GETA'],
  [OpCode.getChildren, 'GETC'],
  [OpCode.getChildren2, 'GETC'],
  [OpCode.getAllChildrenNumber, 'GETACN'],
  [OpCode.getEphemerals, 'GETE'],
  [OpCode.checkWatches, 'CHKW'],
  [OpCode.removeWatches, 'REMW'],
  [OpCode.whoAmI, 'HOMI'],
]);

export function srvrText(view: ServerView): string {
  return versionText(view) + statisticsText(view);
}

export function statText(view: ServerView, isSecurePort = false): string {
  const clients = connectionsOnPort(view.connections, isSecurePort)
    .map((connection) => `${briefText(connection)})\n`)
    .join('');
  return `${versionText(view)}Clients:\n${clients}\n${statisticsText(view)}`;
}

export function consText(view: ServerView, isSecurePort = false): string {
  const lines = connectionsOnPort(view.connections, isSecurePort).map((connection) => {
    const { session, establishedMs } = connection;
    const details = session === undefined ? '' : sessionText(session, establishedMs);
    return `${briefText(connection)}${details})\n`;
  });
  return `${lines.join('')}\n`;
}

/** ZooKeeper lists the connections of the two client ports separately. */
export function connectionsOnPort(
  connections: readonly ConnectionView[],
  isSecurePort: boolean,
): ConnectionView[] {
  return connections.filter((it) => it.isOnSecurePort === isSecurePort);
}

/** As in ZooKeeper, there is no newline after the membership's version line. */
export function confText({ conf, mode }: ServerView): string {
  const lines = [
    `clientPort=${conf.clientPort}`,
    `secureClientPort=${conf.secureClientPort}`,
    `dataDir=${conf.dataDir}`,
    `dataDirSize=${conf.dataDirBytes}`,
    `dataLogDir=${conf.dataLogDir}`,
    `dataLogSize=${conf.dataLogBytes}`,
    `tickTime=${conf.tickTimeMs}`,
    `maxClientCnxns=${conf.maxClientCnxns}`,
    `minSessionTimeout=${conf.minSessionTimeoutMs}`,
    `maxSessionTimeout=${conf.maxSessionTimeoutMs}`,
    `clientPortListenBacklog=${conf.clientPortListenBacklog}`,
    `serverId=${conf.serverId}`,
  ];
  if (conf.quorum === undefined) return `${lines.join('\n')}\n`;
  const { initLimitTicks, syncLimitTicks, electionPort, quorumPort, isObserver } = conf.quorum;
  lines.push(
    `initLimit=${initLimitTicks}`,
    `syncLimit=${syncLimitTicks}`,
    'electionAlg=3',
    `electionPort=${electionPort}`,
    `quorumPort=${quorumPort}`,
    `peerType=${isObserver ? 1 : 0}`,
  );
  if (mode === 'read-only') return `${lines.join('\n')}\n`;
  return [...lines, 'membership: ', conf.quorum.membership].join('\n');
}

/** Also available while the server is not serving. */
export function enviText({ version, environment }: ServerView): string {
  const lines = environment.map(([name, value]) => `${name}=${value}\n`).join('');
  return `Environment:\nzookeeper.version=${version}\n${lines}`;
}

function versionText({ version, mode }: ServerView): string {
  const notice = mode === 'read-only' ? 'READ-ONLY mode; serving only read-only clients\n' : '';
  return `Zookeeper version: ${version}\n${notice}`;
}

function statisticsText(view: ServerView): string {
  const { min, avg, max } = view.latencyMs;
  const lines = [
    `Latency min/avg/max: ${min}/${formatDouble(avg)}/${max}`,
    `Received: ${view.packetsReceived}`,
    `Sent: ${view.packetsSent}`,
    `Connections: ${view.connections.length}`,
    `Outstanding: ${view.outstandingRequests}`,
    `Zxid: ${formatZxid(view.zxid)}`,
    `Mode: ${view.mode}`,
    `Node count: ${view.nodeCount}`,
  ];
  if (view.leader !== undefined) {
    const sizes = view.leader.proposalBytes;
    lines.push(`Proposal sizes last/min/max: ${sizes.last}/${sizes.min}/${sizes.max}`);
  }
  return `${lines.join('\n')}\n`;
}

/** Omits the closing parenthesis. */
function briefText(connection: ConnectionView): string {
  const { isReading, queued, received, sent } = connection;
  const interests = isReading ? READ_INTEREST : 0;
  const counts = `queued=${queued},recved=${received},sent=${sent}`;
  return ` ${addressText(connection)}[${interests}](${counts}`;
}

/** `/ip:port`, as Java prints a socket's address. */
export function addressText({ remoteAddress, remotePort }: ConnectionView): string {
  return `/${hostText(remoteAddress)}:${remotePort}`;
}

/** Shows IPv4-mapped IPv6 addresses as IPv4. */
function hostText(address: string): string {
  const host = address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
  return host.includes(':') ? `[${host}]` : host;
}

export function operationText(op: OpCode | undefined): string {
  return op === undefined ? 'NA' : (OPERATIONS.get(op) ?? 'NA');
}

function sessionText(session: ConnectionSessionView, establishedMs: number): string {
  const { min, avg, max } = session.latencyMs;
  const lastCxid = session.lastCxid < 0 ? '' : `,lcxid=0x${session.lastCxid.toString(16)}`;
  return [
    `,sid=${session.id}`,
    `,lop=${operationText(session.lastOp)}`,
    `,est=${establishedMs}`,
    `,to=${session.timeoutMs}`,
    lastCxid,
    `,lzxid=${formatZxid(session.lastZxid)}`,
    `,lresp=${Math.trunc(session.lastResponseMs)}`,
    `,llat=${session.lastLatencyMs}`,
    `,minlat=${min}`,
    `,avglat=${Math.trunc(avg)}`,
    `,maxlat=${max}`,
  ].join('');
}
