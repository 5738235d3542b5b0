/** The part of the DNS message format (RFC 1035) that name resolution needs. */

export const RecordType = { a: 1, soa: 6, ptr: 12 } as const;
export const ResponseCode = { noError: 0, nameError: 3 } as const;

export interface Question {
  readonly id: number;
  /** Without a trailing dot. */
  readonly name: string;
  readonly type: (typeof RecordType)[keyof typeof RecordType];
  readonly isRecursive?: boolean;
}

export interface DnsResponse {
  readonly code: number;
  /** For each record that answers the question: the address, or the first name in its data. */
  readonly answers: readonly string[];
}

const HEADER_BYTES = 12;
const NAME_BYTES_MAX = 255;
const LABEL_BYTES_MAX = 63;
const POINTER = 0xc0;
const IS_RESPONSE = 0x8000;
const RECURSION_DESIRED = 0x100;
const CLASS_INTERNET = 1;

export function encodeQuery({ id, name, type, isRecursive }: Question): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt16BE(id, 0);
  header.writeUInt16BE(isRecursive ? RECURSION_DESIRED : 0, 2);
  header.writeUInt16BE(1, 4);
  const labels = name.split('.').flatMap((it) => [Buffer.byteLength(it), ...Buffer.from(it)]);
  return Buffer.from([...header, ...labels, 0, 0, type, 0, CLASS_INTERNET]);
}

/** Null if `packet` is malformed, or is not a response with the id of `question`. */
export function decodeResponse(packet: Buffer, question: Question): DnsResponse | null {
  if (packet.length < HEADER_BYTES || packet.readUInt16BE(0) !== question.id) return null;
  const flags = packet.readUInt16BE(2);
  if ((flags & IS_RESPONSE) === 0) return null;
  let offset = HEADER_BYTES;
  for (let count = packet.readUInt16BE(4); count > 0; count--) {
    const asked = readName(packet, offset);
    if (asked === null) return null;
    offset = asked.end + 4;
  }
  const answers: string[] = [];
  for (let count = packet.readUInt16BE(6); count > 0; count--) {
    const owner = readName(packet, offset);
    if (owner === null || owner.end + 10 > packet.length) return null;
    const start = owner.end + 10;
    offset = start + packet.readUInt16BE(start - 2);
    if (offset > packet.length) return null;
    if (packet.readUInt16BE(owner.end) !== question.type) continue;
    if (owner.name.toLowerCase() !== question.name.toLowerCase()) continue;
    const address = offset - start === 4 ? packet.subarray(start, offset).join('.') : undefined;
    const answer = question.type === RecordType.a ? address : readName(packet, start)?.name;
    if (answer === undefined) return null;
    answers.push(answer);
  }
  return { code: flags & 0xf, answers };
}

function readName(packet: Buffer, start: number): { name: string; end: number } | null {
  const labels: string[] = [];
  let offset = start;
  let end: number | undefined;
  // Pointers count toward the limit too, which ends loops.
  for (let bytes = 0; bytes < NAME_BYTES_MAX; bytes++) {
    const length = packet[offset];
    if (length === 0) return { name: labels.join('.'), end: end ?? offset + 1 };
    if (length === undefined || offset + 2 > packet.length) return null;
    if (length >= POINTER) {
      end ??= offset + 2;
      offset = packet.readUInt16BE(offset) & 0x3fff;
    } else {
      if (length > LABEL_BYTES_MAX) return null;
      labels.push(packet.toString('utf8', offset + 1, offset + 1 + length));
      offset += 1 + length;
      bytes += length;
    }
  }
  return null;
}
