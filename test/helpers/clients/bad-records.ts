/**
 * Every client request, with each field at and beyond its limits: extreme numbers, negative or
 * excessive lengths, null or invalid UTF-8 strings, paths with each kind of forbidden character,
 * truncation at every byte, and trailing bytes. Each request has one defect, and would have no
 * effect without it.
 */
import { encodeFrame, type Field, type Request } from '../../differential/fields.ts';
import { fixedXid, Op, opName } from '../../differential/operations.ts';
import { WireClient } from './wire-client.ts';

/** These znodes must exist. The child prevents requests from deleting `/t`. */
export const TREE = ['/t', '/t/c'] as const;

type Kind = 'path' | 'text' | 'bytes' | 'int' | 'long' | 'bool' | 'acl' | 'texts' | 'raw';
type NamedField = readonly [name: string, kind: Kind, value: Field];

const PATH: NamedField = ['path', 'path', ['text', '/t']];
const DATA: NamedField = ['data', 'bytes', ['bytes', '']];
const ACL: NamedField = ['acl', 'acl', ['acl', [[31, 'world', 'anyone']]]];
const WATCH: NamedField = ['watch', 'bool', ['bool', 0]];
const VERSION: NamedField = ['version', 'int', ['int', 99]];
const flags = (value: number): NamedField => ['flags', 'int', ['int', value]];
const texts = (name: string): NamedField => [name, 'texts', ['texts', ['/t']]];
const text = (name: string, value: string): NamedField => [name, 'text', ['text', value]];
const LISTS = ['dataWatches', 'existWatches', 'childWatches'].map(texts);
const PERSISTENT = ['persistentWatches', 'recursiveWatches'].map(texts);
const ZXID: NamedField = ['relativeZxid', 'long', ['long', 0n]];

/** The header of an operation in a multi; END follows the last operation. */
const header = (op: number): NamedField[] => [
  ['type', 'int', ['int', op]],
  ['done', 'bool', ['bool', 0]],
  ['err', 'int', ['int', -1]],
];
const END: NamedField[] = [['end', 'raw', ['raw', 'ffffffff01ffffffff']]];

const RECORDS: readonly (readonly [op: number, fields: readonly NamedField[]])[] = [
  [Op.create, [PATH, DATA, ACL, flags(0)]],
  [Op.create2, [PATH, DATA, ACL, flags(0)]],
  [Op.createContainer, [PATH, DATA, ACL, flags(4)]],
  [Op.createTtl, [PATH, DATA, ACL, flags(5), ['ttl', 'long', ['long', 1000n]]]],
  [Op.delete, [PATH, VERSION]],
  [Op.setData, [PATH, DATA, VERSION]],
  [Op.setAcl, [PATH, ACL, VERSION]],
  [Op.multi, [...header(Op.check), PATH, VERSION, ...END]],
  [Op.multi, [...header(Op.setData), PATH, DATA, VERSION, ...END]],
  [Op.multi, [...header(Op.create), PATH, DATA, ACL, flags(0), ...END]],
  [Op.multiRead, [...header(Op.getData), PATH, WATCH, ...END]],
  [Op.exists, [PATH, WATCH]],
  [Op.getData, [PATH, WATCH]],
  [Op.getChildren, [PATH, WATCH]],
  [Op.getChildren2, [PATH, WATCH]],
  [Op.getAcl, [PATH]],
  [Op.getAllChildrenNumber, [PATH]],
  [Op.getEphemerals, [text('prefix', '/')]],
  [Op.sync, [PATH]],
  [Op.setWatches, [ZXID, ...LISTS]],
  [Op.setWatches2, [ZXID, ...LISTS, ...PERSISTENT]],
  [Op.addWatch, [PATH, ['mode', 'int', ['int', 0]]]],
  [Op.checkWatches, [PATH, ['type', 'int', ['int', 1]]]],
  [Op.removeWatches, [PATH, ['type', 'int', ['int', 1]]]],
  [
    Op.reconfig,
    [
      text('joining', ''),
      text('leaving', ''),
      text('members', ''),
      ['configVersion', 'long', ['long', -1n]],
    ],
  ],
  [
    Op.auth,
    [['type', 'int', ['int', 0]], text('scheme', 'digest'), ['auth', 'bytes', ['bytes', '613a62']]],
  ],
  [Op.sasl, [['token', 'bytes', ['bytes', '']]]],
  [Op.whoAmI, []],
  [Op.ping, []],
];

/** Op codes that no client may use. */
const UNKNOWN = [0, 10, 13, 20, 23, 99, 108, 1000, -1, -2, -10, 2 ** 31 - 1, -(2 ** 31)];

const LENGTHS: readonly (readonly [string, Field])[] = [
  ['of 2^31-1', ['raw', '7fffffff']],
  ['of -2', ['raw', 'fffffffe']],
  ['of -2^31', ['raw', '80000000']],
  ['of more than there is', ['raw', '00000400']],
];
const NULL_TEXT: readonly [string, Field] = ['null', ['text', null]];
const INVALID_UTF8: readonly [string, Field] = ['no UTF-8', ['bytes', '2f742fff']];
const codeUnits = [0, 1, 0x1f, 0x7f, 0x9f, 0xe000, 0xf8ff, 0xfff0, 0xffff];
const PATHS: readonly (readonly [string, Field])[] = [
  ...['', 't', '/t/', '//t', '/t//c', '/t/.', '/./t', '/t/..', '/../t'].map(
    (path) => [JSON.stringify(path), ['text', path]] as const,
  ),
  ...codeUnits.map(
    (unit) => [`U+${unit.toString(16)}`, ['text', `/t${String.fromCharCode(unit)}`]] as const,
  ),
  ['a surrogate', ['bytes', '2f74eda080']],
];

const VARIANTS: Readonly<Record<Kind, readonly (readonly [what: string, field: Field])[]>> = {
  path: [NULL_TEXT, INVALID_UTF8, ...LENGTHS, ...PATHS],
  text: [NULL_TEXT, INVALID_UTF8, ...LENGTHS],
  bytes: [['null', ['bytes', null]], ...LENGTHS],
  int: [2 ** 31 - 1, -(2 ** 31), -2].map((it) => [String(it), ['int', it]]),
  long: [2n ** 63n - 1n, -(2n ** 63n), -2n].map((it) => [String(it), ['long', it]]),
  bool: [2, 255].map((it) => [String(it), ['bool', it]]),
  acl: [
    ['null', ['acl', null]],
    ['empty', ['acl', []]],
    ['with perms of 2^31-1', ['acl', [[2 ** 31 - 1, 'world', 'anyone']]]],
    ['with perms of -2^31', ['acl', [[-(2 ** 31), 'world', 'anyone']]]],
    ['with an unknown scheme', ['acl', [[31, 'nobody', 'x']]]],
    ['with a bad id', ['acl', [[31, 'ip', '1.2.3']]]],
    ...LENGTHS,
  ],
  texts: [['null', ['texts', null]], ['empty', ['texts', []]], ...LENGTHS],
  raw: [],
};

export interface BadRecord {
  /** `place` names the operation and field, and `what` the defect. */
  readonly place: string;
  readonly what: string;
  readonly request: Request;
}

export function* badRecords(): IterableIterator<BadRecord> {
  for (const op of UNKNOWN) {
    yield { place: 'unknown op codes', what: String(op), request: { op, fields: [] } };
  }
  for (const [op, namedFields] of RECORDS) {
    const fields = namedFields.map(([, , value]) => value);
    const first = fields[0];
    const isMulti = op === Op.multi || op === Op.multiRead;
    const subOpSuffix =
      isMulti && first?.[0] === 'int'
        ? ` of ${first[1] === Op.check ? 'check' : opName(first[1])}`
        : '';
    const name = `${opName(op)}${subOpSuffix}`;
    for (const [at, [field, kind]] of namedFields.entries()) {
      for (const [what, value] of VARIANTS[kind]) {
        const request = { op, fields: fields.map((it, i) => (i === at ? value : it)) };
        yield { place: `${name} ${field}`, what, request };
      }
    }
    const bytes = encodeFrame(0, { op, fields }, 0n).length - 12;
    for (let cutAt = 0; cutAt < bytes; cutAt += 1) {
      yield { place: `${name} cut off`, what: `at ${cutAt}`, request: { op, fields, cutAt } };
    }
    const request: Request = { op, fields: [...fields, ['raw', '00']] };
    yield { place: `${name} longer`, what: 'by a byte', request };
  }
}

/** Sends bad records one by one, and reconnects when the server closes the connection. */
export class BadClient {
  private readonly port: number;
  private client: WireClient | null = null;
  private xid = 0;
  private op = 0;

  constructor(port: number) {
    this.port = port;
  }

  /** The response's error code, with `closed` if the server closed the connection. */
  async outcome({ request }: BadRecord): Promise<string> {
    // Use a new session so that watches do not carry over to the next operation.
    if (request.op !== this.op) await this.close();
    this.op = request.op;
    const client = this.client ?? (await this.open());
    const err = await this.sendForErrorCode(client, request);
    // ZooKeeper closes the connection some time after it returns Unimplemented.
    const pings = err === UNIMPLEMENTED ? PINGS_MAX : 1;
    if (err !== null && (await this.isOpenAfter(client, pings))) return String(err);
    client.drop();
    this.client = null;
    return err === null ? 'closed' : `${err} and closed`;
  }

  async close(): Promise<void> {
    const { client } = this;
    if (client === null) return;
    this.client = null;
    await this.sendForErrorCode(client, { op: Op.closeSession, fields: [] });
    await client.awaitClosed();
  }

  private async open(): Promise<WireClient> {
    const client = await WireClient.open(this.port);
    if (((await client.handshake({ timeoutMs: 60_000 }))?.timeoutMs ?? 0) === 0) {
      throw new Error('no new session');
    }
    this.client = client;
    return client;
  }

  private async isOpenAfter(client: WireClient, pings: number): Promise<boolean> {
    for (let i = 0; i < pings; i += 1) {
      if ((await this.sendForErrorCode(client, { op: Op.ping, fields: [] })) === null) return false;
    }
    return true;
  }

  private async sendForErrorCode(client: WireClient, request: Request): Promise<number | null> {
    this.xid += 1;
    client.sendRaw(encodeFrame(fixedXid(request.op) ?? this.xid, request, 0n));
    for (;;) {
      const reply = await client.reply();
      if (reply === null) return null;
      if (reply.xid !== EVENT_XID) return reply.err;
    }
  }
}

const EVENT_XID = -1;
const UNIMPLEMENTED = -6;
const PINGS_MAX = 1000;

/**
 * Summarizes the outcomes per `place`: the most common one, then the exceptions. `-8; -5: null, of
 * -2` means that those two return -5 and the rest -8.
 */
export function summarize(
  outcomes: ReadonlyMap<BadRecord, string>,
): Readonly<Record<string, string>> {
  const places = new Map<string, Map<string, string[]>>();
  for (const [{ place, what }, outcome] of outcomes) {
    const byOutcome = places.get(place) ?? new Map<string, string[]>();
    places.set(place, byOutcome);
    byOutcome.set(outcome, [...(byOutcome.get(outcome) ?? []), what]);
  }
  const lines = [...places].map(([place, byOutcome]) => {
    const sorted = [...byOutcome].sort(([, a], [, b]) => b.length - a.length);
    const rest = sorted.slice(1).map(([outcome, defects]) => `; ${outcome}: ${defects.join(', ')}`);
    return [place, `${sorted[0]?.[0]}${rest.join('')}`] as const;
  });
  return Object.fromEntries(lines);
}
