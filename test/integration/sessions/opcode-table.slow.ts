/**
 * Verifies the manual's opcode table: each opcode appears once with its number, and a server
 * responds as its row states. If ZooKeeper is installed, it is checked against the same rows, and
 * must differ on the row that lists Picket's deviations.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { encodeRequestFrame } from '../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import {
  type CreateRequest,
  type Request,
  WatcherType,
} from '../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { isZooKeeper39 } from '../../helpers/apache/versions.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, REPO_DIR } from '../../helpers/servers/picket.ts';

const ROWS = [
  ['served', /^Same as ZooKeeper$/],
  ['off', /^Same as ZooKeeper: `ReconfigDisabled` without `reconfigEnabled=true`$/],
  ['unknown', /^`Unimplemented` and disconnect, like ZooKeeper$/],
  ['refused', /^`Unimplemented` and disconnect, unlike ZooKeeper$/],
] as const;
type Claim = (typeof ROWS)[number][0];

interface OpcodeResponse {
  readonly err: number | null;
  readonly body: string;
  readonly isOpen: boolean;
}

const PAGE = 'docs/reference/compatibility.md';
const XID = 7;
const NODE = '/table';
const NO_OPCODE = 99;

test('the table in docs/reference/compatibility.md lists each opcode once, with its number', () => {
  const claims = parseClaims(readPage());
  const numbers = Object.values(OpCode).sort((a, b) => a - b);
  assert.deepEqual(
    [...claims.keys()].sort((a, b) => a - b),
    numbers,
  );
});

test('Picket handles every opcode as docs/reference/compatibility.md states', async () => {
  const ensemble = await PicketEnsemble.start(1);
  try {
    await checkAll(ensemble, (claim) => claim);
  } finally {
    await ensemble.stop();
  }
});

test('ZooKeeper handles every opcode as docs/reference/compatibility.md states', {
  skip: apacheUnavailableReason() ?? false,
}, async () => {
  const ensemble = await ApacheEnsemble.start(1, {
    jvmFlags: ['-Dzookeeper.extendedTypesEnabled=true'],
  });
  try {
    await checkAll(ensemble, (claim, opCode) => {
      const isServed = claim === 'refused' || (opCode === OpCode.check && !isZooKeeper39);
      return isServed ? undefined : claim;
    });
  } finally {
    await ensemble.stop();
  }
});

const PINGS = 30;

/**
 * Sends each opcode on a separate connection and checks the response against its table row. If
 * `expected` returns undefined, any response except Unimplemented is accepted.
 */
async function checkAll(
  ensemble: Ensemble,
  expected: (claim: Claim, opCode: number) => Claim | undefined,
): Promise<void> {
  const port = ensemble.servers[0]?.clientPort ?? 0;
  const setUp = await openSession(port);
  assert.equal((await setUp.call(1, buildCreate(OpCode.create, NODE, 0)))?.err, ErrorCode.ok);
  const claims = new Map([...parseClaims(readPage()), [NO_OPCODE, 'unknown'] as const]);
  for (const [opCode, claim] of claims) {
    const response = await sendOpcode(port, opCode);
    const expectedClaim = expected(claim, opCode);
    const what = `opcode ${opCode}`;
    if (expectedClaim !== undefined)
      assert.deepEqual(response, expectedResponse(expectedClaim, opCode, response), what);
    else assert.notEqual(response.err, ErrorCode.unimplemented, what);
  }
  setUp.drop();
}

/** The response that a row requires. Other tests check the bodies of served requests. */
function expectedResponse(claim: Claim, opCode: number, { body }: OpcodeResponse): OpcodeResponse {
  switch (claim) {
    case 'served':
      return { err: ErrorCode.ok, body, isOpen: opCode !== OpCode.closeSession };
    case 'off':
      return { err: ErrorCode.reconfigDisabled, body: '', isOpen: true };
    case 'unknown':
    case 'refused':
      return { err: ErrorCode.unimplemented, body: '', isOpen: false };
  }
}

async function sendOpcode(port: number, opCode: number): Promise<OpcodeResponse> {
  const connection = await openSession(port);
  const watch = await connection.call(1, { type: OpCode.getData, path: NODE, watch: true });
  assert.equal(watch?.err, ErrorCode.ok);
  connection.sendRaw(buildProbe(opCode));
  const frame = await nextReply(connection);
  const response = { err: frame?.readInt32BE(12) ?? null, body: frame?.toString('hex', 16) ?? '' };
  // ZooKeeper may respond to a few pings between a rejection and closing the connection.
  let isOpen = true;
  for (let ping = 0; isOpen && ping < PINGS; ping += 1) {
    connection.send(Xid.ping, { type: OpCode.ping });
    isOpen = (await nextReply(connection)) !== null;
  }
  connection.drop();
  return { ...response, isOpen };
}

/** The next frame that is not a watch event. */
async function nextReply(connection: WireClient): Promise<Buffer | null> {
  for (;;) {
    const frame = await connection.frame();
    if (frame === null || frame.readInt32BE(0) !== Xid.notification) return frame;
  }
}

async function openSession(port: number): Promise<WireClient> {
  const connection = await WireClient.open(port);
  const response = await connection.handshake();
  assert.ok(response !== null && response.timeoutMs > 0);
  return connection;
}

/** A valid request for the opcode. Those that no client sends are built from raw bytes. */
function buildProbe(opCode: number): Buffer {
  switch (opCode) {
    case OpCode.check:
      return rawRequest(opCode, encodePathHex('/absent'), '00000000');
    case OpCode.deleteContainer:
      return rawRequest(opCode, encodePathHex('/absent'));
    case OpCode.reconfig:
      return rawRequest(opCode, 'ffffffff'.repeat(3), 'f'.repeat(16));
    case OpCode.sasl:
      return rawRequest(opCode, '00000000');
  }
  const request = REQUESTS.find(({ type }) => type === opCode);
  if (request === undefined) return rawRequest(opCode);
  const writer = new JuteWriter();
  encodeRequestFrame(writer, request.type === OpCode.auth ? Xid.auth : XID, request);
  return Buffer.from(writer.take());
}

function buildCreate(type: CreateRequest['type'], path: string, flags: number): CreateRequest {
  const ttlMs = type === OpCode.createTtl ? 60_000 : 0;
  return { type, path, data: Buffer.from('data'), acl: OPEN_ACL_UNSAFE, flags, ttlMs };
}

const NO_WATCHES = {
  relativeZxid: 0,
  dataWatches: [NODE],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  recursiveWatches: [],
};

const REQUESTS: readonly Request[] = [
  buildCreate(OpCode.create, '/created', 0),
  buildCreate(OpCode.create2, '/created2', 1),
  buildCreate(OpCode.createContainer, '/container', 4),
  buildCreate(OpCode.createTtl, '/ttl', 5),
  { type: OpCode.delete, path: '/created', version: -1 },
  { type: OpCode.exists, path: NODE, watch: true },
  { type: OpCode.getData, path: NODE, watch: true },
  { type: OpCode.setData, path: NODE, data: Buffer.from('new'), version: -1 },
  { type: OpCode.getAcl, path: NODE },
  { type: OpCode.setAcl, path: NODE, acl: OPEN_ACL_UNSAFE, version: -1 },
  { type: OpCode.getChildren, path: '/', watch: false },
  { type: OpCode.getChildren2, path: '/', watch: false },
  { type: OpCode.sync, path: NODE },
  { type: OpCode.ping },
  {
    type: OpCode.multi,
    ops: [
      { type: OpCode.check, path: NODE, version: -1 },
      buildCreate(OpCode.create, '/multi', 0),
      buildCreate(OpCode.create2, '/multi/2', 0),
      buildCreate(OpCode.createContainer, '/multi/container', 4),
      buildCreate(OpCode.createTtl, '/multi/ttl', 5),
      { type: OpCode.setData, path: '/multi', data: null, version: 0 },
      { type: OpCode.delete, path: '/multi/2', version: 0 },
    ],
  },
  {
    type: OpCode.multiRead,
    ops: [
      { type: OpCode.getData, path: NODE, watch: false },
      { type: OpCode.getChildren, path: '/', watch: false },
    ],
  },
  { type: OpCode.checkWatches, path: NODE, watcherType: WatcherType.data },
  { type: OpCode.removeWatches, path: NODE, watcherType: WatcherType.data },
  { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('bob:secret') },
  { type: OpCode.setWatches, ...NO_WATCHES },
  { type: OpCode.setWatches2, ...NO_WATCHES },
  { type: OpCode.getEphemerals, prefix: '/' },
  { type: OpCode.getAllChildrenNumber, path: '/' },
  { type: OpCode.addWatch, path: NODE, mode: 1 },
  { type: OpCode.whoAmI },
  { type: OpCode.createSession, timeoutMs: 10_000 },
  { type: OpCode.closeSession },
];

function encodePathHex(text: string): string {
  const bytes = Buffer.from(text);
  return bytes.length.toString(16).padStart(8, '0') + bytes.toString('hex');
}

function rawRequest(opCode: number, ...hex: string[]): Buffer {
  const body = Buffer.from(hex.join(''), 'hex');
  const head = Buffer.alloc(12);
  head.writeInt32BE(8 + body.length, 0);
  head.writeInt32BE(XID, 4);
  head.writeInt32BE(opCode, 8);
  return Buffer.concat([head, body]);
}

function readPage(): string {
  return fs.readFileSync(path.join(REPO_DIR, PAGE), 'utf8');
}

/** Maps each opcode to its row. Each name must be ZooKeeper's name for that number. */
function parseClaims(text: string): Map<number, Claim> {
  const claims = new Map<number, Claim>();
  for (const line of text.split('\n')) {
    const [, response = '', opcodes = ''] = line.split('|').map((cell) => cell.trim());
    const claim = ROWS.find(([, row]) => row.test(response))?.[0];
    if (claim === undefined) continue;
    for (const [, name = '', number] of opcodes.matchAll(/`(\w+)` (-?\d+)/g)) {
      const opCode = Number(number);
      assert.equal(claims.has(opCode), false, `${name} ${opCode} appears in the table twice`);
      const knownName = Object.entries(OpCode).find(([, value]) => value === opCode)?.[0];
      assert.equal(knownName?.toLowerCase(), name.toLowerCase(), `the name of opcode ${opCode}`);
      claims.set(opCode, claim);
    }
  }
  return claims;
}
