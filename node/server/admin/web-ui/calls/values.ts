/** Converts paths, data and ACLs between API JSON and the tree. `field` labels error messages. */

import { isObject, type JsonObject } from '../../../../common/formats/json.ts';
import { isValidId } from '../../../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../../../core/tree/acl/acl.ts';
import { CONTAINER_OWNER } from '../../../../core/tree/owner.ts';
import { childPath, PATH_LENGTH_MAX, validatePath } from '../../../../core/tree/path.ts';
import type { Data } from '../../../../core/tree/txn.ts';
import type { Wanted } from '../../../changes/planner.ts';
import { HttpError } from '../../../http/http-error.ts';
import { computeAuthDigest } from '../../../sessions/authentication.ts';
import type { AclEntry, Content } from '../api-types.ts';
import { decodeText } from '../content.ts';
import { WEB_UI_LIMITS } from '../limits.ts';

const ACL_KEYS = ['scheme', 'id', 'perms', 'password'];

export function encodeContent(data: Data): Content {
  if (data === null) return {};
  const text = decodeText(data);
  return text === null ? { base64: Buffer.from(data).toString('base64') } : { text };
}

export function encodeAcl(acl: AclList): AclEntry[] {
  return acl.map(({ id: { scheme, id }, perms }) => ({ scheme, id, perms }));
}

/** Rejects unknown fields: otherwise sending `data` instead of `text` would empty the znode. */
export function parseFields(value: unknown, field: string, keys: readonly string[]): JsonObject {
  if (isObject(value) && Object.keys(value).every((name) => keys.includes(name))) return value;
  throw new HttpError(400, `${field} must be an object with only the keys ${keys.join(', ')}.`);
}

export function parsePath(path: string, field: string): string {
  const isLong = path.length > PATH_LENGTH_MAX;
  const problem = isLong
    ? `path has over ${PATH_LENGTH_MAX} characters`
    : validatePath(path, false);
  if (problem === null) return path;
  throw new HttpError(400, `The value of ${field} is not a valid znode path: the ${problem}.`);
}

export function parseData({ text, base64 }: JsonObject, field: string): Data {
  if (text === undefined && base64 === undefined) return null;
  if (typeof text === 'string' && base64 === undefined) return Buffer.from(text);
  if (typeof base64 === 'string' && text === undefined) {
    const data = Buffer.from(base64, 'base64');
    if (data.toString('base64') === base64) return data;
  }
  throw new HttpError(400, `${field} must have either text (a string) or valid base64.`);
}

/** One of an export's `znodes`, for an import at `root`. */
export function parseExported(
  value: unknown,
  field: string,
  root: string,
): Wanted & { readonly data: Data } {
  const fields = parseFields(value, field, ['path', 'text', 'base64', 'isContainer', 'acl']);
  const { path, isContainer, acl } = fields;
  if (typeof path !== 'string' || path.startsWith('/')) {
    throw new HttpError(400, `${field}.path must be relative, like "a/b", or "" for the root.`);
  }
  return {
    path: path === '' ? root : parsePath(childPath(root, path), `${field}.path`),
    data: parseData(fields, field),
    acl: acl === undefined ? undefined : parseAcl(acl, `${field}.acl`, null),
    ephemeralOwner: isContainer === true ? CONTAINER_OWNER : undefined,
  };
}

const ID_FORMS: ReadonlyMap<string, string> = new Map([
  ['ip', 'an IP address; use a form like 192.168.1.7 or 192.168.1.0/24'],
  ['sasl', 'a SASL user; use a name from the JAAS file'],
  ['x509', 'a certificate subject; use a form like CN=app or CN=app,O=Example'],
]);

/** If `algorithm` is set, an entry may contain a user and password instead of a hash. */
export function parseAcl(value: unknown, field: string, algorithm: string | null): AclList {
  const { aclEntriesMax } = WEB_UI_LIMITS;
  if (!Array.isArray(value) || value.length > aclEntriesMax) {
    throw new HttpError(400, `The field ${field} must list at most ${aclEntriesMax} entries.`);
  }
  return value.map((entry: unknown, index) => {
    const name = `${field}[${index}]`;
    const { scheme, id, perms, password } = parseFields(entry, name, ACL_KEYS);
    const isPerms = typeof perms === 'number' && (perms & Perms.all) === perms;
    if (typeof scheme !== 'string' || typeof id !== 'string' || !isPerms) {
      throw new HttpError(400, `${name} needs a scheme, an id, and perms from 0 to 31.`);
    }
    const form = ID_FORMS.get(scheme);
    if (form !== undefined && (id === '' || !isValidId({ scheme, id }))) {
      throw new HttpError(400, `In ${name}, "${id.slice(0, 50)}" is not ${form}.`);
    }
    if (password === undefined) return { perms, id: { scheme, id } };
    if (algorithm === null) throw new HttpError(400, `${name} needs a hash, not a password.`);
    if (scheme !== 'digest' || typeof password !== 'string' || id.includes(':')) {
      const rule = 'a password needs scheme digest and a user without a colon';
      throw new HttpError(400, `${name}: ${rule}.`);
    }
    return { perms, id: { scheme, id: computeAuthDigest(`${id}:${password}`, algorithm) } };
  });
}
