/**
 * Records, line by line, what a client observes with local sessions enabled. The scenario runs on
 * ZooKeeper, on Picket and on a mixed ensemble, and the outputs are compared. The lines contain no
 * ids, zxids or times.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type MultiOp, type Request } from '../../../node/core/request/requests.ts';
import { decodeMultiReply } from '../../../node/jute/reply-decoder.ts';
import { Xid } from '../../../node/jute/xids.ts';
import { fourLetter, serverReport } from '../admin/four-letter.ts';
import type { Ensemble } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';
import { type Credentials, WireClient, type WireReply } from './wire-client.ts';

const WAIT_MS = 20_000;
const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];

export function createOf(path: string, flags: number = CreateMode.persistent) {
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
  const answer = await connection.hello({ timeoutMs });
  if (answer === null || answer.timeoutMs === 0) throw new Error(`no session at server ${sid}`);
  const { session, password } = answer;
  return { connection, credentials: { session, password: password ?? new Uint8Array() } };
}

/** Resumes the session on server `sid`; returns null if it has expired. */
export async function resume(
  ensemble: Ensemble,
  sid: number,
  credentials: Credentials,
): Promise<WireClient | null> {
  const connection = await WireClient.open(ensemble.server(sid).clientPort);
  const answer = await connection.hello({ ...credentials, timeoutMs: 10_000 });
  if (answer === null) throw new Error(`server ${sid} closed the connection`);
  if (answer.timeoutMs > 0) return connection;
  await connection.closed();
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
  private readonly home: number;
  private readonly away: number;
  private readonly root: string;
  private xid = 0;
  private before = { local: 0, global: 0 };

  /** Sessions are created on `home` and try to move to `away`. Use a different `root` per run. */
  constructor(ensemble: Ensemble, home: number, away: number, root: string) {
    this.ensemble = ensemble;
    this.home = home;
    this.away = away;
    this.root = root;
  }

  async run(): Promise<readonly string[]> {
    await this.asLocal();
    this.before = await sessionCounts(this.ensemble, this.home);
    await this.ephemerals();
    await this.moved();
    await this.closes();
    await this.expires();
    return this.lines;
  }

  private async asLocal(): Promise<void> {
    const { ensemble, home, away, root } = this;
    this.before = await sessionCounts(ensemble, home);
    const before = await this.zxid();
    const { connection, credentials } = await newSession(ensemble, home);
    this.note('a new session creates a transaction', (await this.zxid()) !== before);
    await this.counts('with a new session');
    await this.call('create', connection, createOf(root));
    await this.call('setData', connection, setDataOf(root));
    await this.call('setACL', connection, {
      type: OpCode.setAcl,
      path: root,
      acl: OPEN,
      version: -1,
    });
    await this.call('multi', connection, {
      type: OpCode.multi,
      ops: [createOf(`${root}/plain`), setDataOf(root)],
    });
    await this.call('sync', connection, { type: OpCode.sync, path: '/' });
    await this.call('getData', connection, { type: OpCode.getData, path: root, watch: true });
    connection.send(this.nextXid(), setDataOf(root));
    const event = await connection.reply();
    this.note('its watch fires', event?.xid === Xid.notification);
    this.note('then the reply', (await connection.reply())?.err);
    await this.call('getEphemerals', connection, { type: OpCode.getEphemerals, prefix: '/' });

    const again = await resume(ensemble, home, credentials);
    this.note('resumes on its server', again !== null);
    await connection.closed();
    const elsewhere = await resume(ensemble, away, credentials);
    this.note('resumes on another server', elsewhere !== null);
    if (again === null) return;
    await this.call('setData on its server afterwards', again, setDataOf(root));
    await again.call(this.nextXid(), { type: OpCode.closeSession });
    await again.closed();
  }

  private async ephemerals(): Promise<void> {
    const { ensemble, home, root } = this;
    for (const [name, request] of ephemeralWrites(root)) {
      const { connection } = await newSession(ensemble, home);
      await this.call(`${name} of an ephemeral`, connection, request);
      await this.counts('after it');
      await this.call('setData', connection, setDataOf(root));
      await this.call('closeSession', connection, { type: OpCode.closeSession });
      await connection.closed();
      await this.counts('after the end');
      this.note('the ephemeral exists', await this.exists(pathOf(request)));
    }
  }

  /** An upgraded session moves to another server with its ephemerals. */
  private async moved(): Promise<void> {
    const { ensemble, home, away, root } = this;
    const { connection, credentials } = await newSession(ensemble, home);
    const mine = `${root}/mine`;
    const reply = await connection.call(this.nextXid(), createOf(mine, CreateMode.ephemeral));
    if (reply?.err !== ErrorCode.ok) {
      await connection.call(this.nextXid(), { type: OpCode.closeSession });
      return;
    }
    const elsewhere = await resume(ensemble, away, credentials);
    this.note('an upgraded session resumes on another server', elsewhere !== null);
    if (elsewhere === null) return;
    await this.call('setData there', elsewhere, setDataOf(mine));
    connection.send(this.nextXid(), setDataOf(mine));
    this.note('a write on the old connection', (await connection.reply())?.err ?? 'closed');
    await this.call('closeSession there', elsewhere, { type: OpCode.closeSession });
    this.note('the ephemeral exists', await this.exists(mine));
  }

  private async closes(): Promise<void> {
    const { ensemble, home } = this;
    const { connection, credentials } = await newSession(ensemble, home);
    const before = await this.zxid();
    await this.call('closeSession of a local session', connection, { type: OpCode.closeSession });
    await connection.closed();
    this.note('that created a transaction', (await this.zxid()) !== before);
    this.note('resumes', (await resume(ensemble, home, credentials)) !== null);
  }

  private async expires(): Promise<void> {
    const { ensemble, home } = this;
    const { connection, credentials } = await newSession(ensemble, home, 1);
    await connection.closed();
    this.note('an idle session expires', true);
    const report = await serverReport(ensemble.server(home).clientPort);
    const again = await resume(ensemble, home, credentials).catch((error: unknown) => {
      if (report?.version.includes('picket') !== false) throw error;
      // While ZooKeeper is still closing a session, it may disconnect without a response.
      return resume(ensemble, home, credentials);
    });
    this.note('resumes', again !== null);
  }

  private note(what: string, value: unknown): void {
    this.lines.push(`${what}: ${String(value)}`);
  }

  private async call(what: string, connection: WireClient, request: Request): Promise<void> {
    const reply = await connection.call(this.nextXid(), request);
    this.note(what, reply === null ? 'closed' : outcomeOf(request, reply));
  }

  /** Records the change in the session counts. */
  private async counts(when: string): Promise<void> {
    const { local, global } = await sessionCounts(this.ensemble, this.home);
    const more = `+${local - this.before.local}, +${global - this.before.global}`;
    this.note(`sessions ${when}, local and global`, more);
  }

  private async exists(path: string): Promise<boolean> {
    const { connection } = await newSession(this.ensemble, this.home);
    await connection.call(1, { type: OpCode.sync, path: '/' });
    const reply = await connection.call(2, { type: OpCode.exists, path, watch: false });
    await connection.call(3, { type: OpCode.closeSession });
    return reply?.err === ErrorCode.ok;
  }

  private zxid(): Promise<number> {
    const { clientPort } = this.ensemble.server(this.home);
    return until('a zxid', WAIT_MS, async () => (await serverReport(clientPort))?.zxid);
  }

  private nextXid(): number {
    this.xid += 1;
    return this.xid;
  }
}

function setDataOf(path: string) {
  return { type: OpCode.setData, path, data: Buffer.from('x'), version: -1 } as const;
}

function ephemeralWrites(root: string): ReadonlyArray<readonly [name: string, request: Request]> {
  const path = `${root}/owned`;
  const ops: MultiOp[] = [setDataOf(root), createOf(path, CreateMode.ephemeral), setDataOf(root)];
  return [
    ['create', createOf(path, CreateMode.ephemeral)],
    ['create2', { ...createOf(path, CreateMode.ephemeral), type: OpCode.create2 }],
    ['multi', { type: OpCode.multi, ops }],
    ['create below a missing parent', createOf(`${root}/no/such`, CreateMode.ephemeral)],
  ];
}

function pathOf(request: Request): string {
  if (request.type === OpCode.multi) return request.ops.map((op) => op.path)[1] ?? '';
  return 'path' in request ? request.path : '';
}

/** The error code, and for a multi that of each operation. */
function outcomeOf(request: Request, { err, body }: WireReply): string {
  if (request.type !== OpCode.multi || err !== ErrorCode.ok) return String(err);
  const errors = decodeMultiReply(body).map((result) => result.err);
  return `${err} of ${errors.join(' ')}`;
}
