/** Parses untrusted JSON from request bodies and znodes. */

import { isObject, type JsonObject } from '../../common/formats/json.ts';
import type { Data } from '../../core/tree/txn.ts';
import { HttpError } from '../http/http-error.ts';
import { REGISTRY_LIMITS } from './limits.ts';

/** Returns the body as it will be read back from its znode. Throws 400 if it cannot be stored. */
export function normalizeBody(body: unknown): JsonObject {
  if (!isObject(body)) throw new HttpError(400, 'The body must be a JSON object, such as {}.');
  if (isTooDeep(body)) {
    throw new HttpError(400, `The body may nest at most ${REGISTRY_LIMITS.nestingMax} levels.`);
  }
  return JSON.parse(JSON.stringify(body, rejectUnsafeNumber));
}

/** Returns non-JSON data as a string. */
export function parseZnodeData(data: Data): unknown {
  if (data === null || data.length === 0) return {};
  const text = Buffer.from(data.buffer, data.byteOffset, data.length).toString('utf8');
  try {
    const value: unknown = JSON.parse(text);
    // Allow extra depth, because Curator's ServiceInstance format wraps the registration body.
    return isTooDeep(value, 2 * REGISTRY_LIMITS.nestingMax) ? text : value;
  } catch {
    return text;
  }
}

function isTooDeep(value: unknown, levels: number = REGISTRY_LIMITS.nestingMax): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((child) => isTooDeep(child, levels - 1));
}

function rejectUnsafeNumber(name: string, value: unknown): unknown {
  if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  const field = name.slice(0, 40);
  throw new HttpError(400, `The number in "${field}" would be rounded; send it as a string.`);
}
