/**
 * The response to the Picket-specific word `accs`: one line of JSON for `picket allow`, `user` and
 * `access`. It names users and clients, so only the members' boards get it.
 */
import * as v from 'valibot';
import type { MqttConfig } from '../../../common/config/peer-config.ts';
import { tryParseJson } from '../../../common/formats/json.ts';
import { decode, integer, object, optional } from '../../../common/formats/schema.ts';

export type AccessReport = v.InferOutput<typeof REPORT>;
export type ClientGroup = AccessReport['clients'][number];
export type BridgeAccess = NonNullable<AccessReport['bridge']>;

const NAMES = v.pipe(v.array(v.string()), v.readonly());
const REPORT = object({
  sid: integer(),
  /** The last change of the access document that this server has applied; 0 without one. */
  zxid: integer(),
  jaasUsers: NAMES,
  refusals: v.array(
    object({ address: v.string(), count: integer(), agoMs: integer(), user: optional(v.string()) }),
  ),
  /** The connections that are admitted now; `count` of them have the same other fields. */
  clients: v.array(
    object({
      address: v.string(),
      /** The users that have logged in with a password other than their newest. */
      oldPasswordUsers: NAMES,
      isAdmittedIfClosed: v.boolean(),
      count: integer(),
    }),
  ),
  /** Absent without an MQTT bridge. */
  bridge: optional(
    object({
      url: v.pipe(v.string(), v.url()),
      topic: v.string(),
      hasLogin: v.boolean(),
      isPublic: v.boolean(),
      writable: optional(NAMES),
    }),
  ),
});

/** Null for any other response. */
export function decodeAccessReport(json: string): AccessReport | null {
  return decode(REPORT, tryParseJson(json));
}

export function describeBridge({
  url,
  topic,
  username,
  tls,
  isPublic,
  writes,
}: MqttConfig): BridgeAccess {
  const hasLogin = username !== undefined || tls?.keyStore !== undefined;
  const writable = writes && { writable: writes.subtrees };
  return { url, topic, hasLogin, isPublic: isPublic === true, ...writable };
}
