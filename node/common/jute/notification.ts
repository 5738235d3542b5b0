/**
 * Notifications on the election port (3888), as in ZooKeeper's QuorumCnxManager and
 * FastLeaderElection. This file handles the body; the caller adds the length prefix.
 *
 *   int state · long leader · long zxid · long electionEpoch         28 bytes: before 3.4
 *   long peerEpoch · 4 bytes                                         40 bytes: before 3.4.6
 *   long peerEpoch · int version · int length · config               44 + n bytes: today
 *   the same with version 3 · CBOR trailer                           Picket
 */
import { type Notification, PeerState } from '../../core/zab/election/vote.ts';
import { epochOf } from '../../core/zxid.ts';
import { JuteError } from './errors.ts';
import { JuteReader } from './reader.ts';
import { decodeTrailer, encodeTrailer } from './trailer.ts';
import { JuteWriter } from './writer.ts';
import { readVoteZxid } from './zxid-field.ts';

/** The largest notification that a peer sends or accepts (PACKETMAXSIZE). */
export const NOTIFICATION_BYTES_MAX = 512 * 1024;

/** A frame of this size is a ping or its response (server/net/peer/election-link.ts). */
export const PING_BYTES = 1;

const BODY_BYTES_OLDEST = 28;
const BODY_BYTES_OLD = 40;
const BODY_BYTES_MIN = 44;
/** In this version, config is the last field. */
const VERSION = 2;
/** In this version, ZooKeeper ignores the bytes after config. */
const VERSION_WITH_TRAILER = 3;

/** The body of a notification; `notification.version` is ignored. */
export function encodeNotification(notification: Notification): Buffer {
  const config = Buffer.from(notification.config, 'utf8');
  const trailer = encodeTrailer(notification);
  return new JuteWriter(BODY_BYTES_MIN + config.length)
    .int(notification.state)
    .long(notification.leader)
    .long(notification.zxid)
    .long(notification.electionEpoch)
    .long(notification.peerEpoch)
    .int(trailer.length === 0 ? VERSION : VERSION_WITH_TRAILER)
    .buffer(config)
    .raw(trailer)
    .take();
}

/** Throws JuteError unless `body` has one of the known layouts. */
export function decodeNotification(body: Buffer): Notification {
  const size = body.length;
  if (size !== BODY_BYTES_OLDEST && size !== BODY_BYTES_OLD && size < BODY_BYTES_MIN) {
    throw new JuteError(`a notification has 28, 40 or at least 44 bytes, not ${size}`);
  }
  const reader = new JuteReader(body);
  const state = parseState(reader.int());
  const leader = reader.long();
  const zxid = readVoteZxid(reader, 'notification zxid');
  const electionEpoch = reader.long();
  if (size === BODY_BYTES_OLDEST) {
    const peerEpoch = epochOf(zxid);
    return { state, leader, zxid, electionEpoch, peerEpoch, version: 0, config: '' };
  }
  const peerEpoch = reader.long();
  const version = size === BODY_BYTES_OLD ? 0 : reader.int();
  const config = version >= VERSION ? reader.string() : '';
  if (version === VERSION) reader.finish('notification');
  const { ensemble, ...trailer } = version > VERSION ? decodeTrailer(reader.rest()) : {};
  const vote = { ...trailer, state, leader, zxid, electionEpoch, peerEpoch, version, config };
  return ensemble ? { ...vote, ensemble } : vote;
}

function parseState(value: number): PeerState {
  for (const state of Object.values(PeerState)) if (state === value) return state;
  throw new JuteError(`notification state ${value} is not 0, 1, 2 or 3`);
}
