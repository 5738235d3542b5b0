/**
 * The second znode of the library's contenders. kazoo counts only names that end in `__lock__N` or
 * `__rlock__N`, and Curator orders by what follows its own marker, so no one name suits both. The
 * library therefore creates `_c_UUID-lock-N` and its twin `~twin-UUID__lock__N+1` in one
 * transaction. No number lies between the two, so all clients agree on the order. Curator sorts a
 * name without its marker as a whole, and the tilde puts a twin behind every contender.
 *
 * A twin has its contender's id as its data, to which an unhealthy contender appends the reason.
 */

const CONTENDER = /\/_c_([^/]+)-(lock-|latch-|__WRIT__|__READ__)(\d{10})?$/;
const TWIN = /(?:^|\/)~twin-[^/]+__r?lock__\d{10}$/;
const UNHEALTHY = ' (unhealthy: ';

/** The twin's path, without a number if `path` has none. Undefined unless that is a contender's. */
export function twinOf(path: string): string | undefined {
  const match = CONTENDER.exec(path);
  if (match === null) return undefined;
  const [, uuid, marker, digits] = match;
  const number = digits === undefined ? '' : `${Number(digits) + 1}`.padStart(digits.length, '0');
  const kazooMarker = marker === '__READ__' ? '__rlock__' : '__lock__';
  return `${path.slice(0, match.index)}/~twin-${uuid}${kazooMarker}${number}`;
}

export function isTwin(pathOrName: string): boolean {
  return pathOrName.includes('~twin-') && TWIN.test(pathOrName);
}

export function formatTwinText(id: string, problem: string | undefined): string {
  return problem === undefined ? id : `${id}${UNHEALTHY}${problem})`;
}

/** Undefined for a healthy contender. */
export function problemOfTwin(text: string): string | undefined {
  const index = text.indexOf(UNHEALTHY);
  return index === -1 ? undefined : text.slice(index + UNHEALTHY.length, -1);
}
