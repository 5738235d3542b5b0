/**
 * Parses one direction of a quorum connection: consecutive QuorumPackets without length prefixes,
 * and the tree after a SNAP. Chunks may be split anywhere. Packet size is limited, a tree is
 * streamed to its sink, and no byte is scanned more than a few times.
 */
import { int32At, uint32At } from '../../core/int32.ts';
import { invariant } from '../../core/invariant.ts';
import type { TxnRecord } from '../../core/zab/journal-record.ts';
import { PacketType, type SnapMessage, type ZabMessage } from '../../core/zab/messages.ts';
import { counterOf, type Zxid } from '../../core/zxid.ts';
import { JuteError } from './errors.ts';
import { InputBuffer } from './input-buffer.ts';
import { decodeFromLeader, decodeFromLearner } from './quorum-packet.ts';
import { type RecordLayout, RecordScanner } from './record-scanner.ts';
import { type SnapStreamSink, SnapshotBody } from './snapshot-body.ts';

export interface QuorumStreamOptions {
  readonly from: 'leader' | 'learner';
  /** Maximum size of a packet or a snapshot record. */
  readonly packetBytesMax: number;
  /** Creates the sink for the tree after a SNAP. Not called for a stream from a learner. */
  readonly newImage: () => SnapStreamSink;
}

/** int type, long zxid, buffer data, vector<Id> authinfo. */
const PACKET: RecordLayout = {
  name: 'QuorumPacket',
  head: [12, 'bytes'],
  items: ['bytes', 'bytes'],
};

const PACKET_BYTES_MIN = 20;
const NULL_IDS = -1;
/** Usually enough for the auth ids that follow a packet's data. */
const TAIL_BYTES = 256;

export class QuorumStream {
  private readonly options: QuorumStreamOptions;
  private readonly scanner: RecordScanner;
  private readonly input = new InputBuffer();
  private snap: { message: SnapMessage; sink: SnapStreamSink; body: SnapshotBody } | null = null;
  /** The last chunk, if `input` has only copied its first `copiedBytes` to complete a packet. */
  private split: { readonly chunk: Buffer; readonly copiedBytes: number } | null = null;
  private hasFailed = false;

  constructor(options: QuorumStreamOptions) {
    this.options = options;
    this.scanner = new RecordScanner(PACKET, options.packetBytesMax);
  }

  /** Bytes buffered for an incomplete packet. */
  get buffered(): number {
    return this.input.length;
  }

  /** True while a tree is being received. No messages arrive until it is complete. */
  get isInSnapshot(): boolean {
    return this.snap !== null;
  }

  /** Takes ownership of the chunk. Call `next` until it returns null before pushing another. */
  push(chunk: Buffer): void {
    this.pushRestOfChunk();
    const { input } = this;
    if (input.extend(chunk)) return;
    const missingBytes = this.scanner.knownBytes - input.length;
    // Past the data, there may be any number of ids, so the buffer must grow by doubling.
    if (missingBytes <= 0 || this.scanner.isInItems) return input.push(chunk);
    const copiedBytes = missingBytes + TAIL_BYTES;
    // A bogus length must not cause an allocation far beyond the bytes that have arrived.
    const expectedBytes = Math.min(input.length + copiedBytes, 2 * (input.length + chunk.length));
    input.push(chunk.subarray(0, copiedBytes), expectedBytes);
    if (copiedBytes < chunk.length) this.split = { chunk, copiedBytes };
  }

  /**
   * Returns the next message, or null until more bytes arrive. Throws JuteError if the bytes are
   * not a valid packet for this direction; the connection must then be closed. Byte arrays in the
   * message are views of the chunks.
   */
  next(): ZabMessage | null {
    invariant(!this.hasFailed, 'a stream that has failed is not read again');
    try {
      return this.parse();
    } catch (error) {
      this.hasFailed = true;
      this.input.clear();
      throw error;
    }
  }

  /**
   * Call after `next` has returned a PROPOSAL. Moves the proposals that directly follow into
   * `batch`, in a single pass. Anything incomplete or unusual is left for `next` to check.
   */
  takeProposals(lastZxid: Zxid, batch: TxnRecord[]): void {
    const { bytes, start, end } = this.input;
    let at = start;
    for (let zxid = lastZxid + 1; at + PACKET_BYTES_MIN <= end && counterOf(zxid) > 0; zxid += 1) {
      if (int32At(bytes, at) !== PacketType.proposal) break;
      if (int32At(bytes, at + 4) * 2 ** 32 + uint32At(bytes, at + 8) !== zxid) break;
      const length = int32At(bytes, at + 12);
      const next = at + PACKET_BYTES_MIN + length;
      if (length < 0 || next > end || next - at > this.options.packetBytesMax) break;
      if (int32At(bytes, next - 4) !== NULL_IDS) break;
      batch.push({ type: 'txn', zxid, txn: bytes.subarray(at + 16, next - 4) });
      at = next;
    }
    this.input.skip(at - start);
  }

  private parse(): ZabMessage | null {
    if (this.snap !== null) return this.continueSnapshot();
    const { input } = this;
    const { bytes, start } = input;
    const length = this.scanner.scan(bytes, start, input.end);
    if (length === null) return this.pushRestOfChunk() ? this.parse() : null;
    input.skip(length);
    this.pushRestOfChunk();
    if (this.options.from === 'learner') return decodeFromLearner(bytes, start, start + length);
    const message = decodeFromLeader(bytes, start, start + length);
    if (message.type !== 'snap') return message;
    if (message.zxid < 0) throw new JuteError('SNAP without a zxid');
    const sink = this.options.newImage();
    const body = new SnapshotBody(sink, this.options.packetBytesMax);
    this.snap = { message, sink, body };
    return this.continueSnapshot();
  }

  private pushRestOfChunk(): boolean {
    const { input, split } = this;
    if (split === null) return false;
    this.split = null;
    // If the chunk has all unparsed bytes, parsing can continue in it without another copy.
    const rewoundBytes = input.length <= split.copiedBytes ? input.length : 0;
    input.skip(rewoundBytes);
    input.push(split.chunk.subarray(split.copiedBytes - rewoundBytes));
    return true;
  }

  private continueSnapshot(): ZabMessage | null {
    const { snap } = this;
    if (snap === null || !snap.body.take(this.input)) return null;
    this.snap = null;
    return { ...snap.message, image: snap.sink.finish(snap.message.zxid) };
  }
}
