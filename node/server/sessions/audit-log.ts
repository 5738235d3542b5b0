/**
 * The audit log: one log line for each write of this server's clients and for each failed login,
 * with ZooKeeper's field and operation names. A write is kept in memory when it is sent to the
 * leader and logged when it is applied, so a client cannot avoid the log by disconnecting.
 *
 * It must never log a password, a password hash or znode data, and never flushes a disk.
 */
import os from 'node:os';
import process from 'node:process';
import { aclText } from '../../common/formats/acl-text.ts';
import { JuteError } from '../../common/jute/errors.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { decodeRequest } from '../../common/jute/requests.ts';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { Ids, MultiOp, Request } from '../../core/request/requests.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { AclList, Id } from '../../core/tree/acl/acl.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';
import { formatZxid } from '../../core/zxid.ts';
import type { AppliedTxn, ChangeRecorder } from '../../storage/replica/replica.ts';
import { loginsOf } from './authentication.ts';

export interface AuditedClient {
  readonly id: SessionId;
  readonly ids: Ids;
  readonly isDisconnected: boolean;
}

interface Write {
  readonly client: AuditedClient;
  /** The client's ids when it sent the write. */
  readonly ids: Ids;
  readonly opCode: number;
  readonly body: Buffer;
}

type Fields = Readonly<Record<string, string | readonly string[] | undefined>>;

const OPERATIONS: ReadonlyMap<number, string> = new Map([
  [OpCode.create, 'create'],
  [OpCode.create2, 'create'],
  [OpCode.createContainer, 'create'],
  [OpCode.createTtl, 'create'],
  [OpCode.delete, 'delete'],
  [OpCode.setData, 'setData'],
  [OpCode.setAcl, 'setAcl'],
  [OpCode.multi, 'multiOperation'],
  [OpCode.reconfig, 'reconfig'],
]);
/** Indexed by `CreateMode`. */
const ZNODE_TYPES = `persistent ephemeral persistent_sequential ephemeral_sequential container
  persistent_with_ttl persistent_sequential_with_ttl`.split(/\s+/);
/** The ids of other schemes may have a password or its hash after the first colon. */
const PUBLIC_SCHEMES = new Set(['ip', 'sasl', 'x509']);
const FIELD_CHARS_MAX = 1024;
/** One transaction can delete 100,000 ephemerals, and logging them at once would stall Zab. */
const LINES_PER_ITERATION = 128;
/** Beyond this, the oldest line is written immediately: slowing down is better than a gap. */
const QUEUED_LINES_MAX = 32_768;

export class AuditLog implements ChangeRecorder {
  private readonly log: Pick<Log, 'info'>;
  private readonly timers: Pick<Timers, 'afterIteration'>;
  private readonly serverUser = readSystemUser();
  /** By session and cxid, oldest first: a client may reuse an xid on a new connection. */
  private readonly writes = new Map<string, Write[]>();
  /** The ephemerals that the current transaction has deleted. */
  private deletedPaths: string[] = [];
  private readonly queue = new PendingQueue<Fields>();
  private linesInIteration = 0;
  private hasStarted = false;

  constructor(log: Pick<Log, 'info'>, timers: Pick<Timers, 'afterIteration'>) {
    this.log = log;
    this.timers = timers;
  }

  onStarted(): void {
    this.hasStarted = true;
    this.add({ user: this.serverUser, operation: 'serverStart', result: 'success' });
  }

  /** Logs the unfinished writes and the exit, and drains the queue. */
  onExit(): void {
    this.abandonWrites(() => true);
    const user = this.serverUser;
    if (this.hasStarted) this.add({ user, operation: 'serverStop', result: 'invoked' });
    else this.add({ user, operation: 'serverStart', result: 'failure' });
    while (this.queue.length > 0) this.writeOldest();
  }

  /** `user` is the claimed name, if it is known. */
  onLoginFailed(ip: string, scheme: string, user?: string): void {
    const name = user === undefined ? undefined : truncate(user);
    this.add({ user: name, ip, operation: 'login', scheme: truncate(scheme), result: 'failure' });
  }

  /** Logs a write that a built-in service rejects before it reaches an in-process client. */
  onWriteRefused(ids: Ids, operation: string, path: string): void {
    this.add({ ...describeIds(ids), operation, znode: truncate(path), result: 'failure' });
  }

  /** `rejection` is the result of a write that is not sent upstream. */
  onWrite(
    client: AuditedClient,
    cxid: number,
    opCode: number,
    body: Buffer,
    rejection: TxnResult | null,
  ): void {
    if (!OPERATIONS.has(opCode)) return;
    const write = { client, ids: client.ids, opCode, body };
    if (rejection !== null) return this.addWrite(write, rejection);
    const key = `${client.id}:${cxid}`;
    this.writes.set(key, [...(this.writes.get(key) ?? []), write]);
  }

  onApplied({ header, txn, result }: AppliedTxn): void {
    const { deletedPaths } = this;
    if (deletedPaths.length > 0) this.deletedPaths = [];
    if (txn.type === OpCode.createSession) return;
    const zxid = formatZxid(header.zxid);
    if (txn.type === OpCode.closeSession) {
      const caller = { session: String(header.session), user: this.serverUser };
      const operation = 'ephemeralZNodeDeletionOnSessionCloseOrExpire';
      for (const path of deletedPaths) {
        this.add({ ...caller, operation, znode: truncate(path), result: 'success', zxid });
      }
      return;
    }
    const key = `${header.session}:${header.cxid}`;
    const writes = this.writes.get(key);
    const write = writes?.shift();
    if (writes?.length === 0) this.writes.delete(key);
    if (write !== undefined) this.addWrite(write, result, zxid);
  }

  /**
   * The server has a leader again. A write whose client is gone is not resent, so it was either
   * lost or is part of a snapshot from the leader.
   */
  onResumed(): void {
    this.abandonWrites(({ client }) => client.isDisconnected);
  }

  /** Called for each change to the tree. Collects the ephemerals that a closeSession deletes. */
  record(kind: string, node: Znode): void {
    if (kind === 'deleted' && node.isEphemeral) this.deletedPaths.push(node.path);
  }

  clear(): void {}

  private abandonWrites(isAbandoned: (write: Write) => boolean): void {
    for (const [key, writes] of this.writes) {
      for (const write of writes.filter(isAbandoned)) this.addWrite(write, null);
      const remaining = writes.filter((write) => !isAbandoned(write));
      if (remaining.length > 0) this.writes.set(key, remaining);
      else this.writes.delete(key);
    }
  }

  /** `outcome` is null if it is unknown. */
  private addWrite(write: Write, outcome: TxnResult | null, zxid?: string): void {
    const caller = { session: String(write.client.id), ...describeIds(write.ids) };
    const request = decodeOrNull(write);
    const isSuccess = outcome !== null && !isFailure(outcome);
    const result = isSuccess ? 'success' : outcome === null ? 'invoked' : 'failure';
    if (request?.type !== OpCode.multi || !isSuccess) {
      const operation = OPERATIONS.get(write.opCode);
      return this.add({ ...caller, operation, ...describe(request, outcome), result, zxid });
    }
    for (const [index, op] of request.ops.entries()) {
      const operation = OPERATIONS.get(op.type);
      if (operation === undefined) continue;
      this.add({ ...caller, operation, ...describe(op, outcome.results?.[index]), result, zxid });
    }
  }

  private add(fields: Fields): void {
    this.queue.push(fields);
    if (this.queue.length > QUEUED_LINES_MAX) this.writeOldest();
    this.drain();
  }

  private drain(): void {
    while (this.queue.length > 0 && this.linesInIteration < LINES_PER_ITERATION) {
      this.linesInIteration += 1;
      this.writeOldest();
      if (this.linesInIteration > 1) continue;
      this.timers.afterIteration(() => {
        this.linesInIteration = 0;
        this.drain();
      });
    }
  }

  private writeOldest(): void {
    this.log.info('audit', this.queue.shift());
  }
}

/**
 * The field `user` has names only, as in ZooKeeper. A digest user can take any name, including a
 * SASL user's, so the field `ids` lists each one as `scheme:name`.
 */
function describeIds(all: Ids): Fields {
  const ids = loginsOf(all);
  const nameOf = (id: Id): string => truncate(splitSecret(id)[0]);
  const users = ids.filter(({ scheme }) => scheme !== 'super');
  return {
    user: users.map(nameOf).join(','),
    ids: ids.map((id) => `${id.scheme}:${nameOf(id)}`),
    ip: ids.find(({ scheme }) => scheme === 'ip')?.id,
  };
}

function describe(
  request: Request | MultiOp | null,
  outcome: TxnResult | null | undefined,
): Fields {
  if (request?.type === OpCode.multi) {
    // The operations before the one that failed have no error code.
    const failed = request.ops[outcome?.results?.findIndex(({ err }) => err !== 0) ?? -1];
    return { znode: failed === undefined ? undefined : truncate(failed.path) };
  }
  if (request === null || !('path' in request)) return {};
  return {
    znode: truncate(outcome?.path ?? request.path),
    znode_type: 'flags' in request ? ZNODE_TYPES[request.flags] : undefined,
    acl: request.type === OpCode.setAcl ? truncate(aclText(mask(request.acl ?? []))) : undefined,
  };
}

/** Replaces each secret with `x`, as getACL does for a client without admin permission. */
function mask(acl: AclList): AclList {
  return acl.map(({ perms, id }) => {
    const [name, hasSecret] = splitSecret(id);
    return { perms, id: { scheme: id.scheme, id: hasSecret ? `${name}:x` : name } };
  });
}

function splitSecret({ scheme, id }: Id): [name: string, hasSecret: boolean] {
  const colon = PUBLIC_SCHEMES.has(scheme) ? -1 : id.indexOf(':');
  return colon === -1 ? [id, false] : [id.slice(0, colon), true];
}

function isFailure({ type, results }: TxnResult): boolean {
  return type === OpCode.error || results?.some(isFailure) === true;
}

/** Null for a malformed request, which the leader rejects. */
function decodeOrNull({ opCode, body }: Write): Request | null {
  try {
    return decodeRequest(opCode, new JuteReader(body));
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

function truncate(text: string): string {
  return text.length > FIELD_CHARS_MAX ? `${text.slice(0, FIELD_CHARS_MAX)}…` : text;
}

/** In a container, the user id often has no name. */
function readSystemUser(): string {
  try {
    return os.userInfo().username;
  } catch {
    return String(process.getuid?.());
  }
}
