/** Formats a record as named fields, printed as a line of text or a JSON object. */
import { isUtf8 } from 'node:buffer';
import { aclText } from '../../../common/formats/acl-text.ts';
import { decodeTxn } from '../../../common/jute/txns.ts';
import { escapeChar } from '../../../core/printable.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import type { SingleTxn, TxnHeader } from '../../../core/tree/txn.ts';
import type { JournalRecord } from '../../../core/zab/journal-record.ts';
import { formatZxid } from '../../../core/zxid.ts';

export type DumpField = string | number | boolean | null | readonly DumpFields[];
export interface DumpFields {
  readonly [name: string]: DumpField;
}

const NAMES = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));
/** Maximum length of a value in text output. */
const TEXT_MAX = 80;
/** Prevents CSV injection: matches the start of a spreadsheet formula after ` `, `,` or `;`. */
const FORMULA_START = /(?<=[ ,;])[=+@-](?=[^,;]*[(|])/g;

export function recordFields(record: JournalRecord): DumpFields {
  switch (record.type) {
    case 'txn':
      return txnFields(record.txn);
    case 'snapshot':
      return {
        type: record.type,
        zxid: formatZxid(record.zxid),
        fromLeader: record.isReset,
        ...record.members,
      };
    case 'truncate':
      return { type: record.type, to: formatZxid(record.zxid) };
    case 'epoch':
      return { type: record.type, epoch: record.epoch, after: formatZxid(record.base) };
    case 'members':
      return { type: record.type, ...record.members };
    default:
      return { ...record };
  }
}

/** The fields of a Picket or ZooKeeper transaction. Throws JuteError. */
export function txnFields(bytes: Uint8Array): DumpFields {
  const { header, txn } = decodeTxn(bytes);
  const head = headerFields(header);
  if (txn.type !== OpCode.multi) return { ...head, ...opFields(txn) };
  return { ...head, type: 'multi', ops: txn.txns.map(opFields) };
}

export function znodeFields(node: ZnodeRecord): DumpFields {
  return {
    type: 'znode',
    path: node.path,
    czxid: formatZxid(node.czxid),
    mzxid: formatZxid(node.mzxid),
    pzxid: formatZxid(node.pzxid),
    ctime: formatTime(node.ctime),
    mtime: formatTime(node.mtime),
    version: node.version,
    cversion: node.cversion,
    aversion: node.aversion,
    owner: node.ephemeralOwner.toString(),
    acl: aclText(node.acl),
    ...dataFields(node.data),
  };
}

/** `type name=value …`, with long values truncated. */
export function formatDumpLine({ type, ...fields }: DumpFields): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${formatValue(value)}`);
  return [type, ...pairs].join(' ');
}

function formatValue(value: DumpField): string {
  if (Array.isArray(value)) return `[${value.map(formatDumpLine).join('; ')}]`;
  if (typeof value !== 'string') return String(value);
  const text = value.length > TEXT_MAX ? `${value.slice(0, TEXT_MAX)}…` : value;
  if (/^[\w:/.,@+=-]+$/.test(text)) return text;
  return JSON.stringify(text).replace(FORMULA_START, escapeChar);
}

function headerFields({ session, cxid, zxid, timeMs }: TxnHeader): DumpFields {
  const time = formatTime(timeMs);
  return { type: '', zxid: formatZxid(zxid), time, session: `${session}`, cxid };
}

function opFields(txn: SingleTxn): DumpFields {
  const fields: Record<string, DumpField> = { type: NAMES.get(txn.type) ?? String(txn.type) };
  for (const [name, value] of Object.entries(txn)) {
    if (name === 'type') continue;
    if (name === 'data') Object.assign(fields, dataFields(value));
    else if (name === 'acl') fields[name] = aclText(value);
    else if (name === 'paths') fields[name] = value === null ? null : value.join(' ');
    else fields[name] = value;
  }
  return fields;
}

/** Valid UTF-8 is returned as `data`, anything else as `base64`. */
function dataFields(data: Uint8Array | null): DumpFields {
  if (data === null) return { data: null };
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
  const content = isUtf8(bytes) ? { data: bytes.toString() } : { base64: bytes.toString('base64') };
  return { bytes: data.length, ...content };
}

/** Prints raw milliseconds for a timestamp outside the range of Date, as from a faulty clock. */
function formatTime(timeMs: number): string {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `${timeMs} ms` : date.toISOString();
}

export function sessionFields(id: SessionId, timeoutMs: number): DumpFields {
  return { type: 'session', id: id.toString(), timeoutMs };
}
