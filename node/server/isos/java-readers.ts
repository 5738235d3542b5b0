/** Keeps registrations readable by Curator and Spring, where one bad instance fails a listing. */
import { SPRING_PAYLOAD } from '../../common/formats/curator-instance.ts';
import { fieldsOf, isObject, type JsonObject } from '../../common/formats/json.ts';
import { HttpError } from '../http/http-error.ts';

/** Jackson's default limit since 2.16. It also applies to fields that a reader skips. */
const FIELD_NAME_BYTES_MAX = 50_000;
const URL_PARTS = /^([^:]*:\/\/)(?:([^/?#]*)@)?([^/?#]*)([^?#]*)([^#]*)(?:#(.*))?$/;
const ILLEGAL = /["<>\\^`{|}#]|%(?![\da-f]{2})/gi;

/** Percent-encodes every character that `java.net.URI` would reject in its position. */
export function toJavaUri(endpoint: string): string {
  const [, scheme = '', user, host = '', path = '', query = '', fragment] =
    URL_PARTS.exec(endpoint) ?? [];
  const encode = (part: string): string => part.replace(ILLEGAL, encodeURIComponent);
  return [
    scheme,
    user === undefined ? '' : `${encode(user).replace(/[@[\]]/g, encodeURIComponent)}@`,
    encode(host),
    encode(path).replace(/[[\]]/g, encodeURIComponent),
    encode(query),
    fragment === undefined ? '' : `#${encode(fragment)}`,
  ].join('');
}

/** Throws 400 for input that would break a Java reader and cannot be escaped. */
export function checkJavaReadable(endpoint: string, data: JsonObject): void {
  const [, , user = '', host = ''] = URL_PARTS.exec(endpoint) ?? [];
  // Reject a backslash in the user part too: URL parsers disagree on whether it ends the host.
  const [character] = /["\\`{}]/.exec(host) ?? /\\/.exec(user) ?? [];
  if (character !== undefined) {
    const remedy = 'use a host name or an IP address';
    throw new HttpError(400, `The host of the endpoint cannot contain ${character}; ${remedy}.`);
  }
  checkFieldNames(data);
  const { payload } = data;
  if (classOf(payload) !== SPRING_PAYLOAD) return;
  const { id, name, metadata = {} } = fieldsOf(payload);
  if (!isObject(metadata)) {
    throw new HttpError(400, 'Spring needs an object in payload.metadata, such as {"zone":"a"}.');
  }
  const strings = Object.entries({ id, name });
  for (const [key, value] of Object.entries(metadata)) strings.push([`metadata.${key}`, value]);
  const [field] = strings.find(([, value]) => typeof value === 'object' && value !== null) ?? [];
  if (field === undefined) return;
  throw new HttpError(400, `Spring needs a string in payload.${field.slice(0, 60)}.`);
}

export function classOf(payload: unknown): unknown {
  return fieldsOf(payload)['@class'];
}

function checkFieldNames(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, child] of Object.entries(value)) {
    if (Buffer.byteLength(name) > FIELD_NAME_BYTES_MAX || /\p{Cs}/u.test(name)) {
      const rule = `valid Unicode of at most ${FIELD_NAME_BYTES_MAX} bytes`;
      throw new HttpError(400, `Field names must be ${rule}; rename "${name.slice(0, 40)}".`);
    }
    checkFieldNames(child);
  }
}
