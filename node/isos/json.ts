/** JSON that callers send, and JSON that any client may have put into a znode. */
import type { Data } from '../core/tree/txn.ts';
import { HttpError } from '../http/http-error.ts';
import { REGISTRY_LIMITS } from './limits.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function fieldsOf(value: unknown): JsonObject {
  return isObject(value) ? value : {};
}

/** The body as it will be read back from its znode. Throws 400 if it would not survive that. */
export function checkedBody(body: unknown): JsonObject {
  if (!isObject(body)) throw new HttpError(400, 'The body must be a JSON object, such as {}.');
  if (isTooDeep(body)) {
    throw new HttpError(400, `The body may nest at most ${REGISTRY_LIMITS.nestingMax} levels.`);
  }
  return JSON.parse(JSON.stringify(body, refuseInexact));
}

/** Data that is no JSON is given as text. */
export function valueIn(data: Data): unknown {
  if (data === null || data.length === 0) return {};
  const text = Buffer.from(data.buffer, data.byteOffset, data.length).toString('utf8');
  try {
    const value: unknown = JSON.parse(text);
    // A ServiceInstance holds the body of its registration a few levels down.
    return isTooDeep(value, 2 * REGISTRY_LIMITS.nestingMax) ? text : value;
  } catch {
    return text;
  }
}

function isTooDeep(value: unknown, levels: number = REGISTRY_LIMITS.nestingMax): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => isTooDeep(inner, levels - 1));
}

function refuseInexact(name: string, value: unknown): unknown {
  if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  const field = name.slice(0, 40);
  throw new HttpError(400, `The number in "${field}" would be rounded; send it as a text.`);
}
