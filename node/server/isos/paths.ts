/**
 * Service registry paths. An entry's URL path is also its znode path: /ISoS/SYSTEM/CES/SERVICE/ID.
 * A CES is a group of services.
 */
import { isInSubtree, validatePath } from '../../core/tree/path.ts';
import { HttpError } from '../http/http-error.ts';
import { REGISTRY_LIMITS } from './limits.ts';

export const ROOT = '/ISoS';
/** The service under which servers register their own registry endpoints. */
export const REGISTRY_SERVICE = `${ROOT}/ISystem0/CES0/Service0`;
export const Level = { root: 0, system: 1, ces: 2, service: 3, instance: 4 } as const;
export const INSTANCE_PATH_TEMPLATE = `${ROOT}/SYSTEM/CES/SERVICE/ID`;

export function levelOf(path: string): number {
  return path.split('/').length - 2;
}

/** Throws 404 outside /ISoS, and 400 for an invalid znode name. */
export function parseRegistryPath(urlPath: string): string {
  if (!isInSubtree(urlPath, ROOT)) {
    throw new HttpError(404, `Not found; registry paths start with ${ROOT} (case-sensitive).`);
  }
  const names = urlPath.replace(/\/$/, '').split('/').slice(2);
  if (names.length > Level.instance) {
    const hint = 'a name cannot contain a slash';
    throw new HttpError(400, `The longest path is ${INSTANCE_PATH_TEMPLATE}; ${hint}.`);
  }
  return [ROOT, ...names.map(decodeName)].join('/');
}

function decodeName(encoded: string): string {
  let name: string;
  try {
    name = decodeURIComponent(encoded);
  } catch {
    throw new HttpError(400, 'A name is not percent-encoded UTF-8; encode a literal % as %25.');
  }
  const problem = validateName(name);
  if (problem === null) return name;
  throw new HttpError(400, `The name "${encoded.slice(0, 40)}" ${problem}.`);
}

function validateName(name: string): string | null {
  const { nameLengthMax } = REGISTRY_LIMITS;
  if (name === '') return 'is empty; remove the second slash';
  if (name.includes('/')) return 'contains a slash; use a dash or a dot instead';
  if (name.length > nameLengthMax) return `is too long; use at most ${nameLengthMax} characters`;
  if (validatePath(`/${name}`, false) === null) return null;
  return 'is not a valid znode name; avoid control characters, emoji, and the names . and ..';
}
