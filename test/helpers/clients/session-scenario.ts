/**
 * Records, line by line, what a client observes with local sessions enabled. The scenario runs on
 * ZooKeeper, on Picket and on a mixed ensemble, and the outputs are compared. The lines contain no
 * ids, zxids or times.
 */

import { decodeMultiReply } from '../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type MultiOp, type Request } from '../../../node/core/request/requests.ts';
import { fourLetter, serverReport } from '../admin/four-letter.ts';
import { awaitEqualZxids, type Ensemble } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';
import { type Credentials, WireClient, type WireReply } from './wire-client.ts';

const WAIT_MS = 20_000;
const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];

export function buildCreate(path: string, flags: number = CreateMode.persistent) {
  return { type: OpCode.create, path, data: null, acl: OPEN, flags, ttlMs: 0 } as const;
}

export interface WireSession {
  readonly connection: WireClient;
  readonly credentials: Credentials;
}

/** A new session at server `sid`. */
export async function newSession(
  ensemble: Ensemble,
  sid: number,
  timeoutMs = 10_000,
): Promise<WireSession> {
  const connection = await WireClient.open(ensemble.server(sid).clientPort);
  const response = await connection.handshake({ timeoutMs });
  if (response === null || response.timeoutMs === 0) throw new Error(`no session at server ${sid}`);
  const { session, password } = response;
  return { connection, credentials: { session, password: password ?? new Uint8Array() } };
}

/** Resumes the session on server `sid`; returns null if it has expired. */
export async function resume(
  ensemble: Ensemble,
  sid: number,
  credentials: Credentials,
): Promise<WireClient | null> {
  const connection = await WireClient.open(ensemble.server(sid).clientPort);
  const response = await connection.handshake({ ...credentials, timeoutMs: 10_000 });
  if (response === null) throw new Error(`server ${sid} closed the connection`);
  if (response.timeoutMs > 0) return connection;
  await connection.awaitClosed();
  return null;
}

/** `zk_local_sessions` and `zk_global_sessions` of a server. */
export async function sessionCounts(
  ensemble: Ensemble,
  sid: number,
): Promise<{ readonly local: number; readonly global: number }> {
  const text = await fourLetter(ensemble.server(sid).clientPort, 'mntr');
  const count = (name: string): number =>
    Number(new RegExp(`^zk_${name}_sessions\t(\\d+)$`, 'm').exec(text)?.[1]);
  return { local: count('local'), global: count('global') };
}

export class SessionScenario {
  readonly lines: string[] = [];
  private readonly ensemble: Ensemble;
  private readonly homeSid: number;
  private readonly otherSid: number;
  private readonly root: string;
  private xid = 0;
  private before = { local: 0, global: 0 };

  /**
   * Sessions are created on `homeSid` and try to move to `otherSid`. Use a different `root` per
   * run.
   */
  constructor(ensemble: Ensemble, homeSid: number, otherSid: number, root: string) {
    this.ensemble = ensemble;
    this.homeSid = homeSid;
    this.otherSid = otherSid;
    this.root = root;
  }

  async run(): Promise<readonly string[]> {
    await this.checkLocalSession();
    this.before = await sessionCounts(this.ensemble, this.homeSid);
    await this.checkEphemerals();
    await this.checkMove();
    await this.checkClose();
    await this.checkExpiry();
    return this.lines;
  }

  private async checkLocalSession(): Promise<void> {
    const { ensemble, homeSid, otherSid, root } = this;
    this.before = await sessionCounts(ensemble, homeSid);
    const before = await this.zxid();
    const { connection, credentials } = await newSession(ensemble, homeSid);
    this.record('a new session creates a transaction', (await this.zxid()) !== before);
    await this.recordCounts('with a new session');
    await this.call('create', connection, buildCreate(root));
    await this.call('setData', connection, buildSetData(root));
    await this.call('setACL', connection, {
      type: OpCode.setAcl,
      path: root,
      acl: OPEN,
      version: -1,
    });
    await this.call('multi', connection, {
      type: OpCode.multi,
      ops: [buildCreate(`${root}/plain`), buildSetData(root)],
    });
    await this.call('sync', connection, { type: OpCode.sync, path: '/' });
    await this.call('getData', connection, { type: OpCode.getData, path: root, watch: true });
    connection.send(this.nextXid(), buildSetData(root));
    const event = await connection.reply();
    this.record('its watch fires', event?.xid === Xid.notification);
    this.record('then the reply', (await connection.reply())?.err);
    await this.call('getEphemerals', connection, { type: OpCode.getEphemerals, prefix: '/' });

    const resumed = await resume(ensemble, homeSid, credentials);
    this.record('resumes on its server', resumed !== null);
    await connection.awaitClosed();
    const movedConnection = await resume(ensemble, otherSid, credentials);
    this.record('resumes on another server', movedConnection !== null);
    if (resumed === null) return;
    await this.call('setData on its server afterwards', resumed, buildSetData(root));
    await resumed.call(this.nextXid(), { type: OpCode.closeSession });
    await resumed.awaitClosed();
  }

  private async checkEphemerals(): Promise<void> {
    const { ensemble, homeSid, root } = this;
    for (const [name, request] of ephemeralWrites(root)) {
      const { connection } = await newSession(ensemble, homeSid);
      await this.call(`${name} of an ephemeral`, connection, request);
      await this.recordCounts('after it');
      await this.call('setData', connection, buildSetData(root));
      await this.call('closeSession', connection, { type: OpCode.closeSession });
      await connection.awaitClosed();
      await this.recordCounts('after the end');
      this.record('the ephemeral exists', await this.exists(pathOf(request)));
    }
  }

  /** An upgraded session moves to another server with its ephemerals. */
  private async checkMove(): Promise<void> {
    const { ensemble, homeSid, otherSid, root } = this;
    const { connection, credentials } = await newSession(ensemble, homeSid);
    const ephemeralPath = `${root}/mine`;
    const reply = await connection.call(
      this.nextXid(),
      buildCreate(ephemeralPath, CreateMode.ephemeral),
    );
    if (reply?.err !== ErrorCode.ok) {
      await connection.call(this.nextXid(), { type: OpCode.closeSession });
      return;
    }
    // A ZooKeeper follower that has not applied the upgrade yet drops the session's requests.
    await awaitEqualZxids(ensemble);
    const movedConnection = await resume(ensemble, otherSid, credentials);
    this.record('an upgraded session resumes on another server', movedConnection !== null);
    if (movedConnection === null) return;
    await this.call('setData there', movedConnection, buildSetData(ephemeralPath));
    connection.send(this.nextXid(), buildSetData(ephemeralPath));
    this.record('a write on the old connection', (await connection.reply())?.err ?? 'closed');
    await this.call('closeSession there', movedConnection, { type: OpCode.closeSession });
    this.record('the ephemeral exists', await this.exists(ephemeralPath));
  }

  private async checkClose(): Promise<void> {
    const { ensemble, homeSid } = this;
    const { connection, credentials } = await newSession(ensemble, homeSid);
    const before = await this.zxid();
    await this.call('closeSession of a local session', connection, { type: OpCode.closeSession });
    await connection.awaitClosed();
    this.record('that created a transaction', (await this.zxid()) !== before);
    this.record('resumes', (await resume(ensemble, homeSid, credentials)) !== null);
  }

  private async checkExpiry(): Promise<void> {
    const { ensemble, homeSid } = this;
    const { connection, credentials } = await newSession(ensemble, homeSid, 1);
    await connection.awaitClosed();
    this.record('an idle session expires', true);
    const report = await serverReport(ensemble.server(homeSid).clientPort);
    const resumed = await resume(ensemble, homeSid, credentials).catch((error: unknown) => {
      if (report?.version.includes('picket') !== false) throw error;
      // While ZooKeeper is still closing a session, it may disconnect without a response.
      return resume(ensemble, homeSid, credentials);
    });
    this.record('resumes', resumed !== null);
  }

  private record(what: string, value: unknown): void {
    this.lines.push(`${what}: ${String(value)}`);
  }

  private async call(what: string, connection: WireClient, request: Request): Promise<void> {
    const reply = await connection.call(this.nextXid(), request);
    this.record(what, reply === null ? 'closed' : formatOutcome(request, reply));
  }

  /** Records the change in the session counts. */
  private async recordCounts(when: string): Promise<void> {
    const { local, global } = await sessionCounts(this.ensemble, this.homeSid);
    const delta = `+${local - this.before.local}, +${global - this.before.global}`;
    this.record(`sessions ${when}, local and global`, delta);
  }

  private async exists(path: string): Promise<boolean> {
    const { connection } = await newSession(this.ensemble, this.homeSid);
    await connection.call(1, { type: OpCode.sync, path: '/' });
    const reply = await connection.call(2, { type: OpCode.exists, path, watch: false });
    await connection.call(3, { type: OpCode.closeSession });
    return reply?.err === ErrorCode.ok;
  }

  private zxid(): Promise<number> {
    const { clientPort } = this.ensemble.server(this.homeSid);
    return until('a zxid', WAIT_MS, async () => (await serverReport(clientPort))?.zxid);
  }

  private nextXid(): number {
    this.xid += 1;
    return this.xid;
  }
}

function buildSetData(path: string) {
  return { type: OpCode.setData, path, data: Buffer.from('x'), version: -1 } as const;
}

function ephemeralWrites(root: string): ReadonlyArray<readonly [name: string, request: Request]> {
  const path = `${root}/owned`;
  const ops: MultiOp[] = [
    buildSetData(root),
    buildCreate(path, CreateMode.ephemeral),
    buildSetData(root),
  ];
  return [
    ['create', buildCreate(path, CreateMode.ephemeral)],
    ['create2', { ...buildCreate(path, CreateMode.ephemeral), type: OpCode.create2 }],
    ['multi', { type: OpCode.multi, ops }],
    ['create below a missing parent', buildCreate(`${root}/no/such`, CreateMode.ephemeral)],
  ];
}

function pathOf(request: Request): string {
  if (request.type === OpCode.multi) return request.ops.map((op) => op.path)[1] ?? '';
  return 'path' in request ? request.path : '';
}

/** The error code, and for a multi that of each operation. */
function formatOutcome(request: Request, { err, body }: WireReply): string {
  if (request.type !== OpCode.multi || err !== ErrorCode.ok) return String(err);
  const errors = decodeMultiReply(body).map((result) => result.err);
  return `${err} of ${errors.join(' ')}`;
}
