/**
 * Decodes reconfig transactions, the only ones whose contents matter to Zab. After the header, they
 * have the same fields as a setData: the path, the text of the new configuration, and a version.
 */
import { int32At } from '../../int32.ts';
import { OpCode } from '../../request/op-code.ts';
import { decodeUtf8 } from '../../tree/utf8.ts';
import type { HistoryEntry } from '../history.ts';
import type { Configuration } from './configuration.ts';
import { parseConfiguration } from './parse-membership.ts';

/** The op code follows the session id, cxid, zxid and time. */
const OP_CODE_OFFSET = 28;
const PATH_OFFSET = OP_CODE_OFFSET + 4;

export function isReconfigTxn(txn: Uint8Array): boolean {
  return int32At(txn, OP_CODE_OFFSET) === OpCode.reconfig;
}

/** Null for any other transaction, and if the configuration is invalid. */
export function configurationIn({ zxid, txn }: HistoryEntry): Configuration | null {
  if (!isReconfigTxn(txn)) return null;
  const dataOffset = PATH_OFFSET + 4 + int32At(txn, PATH_OFFSET);
  const start = dataOffset + 4;
  const text = decodeUtf8(txn.subarray(start, start + int32At(txn, dataOffset)));
  const configuration = text === null ? null : parseConfiguration(text);
  return configuration?.configVersion === zxid ? configuration : null;
}
