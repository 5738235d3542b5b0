/**
 * Picket's protocol extension: one CBOR map appended to FOLLOWERINFO, LEADERINFO and votes, where
 * Apache ZooKeeper ignores it. Unknown keys are ignored, so later versions can add more. An invalid
 * trailer is treated as empty.
 */

import { parseEnsembleId } from '../../core/zab/identity.ts';
import type { Trailer } from '../../core/zab/messages.ts';
import { decodeCbor, encodeCbor } from '../formats/cbor.ts';
import { fieldsOf, isInteger } from '../formats/json.ts';

const HEARTBEAT_MS_MAX = 60_000;
const BOOT_CHARS_MAX = 64;
const EMPTY_BYTES = new Uint8Array(0);

export function encodeTrailer(trailer: Trailer): Uint8Array {
  const { heartbeatMs, boot, digests, hasVote, acknowledged } = trailer;
  const baseFields = { heartbeatMs, boot, digests, hasVote, acknowledged };
  const fields = {
    ...baseFields,
    followsSuccessor: trailer.supportsTransfer,
    earlyHeartbeats: trailer.earlyHeartbeats,
    cumulative: trailer.supportsCumulativeAcks,
    boards: trailer.supportsBoardReports,
    confirmsSyncs: trailer.confirmsSyncs,
    renewsSessions: trailer.renewsSessions,
    inheritsAcls: trailer.inheritsAcls,
    replaysResults: trailer.replaysResults,
    acceptsProgress: trailer.acceptsProgress,
    sharesTimeout: trailer.sharesTimeout,
    timeout: trailer.timeout,
    announces: trailer.announcesLeader,
    neverVotes: trailer.neverVotes,
    established: trailer.isEstablished,
    voters: trailer.voters,
    remembers: trailer.rememberedVoters,
    enforcesAccess: trailer.enforcesAccess,
    keyProof: trailer.keyProof,
    keyDiffers: trailer.keyDiffers,
    ensemble: trailer.ensemble,
    history: trailer.history,
    aheadOf: trailer.aheadOf,
    reconfig: trailer.supportsReconfig,
    committedConfig: trailer.committedConfig,
    pendingConfig: trailer.pendingConfig,
    lagsBehind: trailer.lagsBehind,
  };
  const present = Object.entries(fields).filter(([, value]) => value !== undefined);
  return present.length === 0 ? EMPTY_BYTES : encodeCbor(Object.fromEntries(present));
}

export function decodeTrailer(bytes: Uint8Array): Trailer {
  const fields = decodeFields(bytes);
  const heartbeatMs = fields.get('heartbeatMs');
  const earlyHeartbeats = fields.get('earlyHeartbeats');
  const boot = fields.get('boot');
  const digests = fields.get('digests');
  const supportsCumulativeAcks = fields.get('cumulative');
  const hasVote = fields.get('hasVote');
  const acknowledged = fields.get('acknowledged');
  const supportsTransfer = fields.get('followsSuccessor');
  const supportsBoardReports = fields.get('boards');
  const confirmsSyncs = fields.get('confirmsSyncs');
  const voters = fields.get('voters');
  const rememberedVoters = fields.get('remembers');
  const keyProof = fields.get('keyProof');
  const keyDiffers = fields.get('keyDiffers');
  const ensemble = parseEnsembleId(fields.get('ensemble'));
  const history = parseHistory(fields.get('history'));
  const aheadOf = fields.get('aheadOf');
  const supportsReconfig = fields.get('reconfig');
  const committedConfig = fields.get('committedConfig');
  const pendingConfig = fields.get('pendingConfig');
  const lagsBehind = fields.get('lagsBehind');
  return {
    ...(isInteger(heartbeatMs, 1, HEARTBEAT_MS_MAX) ? { heartbeatMs } : {}),
    ...(typeof earlyHeartbeats === 'boolean' ? { earlyHeartbeats } : {}),
    ...(typeof boot === 'string' && boot.length <= BOOT_CHARS_MAX ? { boot } : {}),
    ...(typeof digests === 'number' && Number.isInteger(digests) ? { digests } : {}),
    ...(typeof supportsCumulativeAcks === 'boolean' ? { supportsCumulativeAcks } : {}),
    ...(typeof hasVote === 'boolean' ? { hasVote } : {}),
    ...(isInteger(acknowledged) ? { acknowledged } : {}),
    ...(typeof supportsTransfer === 'boolean' ? { supportsTransfer } : {}),
    ...(typeof supportsBoardReports === 'boolean' ? { supportsBoardReports } : {}),
    ...(typeof confirmsSyncs === 'boolean' ? { confirmsSyncs } : {}),
    ...(fields.get('renewsSessions') === true ? { renewsSessions: true } : {}),
    ...(fields.get('inheritsAcls') === true ? { inheritsAcls: true } : {}),
    ...(fields.get('replaysResults') === true ? { replaysResults: true } : {}),
    ...(fields.get('acceptsProgress') === true ? { acceptsProgress: true } : {}),
    ...(fields.get('sharesTimeout') === true ? { sharesTimeout: true } : {}),
    ...(fields.get('announces') === true ? { announcesLeader: true } : {}),
    ...(fields.get('neverVotes') === true ? { neverVotes: true } : {}),
    ...(fields.get('established') === true ? { isEstablished: true } : {}),
    ...(fields.get('enforcesAccess') === true ? { enforcesAccess: true } : {}),
    ...parseTimeout(fields.get('timeout')),
    ...(typeof voters === 'string' ? { voters } : {}),
    ...(isStringList(rememberedVoters) ? { rememberedVoters } : {}),
    ...(typeof keyProof === 'string' ? { keyProof } : {}),
    ...(typeof keyDiffers === 'boolean' ? { keyDiffers } : {}),
    ...(ensemble === undefined ? {} : { ensemble }),
    ...(history === undefined ? {} : { history }),
    ...(isInteger(aheadOf) ? { aheadOf } : {}),
    ...(typeof supportsReconfig === 'boolean' ? { supportsReconfig } : {}),
    ...(typeof committedConfig === 'string' ? { committedConfig } : {}),
    ...(typeof pendingConfig === 'string' ? { pendingConfig } : {}),
    ...(isInteger(lagsBehind) ? { lagsBehind } : {}),
  };
}

function parseTimeout(value: unknown): Pick<Trailer, 'timeout'> {
  const { from, to, silenceMs, timeoutMs, agoMs } = fieldsOf(value);
  if (!isInteger(from) || !isInteger(to) || !isInteger(silenceMs)) return {};
  if (!isInteger(timeoutMs) || !isInteger(agoMs)) return {};
  return { timeout: { from, to, silenceMs, timeoutMs, agoMs } };
}

function parseHistory(value: unknown): Trailer['history'] {
  const { currentEpoch, lastZxid, committed } = fieldsOf(value);
  const isValid = isInteger(currentEpoch) && isInteger(lastZxid) && isInteger(committed);
  return isValid ? { currentEpoch, lastZxid, committed } : undefined;
}

function isStringList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

export function decodeFields(bytes: Uint8Array): ReadonlyMap<string, unknown> {
  if (bytes.length === 0) return new Map();
  try {
    return new Map(Object.entries(fieldsOf(decodeCbor(bytes))));
  } catch {
    return new Map();
  }
}
