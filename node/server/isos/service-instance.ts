/**
 * Stores instances in Curator's `ServiceInstance` format, so that Curator, Spring and HTTP clients
 * discover each other. Registry-specific values go in the `isos` field, which Curator ignores.
 */

import { isDeepStrictEqual } from 'node:util';
import { instanceUrl, isInstanceUp } from '../../common/formats/curator-instance.ts';
import { fieldsOf, type JsonObject } from '../../common/formats/json.ts';
import { nameOf, parentOf } from '../../core/tree/path.ts';
import { HttpError } from '../http/http-error.ts';
import type { Instance } from './api-types.ts';
import { checkJavaReadable, classOf, toJavaUri } from './java-readers.ts';
import { REGISTRY_LIMITS } from './limits.ts';

export interface Registration {
  readonly endpoint: string;
  /** The other fields of the body. */
  readonly data: JsonObject;
}

const EXAMPLE = '{"endpoint":"http://pi3.local:2060/Vector"}';
const DEFAULT_PORTS = new Map([
  ['http:', 80],
  ['ws:', 80],
  ['https:', 443],
  ['wss:', 443],
  ['ftp:', 21],
]);

/** Throws 400 if the body is not a valid registration. */
export function parseRegistration({ endpoint, ...data }: JsonObject): Registration {
  if (endpoint === undefined) throw new HttpError(400, `The endpoint is missing; send ${EXAMPLE}.`);
  if (typeof endpoint !== 'string' || !isEndpoint(endpoint)) {
    const form = 'a URL of the form scheme://host:port/path, with a port up to 65535';
    const limits = `no whitespace and at most ${REGISTRY_LIMITS.endpointLengthMax} characters`;
    throw new HttpError(400, `The endpoint must be ${form}, ${limits}, as in ${EXAMPLE}.`);
  }
  // Spring cannot list a service if any of its instances has no port.
  if (portOf(new URL(endpoint)) === undefined) {
    throw new HttpError(400, 'The endpoint needs a port, as in tcp://pi3.local:2060.');
  }
  const { payload = null, ttl, enabled } = data;
  // Reject `ttl` and `enabled: false`: they would be stored as plain data and have no effect.
  if (ttl !== undefined) {
    throw new HttpError(400, 'The ttl belongs in the URL, as in ?ttl=15, not in the body.');
  }
  if (enabled === false) {
    throw new HttpError(400, '"enabled" has no effect; DELETE the instance instead.');
  }
  if (payload !== null && typeof classOf(payload) !== 'string') {
    throw new HttpError(
      400,
      '"payload" is reserved for Curator and needs "@class"; add it or rename the field.',
    );
  }
  checkJavaReadable(endpoint, data);
  return { endpoint, data };
}

/**
 * `lease` is the id of the session that will own the znode. `payloadClass` is the Java class that
 * this service's readers can load. A payload of any other class is hidden from Curator in `isos`.
 */
export function encodeInstance(
  path: string,
  registration: Registration,
  lease: string,
  payloadClass: string,
): string {
  const { endpoint } = registration;
  const { payload: _payload, ...data } = registration.data;
  const { payload, uriSpec } = curatorFields(registration, payloadClass);
  const url = new URL(endpoint);
  return JSON.stringify({
    name: nameOf(parentOf(path)),
    id: nameOf(path),
    address: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: portOf(url),
    sslPort: url.protocol === 'https:' ? portOf(url) : null,
    payload,
    registrationTimeUTC: Date.now(),
    serviceType: 'DYNAMIC',
    uriSpec,
    // Keep the originals of values altered for Curator, so that the registration round-trips.
    isos: {
      lease,
      data: payload === null ? registration.data : data,
      ...(toJavaUri(endpoint) === endpoint ? {} : { endpoint }),
    },
  });
}

/**
 * Whether `value` already stores this registration. The Curator fields are compared too, so that an
 * entry from version 0.2.0, which did not escape endpoints, is rewritten.
 */
export function isStored(
  value: unknown,
  registration: Registration,
  payloadClass: string,
): boolean {
  const { endpoint, data = {} } = decodeInstance('', value);
  const { payload, uriSpec } = fieldsOf(value);
  return (
    endpoint === registration.endpoint &&
    isDeepStrictEqual(data, registration.data) &&
    isDeepStrictEqual({ payload, uriSpec }, curatorFields(registration, payloadClass))
  );
}

function curatorFields({ endpoint, data }: Registration, payloadClass: string): JsonObject {
  const { payload } = data;
  return {
    payload: classOf(payload) === payloadClass ? payload : null,
    uriSpec: { parts: [{ value: toJavaUri(endpoint), variable: false }] },
  };
}

/** The lease's session id stored in the entry; undefined for entries written by Curator. */
export function leaseOf(value: unknown): unknown {
  const { isos } = fieldsOf(value);
  const { lease } = fieldsOf(isos);
  return lease;
}

export function decodeInstance(id: string, value: unknown): Instance {
  const fields = fieldsOf(value);
  const { isos, payload = null } = fields;
  const { data: registeredData, endpoint: original } = fieldsOf(isos);
  const data = { ...fieldsOf(registeredData), ...(payload === null ? {} : { payload }) };
  const isUp = isInstanceUp({ ...fields, payload: data.payload });
  const built = instanceUrl(fields, REGISTRY_LIMITS.endpointLengthMax);
  const endpoint = typeof original === 'string' && toJavaUri(original) === built ? original : built;
  return {
    id,
    endpoint: isEndpoint(endpoint) ? endpoint : null,
    ...(isUp ? {} : { enabled: false }),
    ...(Object.keys(data).length === 0 ? {} : { data }),
  };
}

function isEndpoint(text: string): boolean {
  if (text.length > REGISTRY_LIMITS.endpointLengthMax || /[\s\p{C}]/u.test(text)) return false;
  if (!/^[a-z][\w+.-]*:\/\/[^/?#]/i.test(text)) return false;
  // Avoid `URL.canParse`: in Node 20 it rejects hosts such as küche.local once JIT-optimized.
  try {
    return new URL(text).protocol !== '';
  } catch {
    return false;
  }
}

function portOf({ port, protocol }: URL): number | undefined {
  return port === '' ? DEFAULT_PORTS.get(protocol) : Number(port);
}
