/** A JAAS file with test users, and a connection that logs in step by step and reports codes. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { CLIENT_SERVICE, DigestMd5Client } from '../../../node/common/formats/digest-md5.ts';
import type { ConnectRequest, ConnectResponse } from '../../../node/common/jute/connect.ts';
import { decodeWhoAmIReply } from '../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { WireClient } from './wire-client.ts';

export const PROVIDER_PACKAGE = 'org.apache.zookeeper.server.auth';
export const LOGIN_MODULE = `${PROVIDER_PACKAGE}.DigestLoginModule required`;
export const PASSWORDS = {
  bob: 'bob-secret',
  ana: 'grüne Tür',
  admin: 'admin-secret',
  super: 'super-secret',
};
const USERS = new Map(Object.entries(PASSWORDS));

/** Writes a file with a Server section for PASSWORDS, and returns its path. */
export function writeJaasFile(dir: string): string {
  const file = path.join(dir, 'jaas.conf');
  const users = Object.entries(PASSWORDS).map(([user, password]) => `user_${user}="${password}"`);
  fs.writeFileSync(file, `Server {\n${LOGIN_MODULE}\n${users.join('\n')};\n};\n`);
  return file;
}

export function encodeSaslFrame(xid: number, token: Uint8Array): Buffer {
  const head = Buffer.alloc(16);
  for (const [index, value] of [12 + token.length, xid, OpCode.sasl, token.length].entries()) {
    head.writeInt32BE(value, 4 * index);
  }
  return Buffer.concat([head, token]);
}

/** The error code of a reply. */
export type Outcome = number | 'closed' | 'no token';

export class LoginClient {
  readonly wire: WireClient;
  readonly response: ConnectResponse;

  static async open(
    target: number | Socket,
    request: Partial<ConnectRequest> = {},
  ): Promise<LoginClient> {
    const wire =
      typeof target === 'number' ? await WireClient.open(target) : new WireClient(target);
    const response = await wire.handshake(request);
    assert.ok(response !== null, 'the server accepts a session');
    return new LoginClient(wire, response);
  }

  /** A connection on which `user` has logged in. */
  static async openAs(port: number, user: string, request = {}): Promise<LoginClient> {
    const client = await LoginClient.open(port, request);
    assert.equal(await client.logIn(user), 0);
    return client;
  }

  private constructor(wire: WireClient, response: ConnectResponse) {
    this.wire = wire;
    this.response = response;
  }

  /** Uses the xids 1 and 2, which later requests use again, as in kazoo. */
  async logIn(username: string, password = USERS.get(username) ?? ''): Promise<Outcome> {
    const digest = new DigestMd5Client(CLIENT_SERVICE, { username, password });
    const challenge = await this.sendToken(1, Buffer.alloc(0));
    if (typeof challenge !== 'object') return challenge;
    const proof = await this.sendToken(2, digest.respond(challenge));
    if (typeof proof !== 'object') return proof;
    digest.verify(proof);
    return 0;
  }

  async sendToken(xid: number, token: Uint8Array): Promise<Uint8Array | Outcome> {
    this.wire.sendRaw(encodeSaslFrame(xid, token));
    const reply = await this.wire.reply();
    if (reply === null) return 'closed';
    assert.deepEqual([reply.xid, reply.zxid], [xid, 0]);
    return reply.body.bufferOrNull() ?? (reply.err || 'no token');
  }

  async call(request: Request, xid = 1): Promise<Outcome> {
    return (await this.wire.call(xid, request))?.err ?? 'closed';
  }

  addAuth(scheme: string, auth: string): Promise<Outcome> {
    return this.call({ type: OpCode.auth, scheme, auth: Buffer.from(auth) }, Xid.auth);
  }

  create(znode: string, scheme: string, id = ''): Promise<Outcome> {
    const acl = [{ perms: 31, id: { scheme, id } }];
    return this.call({ type: OpCode.create, path: znode, data: null, acl, flags: 0, ttlMs: 0 });
  }

  get(znode: string): Promise<Outcome> {
    return this.call({ type: OpCode.getData, path: znode, watch: false });
  }

  set(znode: string): Promise<Outcome> {
    return this.call({ type: OpCode.setData, path: znode, data: null, version: -1 });
  }

  /** The connection's ids other than its address, sorted. */
  async whoAmI(): Promise<string | Outcome> {
    const reply = await this.wire.call(2, { type: OpCode.whoAmI });
    if (reply?.err !== 0) return reply?.err ?? 'closed';
    const ids = decodeWhoAmIReply(reply.body).filter(({ scheme }) => scheme !== 'ip');
    return ids
      .map(({ scheme, id }) => `${scheme}:${id}`)
      .sort()
      .join(' ');
  }
}
