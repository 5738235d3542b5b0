/** Fuzzes every decoder, which must either return a value or throw a JuteError. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  decodeConnectRequest,
  decodeConnectResponse,
  encodeConnectRefusal,
} from '../../../../node/common/jute/connect.ts';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import { FrameParser } from '../../../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import {
  readAclList,
  readIds,
  readStat,
  readStrings,
} from '../../../../node/common/jute/records.ts';
import { writeMultiReply } from '../../../../node/common/jute/replies.ts';
import * as decoder from '../../../../node/common/jute/reply-decoder.ts';
import { decodeRequest, encodeRequest } from '../../../../node/common/jute/requests.ts';
import { decodeTxn, decodeTxnHeader, encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { assertFuzzContained } from '../../../helpers/net/jute.ts';
import { HEADER, MULTI_RESULTS, REQUESTS, TXNS } from '../../../helpers/net/jute-samples.ts';

const RUNS = 1000;
const writer = new JuteWriter();

describe('decoders throw only JuteError for fuzzed', () => {
  it('requests of every op code', () => {
    for (const [seed, sample] of REQUESTS.entries()) {
      encodeRequest(writer.reset(), sample);
      const bytes = writer.take();
      const counts = assertFuzzContained(new Prng(seed), RUNS, [bytes], (fuzzed) =>
        decodeRequest(sample.type, new JuteReader(fuzzed)),
      );
      assert.equal(counts.refused > 0, bytes.length > 0, 'only empty records accept any input');
    }
  });

  it('transactions', () => {
    const samples = TXNS.map((txn) => encodeTxn(writer, HEADER, txn));
    const counts = assertFuzzContained(new Prng(101), RUNS * 10, samples, decodeTxn);
    assert.ok(counts.refused > 0 && counts.decoded > 0);
    assertFuzzContained(new Prng(102), RUNS, samples, decodeTxnHeader);
  });

  it('handshakes', () => {
    const samples = [encodeConnectRefusal(true).subarray(4)];
    assertFuzzContained(new Prng(103), RUNS, samples, decodeConnectRequest);
    assertFuzzContained(new Prng(104), RUNS, samples, decodeConnectResponse);
  });

  it('replies and records', () => {
    writeMultiReply(writer.reset(), 1, 1, MULTI_RESULTS);
    const samples = [writer.take().subarray(20)];
    const decoders: ((reader: JuteReader) => unknown)[] = [
      decoder.decodeReplyHeader,
      decoder.decodeEmptyReply,
      decoder.decodePathReply,
      decoder.decodeCreate2Reply,
      decoder.decodeStatReply,
      decoder.decodeGetDataReply,
      decoder.decodeGetAclReply,
      decoder.decodeGetChildrenReply,
      decoder.decodeGetChildren2Reply,
      decoder.decodeWatcherEvent,
      decoder.decodeMultiReply,
      readAclList,
      readIds,
      readStat,
      readStrings,
    ];
    for (const [seed, decode] of decoders.entries()) {
      assertFuzzContained(new Prng(200 + seed), RUNS, samples, (bytes) =>
        decode(new JuteReader(bytes)),
      );
    }
  });

  it('streams of frames, and buffer no more than has arrived', () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const prng = new Prng(300 + seed);
      const parser = new FrameParser(64);
      let receivedBytes = 0;
      try {
        for (let i = 0; i < 50; i += 1) {
          const chunk = Buffer.from(prng.bytes(prng.below(40)));
          if (chunk.length >= 4) chunk.writeInt32BE(prng.below(80) - 2, 0);
          receivedBytes += chunk.length;
          parser.push(chunk);
          while (parser.next() !== null) assert.ok(parser.buffered <= receivedBytes);
          assert.ok(parser.buffered < 4 + 64, 'less than one frame is left');
        }
      } catch (error) {
        assert.ok(error instanceof JuteError, String(error));
      }
    }
  });
});
