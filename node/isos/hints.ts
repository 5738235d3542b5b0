/** The `hint` field of a response, for valid requests that are probably a mistake. */
import { parentOf } from '../core/tree/path.ts';
import type { Lease } from './entries.ts';
import { classOf } from './java-readers.ts';
import type { JsonObject } from './json.ts';
import { FORM, levelOf } from './paths.ts';

/** A declaration accepts any object, even one that looks like a registration. */
export function missingIdHint(path: string, body: JsonObject = {}): string | undefined {
  if (!('endpoint' in body || ('address' in body && 'port' in body))) return undefined;
  const missing = FORM.split('/').slice(levelOf(path) + 2);
  const remedy = `PUT {"endpoint":"URL"} to ${path}/${missing.join('/')}`;
  return `No instance was registered, because the instance id is missing; ${remedy}.`;
}

export function payloadHint({ path, data }: Lease, payloadClass: string): string | undefined {
  const { payload = null } = data;
  if (payload === null || classOf(payload) === payloadClass) return undefined;
  return (
    'Curator and Spring do not see this payload, because an unknown class makes their lookups ' +
    `fail; if all readers have the class, declare ${parentOf(path)} with it as "payloadClass".`
  );
}
