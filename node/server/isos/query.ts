/** Parses query parameters. A parameter that would have no effect is rejected. */
import { HttpError } from '../http/http-error.ts';
import { INSTANCE_PATH_TEMPLATE, Level } from './paths.ts';

const USAGE_HINTS = new Map([
  ['any', 'must be used alone, with GET on a service, /ISoS/SYSTEM/CES/SERVICE'],
  ['depth', 'must be used alone, with GET on /ISoS, a system, a CES or a service'],
  ['live', 'must be used alone, with GET on /ISoS, a system, a CES or a service'],
  [
    'ttl',
    `applies only to PUT on an instance, whose path ends with its id: ${INSTANCE_PATH_TEMPLATE}`,
  ],
]);
export const TTL_MS_DEFAULT = 15_000;
export const DEPTH_MAX = Level.instance;

/** Throws 400 for any parameter other than `allowed`. */
export function allowOnly(query: URLSearchParams, allowed?: string): void {
  for (const name of query.keys()) {
    if (name === allowed) continue;
    const hint =
      USAGE_HINTS.get(name) ??
      `is unknown; valid options are ${[...USAGE_HINTS.keys()].join(', ')}`;
    throw new HttpError(400, `The option ?${encodeURIComponent(name).slice(0, 40)} ${hint}.`);
  }
}

export function parseTtlMs(query: URLSearchParams): number {
  allowOnly(query, 'ttl');
  const text = query.get('ttl');
  if (text === null) return TTL_MS_DEFAULT;
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) > 0) return Math.round(Number(text) * 1000);
  throw new HttpError(400, 'The ttl must be a number of seconds above 0, as in ?ttl=15.');
}

export function parseDepth(query: URLSearchParams): number {
  allowOnly(query, 'depth');
  const text = query.get('depth') ?? String(DEPTH_MAX);
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new HttpError(400, `The depth must be a number of levels from 1 to ${DEPTH_MAX}.`);
}
