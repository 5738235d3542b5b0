/**
 * The first message on an election connection: the sender's sid and election address.
 *
 *   long -65536 · long sid · int length · "host:port"            since ZooKeeper 3.5
 *   long -65535 · long sid · int length · "host:port|host:port"  with multiAddress.enabled
 *   long sid                                                     before 3.5
 */
import { JuteError } from './errors.ts';
import { JuteReader } from './reader.ts';
import { JuteWriter } from './writer.ts';

const PROTOCOL_ONE_ADDRESS = -65536;
const PROTOCOL_MANY_ADDRESSES = -65535;
const ADDRESS_BYTES_MAX = 2048;
const HEAD_BYTES = 20;
const TLS_HANDSHAKE_START = 0x1603;
/** The advertised host distinguishes the kinds of probe. With port 0, dialing it reaches nobody. */
const PROBE_HOSTS = { incarnation: '0.0.0.0', ensemble: '0.0.0.1' } as const;

export interface ElectionAddress {
  readonly host: string;
  readonly port: number;
}

export interface InitialMessage {
  /** Null for an observer without an id (Long.MAX_VALUE on the wire). */
  readonly sid: number | null;
  /** The sender's advertised addresses; empty for a peer before 3.5. */
  readonly addresses: readonly ElectionAddress[];
  readonly bytesUsed: number;
}

/** `address` is the sender's `host:port`, with IPv6 in brackets. */
export function encodeInitialMessage(sid: number, address: string): Buffer {
  return new JuteWriter()
    .long(PROTOCOL_ONE_ADDRESS)
    .long(sid)
    .buffer(Buffer.from(address, 'utf8'))
    .take();
}

/**
 * Asks a server for its incarnation id, which is chosen at random on each start. ZooKeeper treats
 * the sender as an observer without an id or address, so the probe does not replace any of their
 * existing election connections.
 */
export function encodeProbe(kind: keyof typeof PROBE_HOSTS = 'incarnation'): Buffer {
  const message = encodeInitialMessage(0, `${PROBE_HOSTS[kind]}:0`);
  message.writeBigInt64BE(2n ** 63n - 1n, 8);
  return message;
}

export function isProbe({ sid, addresses }: InitialMessage): boolean {
  return sid === null && addresses[0]?.port === 0;
}

export function isEnsembleProbe(message: InitialMessage): boolean {
  return isProbe(message) && message.addresses[0]?.host === PROBE_HOSTS.ensemble;
}

/** The message at the start of `bytes`, or null while more bytes are needed. */
export function readInitialMessage(bytes: Buffer): InitialMessage | null {
  if (bytes.length < 8) return null;
  if (bytes.readUInt16BE(0) === TLS_HANDSHAKE_START) {
    throw new JuteError('it uses TLS, but picket.cluster.tls and sslQuorum are off here');
  }
  const reader = new JuteReader(bytes);
  const first = readSid(reader);
  if (first === null || first >= 0) return { sid: first, addresses: [], bytesUsed: 8 };
  if (first !== PROTOCOL_ONE_ADDRESS && first !== PROTOCOL_MANY_ADDRESSES) {
    throw new JuteError(`unknown election protocol version ${first}`);
  }
  if (bytes.length < HEAD_BYTES) return null;
  const sid = readSid(reader);
  const length = reader.int();
  if (length <= 0 || length > ADDRESS_BYTES_MAX) {
    throw new JuteError(`election address of ${length} bytes: 1 to ${ADDRESS_BYTES_MAX} expected`);
  }
  if (bytes.length < HEAD_BYTES + length) return null;
  const text = bytes.toString('utf8', HEAD_BYTES, HEAD_BYTES + length);
  const addresses = text.split('|').map(parseAddress);
  return { sid, addresses, bytesUsed: HEAD_BYTES + length };
}

/** `host:port` or `[v6]:port`. */
function parseAddress(text: string): ElectionAddress {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || port > 65535) {
    throw new JuteError(`election address ${JSON.stringify(text)} is not host:port`);
  }
  return { host, port };
}

/** Null for Long.MAX_VALUE. Compares all 64 bits, since a double cannot hold that value. */
function readSid(reader: JuteReader): number | null {
  const id = reader.session();
  if (id.hi === 0x7fffffff && id.lo === -1) return null;
  return Number(id.toBigInt());
}
