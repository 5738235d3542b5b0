import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import {
  decodeTxn,
  decodeTxnHeader,
  encodeTxn,
  txnHeaderType,
} from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../../../node/core/tree/acl/acl.ts';
import type { Txn } from '../../../../node/core/tree/txn.ts';
import { assertExactLengthRequired, hex } from '../../../helpers/net/jute.ts';
import { FAILED_MULTI, HEADER, TXNS } from '../../../helpers/net/jute-samples.ts';

const HEADER_HEX = '01020304fffffffa 0000002a 0000000700000009 0000018bcfe56800';
const OPEN = '00000001 0000001f 00000005 776f726c64 00000006 616e796f6e65';
const DIGEST = hex('00000002 0102030405060708');

const encode = (txn: Txn) => encodeTxn(new JuteWriter(), HEADER, txn);

describe('transactions', () => {
  it('encodes a create byte for byte', () => {
    const txn: Txn = {
      type: OpCode.create,
      path: '/a',
      data: hex('0102'),
      acl: OPEN_ACL_UNSAFE,
      ephemeral: true,
      parentCversion: 3,
    };
    const bytes = encode(txn);
    assert.deepEqual(
      bytes,
      hex(`${HEADER_HEX} 00000001 00000002 2f61 00000002 0102 ${OPEN} 01 00000003`),
    );
    const { header, txn: decodedTxn, rest } = decodeTxn(bytes);
    assert.deepEqual(header, HEADER);
    assert.deepEqual(decodedTxn, txn);
    assert.equal(rest.length, 0);
  });

  it('accepts an error in a failed multi whose body is the original operation', () => {
    // ZooKeeper sends a failed multi in this form after applying it.
    const create = hex(`00000002 2f61 00000000 ${OPEN} 00 00000001`);
    const length = create.length.toString(16).padStart(8, '0');
    const voided = `ffffffff ${length} ${create.toString('hex')}`;
    const failed = 'ffffffff 00000004 ffffff92';
    const { txn } = decodeTxn(hex(`${HEADER_HEX} 0000000e 00000002 ${voided} ${failed}`));
    assert.deepEqual(txn, {
      type: OpCode.multi,
      txns: [
        { type: OpCode.error, err: 0 },
        { type: OpCode.error, err: -110 },
      ],
    });
  });

  it('encodes a failed multi byte for byte', () => {
    const bytes = hex(`${HEADER_HEX} 0000000e 00000003
      00000002 00000006 00000002 2f64
      ffffffff 00000004 ffffff9b
      ffffffff 00000004 fffffffe`);
    assert.deepEqual(encode(FAILED_MULTI), bytes);
    assert.deepEqual(decodeTxn(bytes).txn, FAILED_MULTI);
  });

  it('encodes a failed write byte for byte', () => {
    const bytes = hex(`${HEADER_HEX} ffffffff ffffff92`);
    assert.deepEqual(encode({ type: OpCode.error, err: -110 }), bytes);
    assert.equal(txnHeaderType(bytes), OpCode.error);
  });

  it('round-trips every transaction, from any Uint8Array', () => {
    for (const txn of TXNS) {
      const bytes = encode(txn);
      const padded = new Uint8Array(bytes.length + 7);
      padded.set(bytes, 3);
      const view = padded.subarray(3, 3 + bytes.length);
      for (const input of [bytes, view]) {
        assert.deepEqual(decodeTxn(input).txn, txn);
        assert.deepEqual(decodeTxn(input).header, HEADER);
        assert.deepEqual(decodeTxnHeader(input), HEADER);
        assert.equal(txnHeaderType(input), txn.type);
      }
    }
  });

  it('accepts and returns a digest after any transaction', () => {
    for (const txn of TXNS) {
      const decoded = decodeTxn(Buffer.concat([encode(txn), DIGEST]));
      assert.deepEqual(decoded.txn, txn);
      assert.deepEqual(decoded.rest, DIGEST);
    }
  });

  it('refuses any other trailing bytes', () => {
    for (const txn of TXNS) {
      const bytes = encode(txn);
      for (const count of [1, 4, 8, 11, 13, 24]) {
        // For closeSession, four zero bytes are a valid body: an empty vector.
        if (txn.type === OpCode.closeSession && txn.paths === null) continue;
        const longer = Buffer.concat([bytes, Buffer.alloc(count)]);
        assert.throws(() => decodeTxn(longer), JuteError, `${txn.type} and ${count} bytes`);
      }
    }
  });

  it('rejects every truncation, except for layouts that may end early', () => {
    for (const txn of TXNS) {
      const bytes = encode(txn);
      assertExactLengthRequired(bytes, decodeTxn, validTruncations(txn, bytes));
    }
  });
});

/**
 * A create may lack parentCVersion, and a closeSession its list. Twelve bytes that start with 2 are
 * read as a digest, so a list of two paths also parses when truncated to that length.
 */
function validTruncations(txn: Txn, bytes: Buffer): number[] {
  if (txn.type === OpCode.create) return [bytes.length - 4];
  if (txn.type !== OpCode.closeSession || txn.paths === null) return [];
  return txn.paths.length === 2 ? [32, 44] : [32];
}

describe('transactions of older servers', () => {
  it('reads a create without parentCVersion', () => {
    const bytes = hex(`${HEADER_HEX} 00000001 00000002 2f61 ffffffff ${OPEN} 00`);
    assert.deepEqual(decodeTxn(bytes).txn, {
      type: OpCode.create,
      path: '/a',
      data: null,
      acl: OPEN_ACL_UNSAFE,
      ephemeral: false,
      parentCversion: -1,
    });
    // Only for a top-level create: create2 and multi have always had parentCVersion.
    bytes[31] = OpCode.create2;
    assert.throws(() => decodeTxn(bytes), JuteError);
    const record = bytes.subarray(32);
    const writer = new JuteWriter().raw(hex(`${HEADER_HEX} 0000000e 00000001 00000001`));
    assert.throws(() => decodeTxn(writer.buffer(record).take()), JuteError);
  });

  it('reads closeSession without a body, with and without a digest', () => {
    const withoutBody = hex(`${HEADER_HEX} fffffff5`);
    assert.deepEqual(decodeTxn(withoutBody).txn, { type: OpCode.closeSession, paths: null });
    const decoded = decodeTxn(Buffer.concat([withoutBody, DIGEST]));
    assert.deepEqual(decoded.txn, { type: OpCode.closeSession, paths: null });
    assert.deepEqual(decoded.rest, DIGEST);
  });

  it('does not mistake a twelve-byte list for a digest', () => {
    const bytes = hex(`${HEADER_HEX} fffffff5 00000001 00000004 2f616263`);
    assert.deepEqual(decodeTxn(bytes).txn, { type: OpCode.closeSession, paths: ['/abc'] });
  });
});

describe('invalid transactions', () => {
  it('reports an unknown type', () => {
    for (const type of [0, 3, 99]) {
      const bytes = new JuteWriter().raw(hex(HEADER_HEX)).int(type).take();
      assert.throws(() => decodeTxn(bytes), {
        name: 'JuteError',
        message: `transaction type ${type} is not known`,
      });
    }
    const nested = hex(`${HEADER_HEX} 0000000e 00000001 0000000e 00000004 00000000`);
    assert.throws(() => decodeTxn(nested), /transaction type 14 is not known/);
  });

  it('rejects a multi operation whose body is null, too short or too long', () => {
    for (const body of ['ffffffff', '00000003 000000', '00000005 ffffff9bff', '00000009 ff']) {
      const bytes = hex(`${HEADER_HEX} 0000000e 00000001 ffffffff ${body}`);
      assert.throws(() => decodeTxn(bytes), JuteError, body);
    }
  });

  it('rejects a count that does not fit in the record', () => {
    for (const type of ['0000000e', 'fffffff5']) {
      const bytes = hex(`${HEADER_HEX} ${type} 7fffffff 0000000000000000`);
      assert.throws(() => decodeTxn(bytes), /vector of 2147483647 does not fit in 8 bytes/);
    }
  });

  it('rejects a truncated header', () => {
    for (let length = 0; length < 32; length += 1) {
      assert.throws(() => txnHeaderType(new Uint8Array(length)), JuteError);
      assert.throws(() => decodeTxnHeader(new Uint8Array(length)), JuteError);
    }
  });
});
