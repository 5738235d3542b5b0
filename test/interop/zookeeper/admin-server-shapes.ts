/**
 * Compares the shapes of two AdminServers' responses and lists the known differences.
 * `docs/reference/http-api.md` explains each difference.
 */
import { codesIn, rowsOf } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';

const ABSENT_METRICS = rowsOf(
  readFile('docs/reference/metrics.md').text,
  'ZooKeeper metric',
).flatMap(([names]) => codesIn(names));

/** A difference has the form `MODE COMMAND lacks|adds PATH:TYPE`. */
const KNOWN_DIFFERENCES: readonly RegExp[] = [
  /^\w+ environment (lacks \.java\.|adds \.(node|v8)\.)/,
  /^\w+ system_properties (lacks \.(?!os\.|user\.(name|home|dir))|adds \.(node|v8)\.)/,
  /^\w+ monitor adds /,
  // ZooKeeper counts setting /zookeeper/config as a write.
  /^\w+ monitor lacks \.\w+_zookeeper_write_per_namespace:/,
  /^looking monitor status 500$/,
  new RegExp(`^\\w+ monitor lacks \\.\\w*(${ABSENT_METRICS.join('|')}):`),
];

export function isKnownDifference(difference: string): boolean {
  return KNOWN_DIFFERENCES.some((pattern) => pattern.test(difference));
}

/** `PATH:TYPE` of every value. Numeric keys collapse to one, and doubles are a separate type. */
export function computeShape(json: string): Set<string> {
  const marked = json.replace(/ : -?\d+\.\d+(E-?\d+)?(,?)$/gm, ' : 0.5$2');
  return new Set(listPaths(JSON.parse(marked), ''));
}

function* listPaths(value: unknown, path: string): Generator<string> {
  if (typeof value === 'number') yield `${path}:${Number.isInteger(value) ? 'long' : 'double'}`;
  else if (value === null) yield `${path}:null`;
  else yield `${path}:${Array.isArray(value) ? 'array' : typeof value}`;
  if (typeof value !== 'object' || value === null) return;
  for (const [key, child] of Object.entries(value)) {
    yield* listPaths(child, `${path}.${key.replace(/^-?\d+$/, 'N')}`);
  }
}
