/**
 * Records a read-only server's responses to a raw client as text lines, so that two servers can be
 * compared. Session ids, times and zxids are normalized.
 */

import type { ConnectRequest, ConnectResponse } from '../../../node/common/jute/connect.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION, SessionId } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { sessionPassword } from '../../../node/core/tree/sessions/session-password.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { type Credentials, WireClient, type WireReply } from '../../helpers/clients/wire-client.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const READ_ONLY_TIMEOUT_MS = 60_000;
const OPEN = OPEN_ACL_UNSAFE;
const DATA = Buffer.from('x');

/** State written while the ensemble had a quorum. */
export interface PreparedState {
  /** An open global session that owns /ro/e. */
  readonly session: Credentials;
  readonly lastZxid: number;
}

/** Writes the test data through the server that will survive. */
export async function prepare(port: number): Promise<PreparedState> {
  const client = await WireClient.open(port);
  const response = await client.handshake({ timeoutMs: 40_000 });
  if (response === null) throw new Error('the ensemble refused a client');
  const create = { type: OpCode.create, data: DATA, acl: OPEN, ttlMs: 0 } as const;
  await client.call(1, { ...create, path: '/ro', flags: 0 });
  await client.call(2, { ...create, path: '/ro/child', flags: 0 });
  const reply = await client.call(3, { ...create, path: '/ro/e', flags: 1 });
  if (reply?.err !== 0) throw new Error(`the ephemeral was refused: ${reply?.err}`);
  await client.end();
  const password = Uint8Array.from(response.password ?? []);
  return { session: { session: response.session, password }, lastZxid: reply.zxid };
}

/** Kills all servers but the first, and waits until it is read-only. */
export async function isolateFirst(ensemble: Ensemble): Promise<number> {
  const [survivor, ...others] = ensemble.servers;
  if (survivor === undefined) throw new Error('an ensemble without servers');
  // One at a time, the remaining two could start a new epoch.
  await Promise.all(others.map(({ sid }) => ensemble.kill(sid)));
  await until('a read-only server', READ_ONLY_TIMEOUT_MS, async () => {
    return (await fourLetter(survivor.clientPort, 'isro')) === 'ro';
  });
  return survivor.clientPort;
}

export async function recordResponses(port: number, prepared: PreparedState): Promise<string[]> {
  return [
    ...(await recordHandshakes(port, prepared)),
    ...(await recordRequests(port, prepared)),
    ...(await recordWatches(port, prepared)),
    ...(await recordDisconnects(port)),
    ...(await recordFourLetterWords(port)),
  ];
}

async function recordHandshakes(port: number, prepared: PreparedState): Promise<string[]> {
  const { session, password } = prepared.session;
  const unknownSession = SessionId.fromBigInt(0x0123456789abcdefn);
  const wrongPassword = new Uint8Array(16).fill(7);
  const cases: Record<string, Partial<ConnectRequest>> = {
    'new, read-write': { readOnly: false },
    'new, without the readOnly field': { hasReadOnly: false },
    'new, read-only': { readOnly: true },
    'new, short timeout': { readOnly: true, timeoutMs: 1 },
    'new, long timeout': { readOnly: true, timeoutMs: 10_000_000 },
    'client zxid equals server zxid': { readOnly: true, lastZxidSeen: prepared.lastZxid },
    'client zxid ahead of server': { readOnly: true, lastZxidSeen: prepared.lastZxid + 1000 },
    'global session, read-write': { session, password, readOnly: false },
    'global session, read-only': { session, password, readOnly: true },
    'global session, wrong password': { session, password: wrongPassword, readOnly: true },
    'unknown session': {
      session: unknownSession,
      password: sessionPassword(unknownSession),
      readOnly: true,
    },
    'unknown session, wrong password': {
      session: unknownSession,
      password: wrongPassword,
      readOnly: true,
    },
  };
  const lines: string[] = [];
  for (const [name, request] of Object.entries(cases)) {
    const client = await WireClient.open(port);
    const response = await client.handshake(request);
    lines.push(`${name}: ${formatHandshake(response, request.session ?? NO_SESSION)}`);
    if (response !== null && response.timeoutMs > 0) {
      const read = { type: OpCode.exists, path: '/ro', watch: false } as const;
      lines.push(`${name}: exists ${formatReply(await client.call(1, read), prepared)}`);
    }
    await client.end();
  }
  return lines;
}

function formatHandshake(response: ConnectResponse | null, requestedId: SessionId): string {
  if (response === null) return 'closed';
  const { timeoutMs, session, password, readOnly, hasReadOnly } = response;
  let id = 'a new id';
  if (session.isNone) id = 'no id';
  else if (session.equals(requestedId)) id = 'the same id';
  const passwordText =
    password !== null && Buffer.from(password).equals(Buffer.from(sessionPassword(session)))
      ? 'the session password'
      : `${password?.length} other bytes`;
  const flag = hasReadOnly ? readOnly : 'absent';
  return `timeout ${timeoutMs}, ${id}, ${passwordText}, readOnly ${flag}`;
}

async function recordRequests(port: number, prepared: PreparedState): Promise<string[]> {
  const client = await connectReadOnly(port);
  const lines: string[] = [];
  let xid = 0;
  for (const request of REQUESTS) {
    xid += 1;
    client.send(xid, request);
    lines.push(`${opCodeName(request.type)}: ${formatReply(await client.reply(), prepared)}`);
  }
  client.send(Xid.ping, { type: OpCode.ping });
  lines.push(`ping: ${formatReply(await client.reply(), prepared)}`);
  client.send(Xid.auth, { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('u:p') });
  lines.push(`auth: ${formatReply(await client.reply(), prepared)}`);
  // The server rejects a write without parsing it, so a truncated record gets the same error.
  client.sendRaw(encodeRawFrame(100, OpCode.setData, Buffer.from([0, 0])));
  lines.push(`setData, truncated: ${formatReply(await client.reply(), prepared)}`);
  client.send(101, { type: OpCode.closeSession });
  lines.push(`closeSession: ${formatReply(await client.reply(), prepared)}`);
  lines.push(`then ${(await client.frame()) === null ? 'closed' : 'more'}`);
  return lines;
}

const CREATE = { path: '/ro/new', data: DATA, acl: OPEN, flags: 0, ttlMs: 0 };
const REQUESTS: readonly Request[] = [
  { type: OpCode.exists, path: '/ro', watch: false },
  { type: OpCode.exists, path: '/none', watch: false },
  { type: OpCode.getData, path: '/ro', watch: false },
  { type: OpCode.getData, path: '/ro/e', watch: false },
  { type: OpCode.getChildren, path: '/ro', watch: false },
  { type: OpCode.getChildren2, path: '/ro', watch: false },
  { type: OpCode.getAcl, path: '/ro' },
  { type: OpCode.getAllChildrenNumber, path: '/ro' },
  { type: OpCode.getEphemerals, prefix: '/' },
  { type: OpCode.multiRead, ops: [{ type: OpCode.getData, path: '/ro', watch: false }] },
  { type: OpCode.whoAmI },
  { ...CREATE, type: OpCode.create },
  { ...CREATE, type: OpCode.create2 },
  { ...CREATE, type: OpCode.createContainer, flags: 4 },
  { ...CREATE, type: OpCode.createTtl, flags: 5, ttlMs: 1000 },
  { type: OpCode.delete, path: '/ro/child', version: -1 },
  { type: OpCode.setData, path: '/ro', data: DATA, version: -1 },
  { type: OpCode.setAcl, path: '/ro', acl: OPEN, version: -1 },
  { type: OpCode.multi, ops: [{ type: OpCode.delete, path: '/ro/child', version: -1 }] },
  { type: OpCode.sync, path: '/ro' },
  { type: OpCode.getData, path: '/ro/child', watch: false },
];

async function recordWatches(port: number, prepared: PreparedState): Promise<string[]> {
  const client = await connectReadOnly(port);
  const lines: string[] = [];
  const watchRequests: readonly Request[] = [
    { type: OpCode.getData, path: '/ro', watch: true },
    { type: OpCode.exists, path: '/none', watch: true },
    { type: OpCode.addWatch, path: '/ro', mode: 1 },
    { type: OpCode.checkWatches, path: '/ro', watcherType: 2 },
    { type: OpCode.removeWatches, path: '/ro', watcherType: 2 },
  ];
  for (const [i, request] of watchRequests.entries()) {
    const reply = await client.call(i + 1, request);
    lines.push(`watches, ${opCodeName(request.type)}: ${formatReply(reply, prepared)}`);
  }
  // A restored watch fires immediately if this server has a later change.
  client.send(Xid.setWatches, {
    type: OpCode.setWatches,
    relativeZxid: 0,
    dataWatches: ['/ro'],
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    recursiveWatches: [],
  });
  lines.push(`setWatches: ${formatReply(await client.reply(), prepared)}`);
  lines.push(`setWatches: ${formatReply(await client.reply(), prepared)}`);
  await client.end();
  return lines;
}

/** Records whether invalid operations close the connection, and how a session is resumed. */
async function recordDisconnects(port: number): Promise<string[]> {
  const lines: string[] = [];
  for (const opCode of [OpCode.check, OpCode.deleteContainer, OpCode.reconfig, 99]) {
    const client = await connectReadOnly(port);
    client.sendRaw(encodeRawFrame(1, opCode, Buffer.alloc(0)));
    const reply = await client.reply();
    // ZooKeeper queues the disconnect after this reply, and may answer a request in between.
    if (reply?.err !== ErrorCode.unimplemented)
      client.send(2, { type: OpCode.exists, path: '/none', watch: false });
    const next = await client.reply();
    const followUp = next === null ? 'closed' : `err ${next.err}`;
    lines.push(
      `${opCodeName(opCode)}: ${reply === null ? 'closed' : `err ${reply.err}`}, ${followUp}`,
    );
    await client.end();
  }
  const first = await WireClient.open(port);
  const response = await first.handshake({ readOnly: true });
  if (response === null) throw new Error('a read-only client was refused');
  const { session } = response;
  const password = sessionPassword(session);
  const second = await WireClient.open(port);
  const resumed = await second.handshake({ readOnly: true, session, password });
  lines.push(`resuming the session: ${formatHandshake(resumed, session)}`);
  lines.push(`the previous connection: ${(await first.frame()) === null ? 'closed' : 'open'}`);
  await second.end();
  return lines;
}

async function recordFourLetterWords(port: number): Promise<string[]> {
  const client = await connectReadOnly(port);
  const lines = [`isro: ${await fourLetter(port, 'isro')}`];
  for (const word of ['srvr', 'stat']) {
    const output = await fourLetter(port, word);
    lines.push(...output.split('\n').map((line) => `${word}: ${normalize(line)}`));
  }
  const mntr = parseMntr(await fourLetter(port, 'mntr'));
  for (const key of ['server_state', 'ephemerals_count', 'num_alive_connections', 'quorum_size']) {
    lines.push(`mntr: ${key} ${mntr.get(`zk_${key}`)}`);
  }
  lines.push(`mntr: learners ${mntr.get('zk_learners')}`);
  await client.end();
  return lines;
}

function normalize(line: string): string {
  return (
    line
      .replace(/^Zookeeper version: .*/, 'Zookeeper version: VERSION')
      .replace(/^Latency min\/avg\/max: .*/, 'Latency min/avg/max: LATENCY')
      // Hide the counters: ZooKeeper counts rejected requests as outstanding forever.
      .replace(/^(Received|Sent|Connections|Outstanding): \d+/, '$1: N')
      .replace(/^Zxid: 0x.*/, 'Zxid: ZXID')
      .replace(/^ \/127\.0\.0\.1:\d+\[\d\]\(.*\)$/, ' CONNECTION')
  );
}

async function connectReadOnly(port: number): Promise<WireClient> {
  const client = await WireClient.open(port);
  const response = await client.handshake({ readOnly: true });
  if (response === null || response.timeoutMs === 0) throw new Error('a client was refused');
  return client;
}

/** Formats the xid, error code, zxid and body size of a response. */
function formatReply(reply: WireReply | null, prepared: PreparedState): string {
  if (reply === null) return 'closed';
  const zxid = reply.zxid === prepared.lastZxid ? 'LAST' : String(reply.zxid);
  return `xid ${reply.xid}, err ${reply.err}, zxid ${zxid}, ${reply.body.remaining} bytes`;
}

function encodeRawFrame(xid: number, opCode: number, body: Buffer): Buffer {
  const writer = new JuteWriter(32);
  writer
    .int(8 + body.length)
    .int(xid)
    .int(opCode)
    .raw(body);
  return writer.take();
}

function opCodeName(opCode: number): string {
  return Object.entries(OpCode).find(([, code]) => code === opCode)?.[0] ?? `op ${opCode}`;
}
