/**
 * The messages of a join. The joiner sends a request, and gets an offer or a refusal. It then takes
 * the remaining steps itself, and reports `{ step: 'added' }` and `{ step: 'joined' }`. Only
 * `version` and the refusal must be the same in all versions, and `{ isMember: true }`, which a
 * member sends instead of a request, to keep a reflashed card from founding an ensemble.
 */

import {
  fieldsOf,
  integerOf,
  isInteger,
  itemsOf,
  type JsonObject,
  textOf,
} from '../../../common/formats/json.ts';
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

export interface JoinRequest {
  readonly version: string;
  /** The value of the joiner's `server.N` line. */
  readonly line: string;
  /** The IP addresses of the joiner's interfaces. */
  readonly addresses: readonly string[];
  readonly isReplacement: boolean;
  /** The id that an earlier run has written for this address; null if there is none. */
  readonly sid: number | null;
  /** Whether the joiner has data, and so can use no other id. */
  readonly hasData: boolean;
  /** Null unless the joiner's data makes it a member of an ensemble with other servers. */
  readonly membership: JoinerMembership | null;
  /** The joiner's zoo.cfg, for the commands in a refusal. */
  readonly file: string;
}

export interface JoinerMembership {
  readonly sid: number;
  readonly ensembleId: string;
  /** As in /zookeeper/config. */
  readonly members: string;
  readonly hasLeader: boolean;
}

export interface Offer {
  readonly sid: number;
  readonly ensembleId: string;
  /** As in /zookeeper/config. */
  readonly members: string;
  readonly onlineSids: readonly number[];
  readonly settings: Readonly<Record<string, string>>;
  /** The last known failure domains of this id, as in --domain; may be empty. */
  readonly domain: string;
  readonly clusterKey: string;
  readonly superLogin: string;
  readonly files: SharedFiles;
}

export interface Refusal {
  readonly refusal: string;
  readonly exitCode: number;
}

const TEXT_MAX = 1000;
const ADDRESSES_MAX = 256;

/** Throws CommandError. */
export function decodeRequest(message: JsonObject): JoinRequest & { readonly server: ServerSpec } {
  const { version, line, addresses, isReplacement, sid, hasData, membership, file } = message;
  if (version !== packageVersion()) {
    throw new CommandError(
      `the joining board has Picket ${textOf(version, 40)}, and the inviting one ` +
        `${packageVersion()}; install the same version on both`,
      ExitCode.rejected,
    );
  }
  const text = textOf(line, TEXT_MAX);
  const parsed = parseServerLine(0, text);
  if (typeof parsed === 'string' || !isHost(parsed.server.host)) throw malformed('request');
  return {
    version,
    line: text,
    server: parsed.server,
    addresses: itemsOf(addresses, ADDRESSES_MAX).map((it) => textOf(it, TEXT_MAX)),
    isReplacement: isReplacement === true,
    sid: integerOf(sid, 0, SID_MAX),
    hasData: hasData === true,
    membership: decodeMembership(membership),
    file: textOf(file, TEXT_MAX),
  };
}

/** Throws a refusal as a CommandError. */
export function decodeOffer(
  message: JsonObject,
): Offer & { readonly servers: readonly ServerSpec[] } {
  const { refusal, exitCode, sid, ensembleId, members, onlineSids, settings } = message;
  const { domain, clusterKey, superLogin, files } = message;
  if (refusal !== undefined)
    throw new CommandError(
      textOf(refusal, TEXT_MAX),
      integerOf(exitCode, 1, 255) ?? ExitCode.rejected,
    );
  const configuration = typeof members === 'string' ? parseConfiguration(members) : null;
  const hasSecrets = typeof clusterKey === 'string' && typeof superLogin === 'string';
  if (configuration === null || !hasSecrets || !isInteger(sid, 0, SID_MAX))
    throw malformed('offer');
  const entries = Object.entries(fieldsOf(settings));
  return {
    sid,
    ensembleId: textOf(ensembleId, TEXT_MAX),
    members: configuration.text,
    servers: configuration.servers,
    onlineSids: itemsOf(onlineSids).filter((it) => isInteger(it)),
    settings: Object.fromEntries(
      entries.flatMap(([key, it]) => (typeof it === 'string' ? [[key, it]] : [])),
    ),
    domain: textOf(domain, TEXT_MAX),
    clusterKey,
    superLogin,
    files: decodeFiles(files),
  };
}

function decodeFiles(value: unknown): SharedFiles {
  const { users, brokerPassword, brokerCa } = fieldsOf(value);
  const text = (it: unknown): string | undefined => (typeof it === 'string' ? it : undefined);
  const decodeUser = (pair: unknown): [string, string] => {
    const [user, password] = itemsOf(pair).map(text);
    if (user === undefined || password === undefined) throw malformed('offer');
    return [user, password];
  };
  return {
    users: Array.isArray(users) ? users.map(decodeUser) : undefined,
    brokerPassword: text(brokerPassword),
    brokerCa: text(brokerCa),
  };
}

function decodeMembership(value: unknown): JoinerMembership | null {
  const { sid, ensembleId, members, hasLeader } = fieldsOf(value);
  if (!isInteger(sid, 0, SID_MAX) || typeof members !== 'string') return null;
  return { sid, ensembleId: textOf(ensembleId, TEXT_MAX), members, hasLeader: hasLeader === true };
}

function malformed(kind: string): CommandError {
  const remedy = 'install the same build of Picket on both boards';
  return new CommandError(`the ${kind} is malformed; ${remedy}`, ExitCode.rejected);
}
