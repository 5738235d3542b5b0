/**
 * The messages of a join. The joiner sends a request, and gets an offer or a refusal. It then takes
 * the remaining steps itself, and reports `{ step: 'added' }` and `{ step: 'joined' }`. Only
 * `version` and the refusal must be the same in all versions, and `{ isMember: true }`, which a
 * member sends instead of a request, to keep a reflashed card from founding an ensemble.
 */

import * as v from 'valibot';
import { type JsonObject, textOf } from '../../../common/formats/json.ts';
import {
  decode,
  FLAG,
  integer,
  list,
  object,
  optional,
  orNull,
  record,
  type Schema,
  text,
} from '../../../common/formats/schema.ts';
import { SID_MAX } from '../../../core/tree/sessions/session-id-generator.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import {
  isHost,
  parseServerLine,
  type ServerSpec,
} from '../../../core/zab/membership/server-line.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { packageVersion } from '../../management/package-files.ts';
import type { SharedFiles } from './shared-files.ts';

const ADDRESSES_MAX = 256;
const TEXT = text(1000);
const SID = integer(0, SID_MAX);

const MEMBERSHIP = object({
  sid: SID,
  ensembleId: TEXT,
  /** As in /zookeeper/config. */
  members: v.string(),
  hasLeader: FLAG,
});

const REQUEST = object({
  version: v.string(),
  /** The value of the joiner's `server.N` line. */
  line: TEXT,
  /** The IP addresses of the joiner's interfaces. */
  addresses: list(TEXT, ADDRESSES_MAX),
  isReplacement: FLAG,
  /** The id that an earlier run has written for this address; null if there is none. */
  sid: orNull(SID),
  /** Whether the joiner has data, and so can use no other id. */
  hasData: FLAG,
  /** Null unless the joiner's data makes it a member of an ensemble with other servers. */
  membership: orNull(MEMBERSHIP),
  /** The joiner's zoo.cfg, for the commands in a refusal. */
  file: TEXT,
});

const FILES: Schema<SharedFiles> = object({
  // Not a `list`, which would silently drop an invalid user.
  users: v.optional(v.array(v.tuple([v.string(), v.string()]))),
  brokerPassword: optional(v.string()),
  brokerCa: optional(v.string()),
});

const OFFER = object({
  sid: SID,
  ensembleId: TEXT,
  /** As in /zookeeper/config. */
  members: v.string(),
  onlineSids: list(integer()),
  settings: record(v.string(), v.string()),
  /** The last known failure domains of this id, as in --domain; may be empty. */
  domain: TEXT,
  clusterKey: v.string(),
  superLogin: v.string(),
  files: FILES,
});

const REFUSAL = object({
  refusal: v.pipe(v.unknown(), TEXT),
  exitCode: v.fallback(integer(1, 255), ExitCode.rejected),
});

export type JoinRequest = v.InferOutput<typeof REQUEST>;
export type JoinerMembership = v.InferOutput<typeof MEMBERSHIP>;
export type Offer = v.InferOutput<typeof OFFER>;
export type Refusal = v.InferOutput<typeof REFUSAL>;

/** Throws CommandError. */
export function decodeRequest(message: JsonObject): JoinRequest & { readonly server: ServerSpec } {
  const { version } = message;
  if (version !== packageVersion()) {
    throw new CommandError(
      `the joining board has Picket ${textOf(version, 40)}, and the inviting one ` +
        `${packageVersion()}; install the same version on both`,
      ExitCode.rejected,
    );
  }
  const request = decode(REQUEST, message) ?? malformed('request');
  const parsed = parseServerLine(0, request.line);
  if (typeof parsed === 'string' || !isHost(parsed.server.host)) malformed('request');
  return { ...request, server: parsed.server };
}

/** Throws a refusal as a CommandError. */
export function decodeOffer(
  message: JsonObject,
): Offer & { readonly servers: readonly ServerSpec[] } {
  const refused = decode(REFUSAL, message);
  if (refused !== null) throw new CommandError(refused.refusal, refused.exitCode);
  const offer = decode(OFFER, message) ?? malformed('offer');
  const { text: members, servers } = parseConfiguration(offer.members) ?? malformed('offer');
  return { ...offer, members, servers };
}

function malformed(kind: string): never {
  const remedy = 'install the same build of Picket on both boards';
  throw new CommandError(`the ${kind} is malformed; ${remedy}`, ExitCode.rejected);
}
